package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"strings"
	"time"

	"github.com/gorilla/websocket"
)

const (
	// headStart is how long a server has to open a socket before the next is tried too.
	headStart = time.Second
	// minEntrants is the least number of sockets that a race may open. Behind one address, each may reach another node.
	minEntrants = 6
	// movesForgotten is how long a move to another server makes the room more patient.
	movesForgotten = time.Minute
)

// opened is a WebSocket on which nothing has been sent.
type opened struct {
	ws     *websocket.Conn
	server int           // counts on through the list of servers
	took   time.Duration // at least two round trips
}

// route is where a room connects next. It belongs to the goroutine of the connection.
type route struct {
	server  int
	next    *opened // a socket to that server, if one is open already
	moves   int     // how often a silent server was left, each time soon after the last
	movedAt time.Time
}

func (t *route) recentMoves() int {
	if time.Since(t.movedAt) > movesForgotten {
		return 0
	}
	return t.moves
}

// moveTo takes the socket that has opened while the last one was silent.
func (t *route) moveTo(next *opened) {
	t.next, t.moves, t.movedAt = next, t.recentMoves()+1, time.Now()
}

// patience doubles with each move, because a large frame on a slow link looks like silence on every socket.
func (t *route) patience(o *opened) time.Duration {
	return min(maxPatience, max(minPatience, 2*o.took)<<min(t.recentMoves(), 3))
}

// race returns the first socket that opens, to this server or a later one. Each has a head start before the next is
// tried too. If all that were tried fail, it returns the error of the first.
func (r *Room) race(ctx context.Context, first int) (winner *opened, err error) {
	type attempt struct {
		opened
		err error
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	attempts := make(chan attempt)
	for tried, running := 0, 0; tried == 0 || running > 0; {
		var next <-chan time.Time
		if tried < max(len(r.c.bases), minEntrants) && (tried == 0 || ctx.Err() == nil) {
			go func(server int) {
				begun := time.Now()
				ws, err := r.dial(ctx, r.c.bases[server%len(r.c.bases)])
				attempts <- attempt{opened{ws, server, time.Since(begun)}, err}
			}(first + tried)
			tried, running, next = tried+1, running+1, time.After(headStart)
		}
		select {
		case <-next:
		case a := <-attempts:
			running--
			switch {
			case a.err == nil && winner == nil:
				winner = &a.opened
				cancel()
			case a.err == nil:
				a.ws.Close()
			case a.server == first:
				err = a.err
			}
		}
	}
	if winner != nil {
		return winner, nil
	}
	return nil, err
}

// search opens a socket to a server after this one. It returns nil if it cannot, or if the room should rather wait.
func (r *Room) search(ctx context.Context, silent int) *opened {
	r.mu.Lock()
	stays := r.needsConnection()
	r.mu.Unlock()
	if stays {
		return nil
	}
	next, _ := r.race(ctx, silent+1+r.serversToSkip()) // the silent server may still recover
	return next
}

// needsConnection reports whether the room would lose a lock by changing the server. The caller holds mu.
func (r *Room) needsConnection() bool {
	for _, onDetach := range r.locks {
		if onDetach {
			return true
		}
	}
	return false
}

// dial opens a WebSocket to the room.
func (r *Room) dial(ctx context.Context, base serverURL) (*websocket.Conn, error) {
	limited, cancel := context.WithTimeout(ctx, dialLimit)
	defer cancel()
	// The dialer observes only the context's deadline while it waits for the response.
	keep := func() bool { return true }
	limited = httptrace.WithClientTrace(limited, &httptrace.ClientTrace{GotConn: func(got httptrace.GotConnInfo) {
		keep = context.AfterFunc(ctx, func() { got.Conn.Close() })
	}})
	header := http.Header{"User-Agent": {r.c.cfg.agent()}}
	base.logIn(header)
	target := "ws" + strings.TrimPrefix(base.url, "http") + roomPath(r.name, "socket")
	ws, resp, err := r.c.dialer.DialContext(limited, target, header)
	if !keep() {
		return nil, fmt.Errorf("dial %s: %w", target, ctx.Err())
	}
	if err == nil {
		return ws, nil
	}
	if resp != nil {
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body) // at most 1 KiB: the dialer keeps no more
		if refused := problemError(body); refused != nil {
			return nil, refused // its retry class says whether to come back
		}
		// Something else than a Conclave server, a proxy say. Another server may do better.
		return nil, fmt.Errorf("dial %s: %s", target, resp.Status)
	}
	return nil, fmt.Errorf("dial %s: %w", target, err)
}
