package stack

import (
	"context"
	"net/http"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client"
	"conclave/client/wire"
	"conclave/internal/memnet"
)

// A follower that cannot dial the leader fails its readiness check, refuses hello, and sends its clients away.
func TestCutOff_ClientsMove(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := Start(t, Options{})
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		leader, cut, other := s.Leader(), s.Followers()[0], s.Followers()[1]
		s.Port(other).Refuse(true)
		listener, err := s.Dial(cut, other).Join(ctx, "r", client.JoinOptions{})
		must(t, err)
		s.Port(other).Refuse(false)
		peer := listener.Peer()
		time.Sleep(3 * time.Second)

		s.Net.Sever(s.Server(cut).Name, s.Server(leader).Name)
		time.Sleep(2900 * time.Millisecond) // before the leader detaches the follower's peers
		if listener.Node() != s.Server(other).Name || listener.Peer() != peer {
			t.Errorf("the listener is peer %s on %q, want %s on the other follower", listener.Peer(), listener.Node(), peer)
		}
		if got := s.readiness(ctx, cut); got != http.StatusServiceUnavailable {
			t.Errorf("/readyz returns %d", got)
		}

		dialer := websocket.Dialer{NetDialContext: s.Clients.DialContext}
		socket, resp, err := dialer.DialContext(ctx, "ws://"+Addr(cut)+"/v1/rooms/r/socket", nil)
		must(t, err)
		defer resp.Body.Close()
		defer socket.Close()
		began := time.Now()
		must(t, socket.WriteJSON(map[string]any{"id": 1, "do": "hello", "v": wire.Version}))
		for err == nil {
			_, _, err = socket.ReadMessage()
		}
		if !websocket.IsCloseError(err, wire.CloseNoQuorum) || time.Since(began) > 100*time.Millisecond {
			t.Errorf("a hello ends with %v after %v", err, time.Since(began))
		}

		s.Mend()
		s.Await("the follower to be ready", func() bool { return s.readiness(ctx, cut) == http.StatusOK })
		_, err = s.Dial(cut).Join(ctx, "r", client.JoinOptions{})
		must(t, err)
	})
}

// readiness returns the status of a node's /readyz.
func (s *Stack) readiness(ctx context.Context, i int) int {
	s.t.Helper()
	web := http.Client{Transport: &http.Transport{DialContext: s.Clients.DialContext, DisableKeepAlives: true}}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+Addr(i)+"/readyz", nil)
	if err != nil {
		s.t.Fatal(err)
	}
	resp, err := web.Do(req)
	if err != nil {
		s.t.Fatal(err)
	}
	defer resp.Body.Close()
	return resp.StatusCode
}
