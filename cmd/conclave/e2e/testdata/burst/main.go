// Burst plays calls of four people who keep writing, beside quiet rooms with locks. It is a program of its own, so that
// it can also be built with the Go client of a release.
//
// It reads a setUp from its input, and then one phase after the other. It prints a result for each of them.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"log"
	"log/slog"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/load"
)

const (
	// writeDeadline is the default of the clients that have one.
	writeDeadline = 10 * time.Second
	quietPause    = 3 * time.Second
)

type setUp struct {
	Servers, Tokens []string
	Addresses       []string // if set, every server's name resolves to these
	CA              []byte
	Calls, Quiet    int
	Holders         int // how many people in the calls hold a lock
}

// phase offers Rate writes a second, however slow the cluster is. With Workers, so many are in flight at most.
// Without For, it lasts until the next line of input.
type phase struct {
	Rate     float64
	Workers  int
	For      time.Duration
	Presence bool // messages take the place of the writes

	isOver func() bool
}

type result struct {
	Offered, Applied, Failed  int // Applied counts only those that ended within the phase
	QuietOffered, QuietFailed int
	Median, QuietMedian       time.Duration
	P99                       time.Duration
	Broken, LostPeers         int
	LostLocks                 int
	Away                      int // people without a connection at the end
	Received                  int // presence messages
}

type crowd struct {
	busy, quiet       []*client.Room
	locks             []*client.Lock // of the quiet rooms, and of the holders in the calls
	broken, lostPeers atomic.Int64
	received          atomic.Int64
}

func must(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	var s setUp
	must(in.Decode(&s))
	c := gather(s)
	must(out.Encode(result{}))
	for p := (phase{}); in.Decode(&p) == nil; p = (phase{}) {
		var over atomic.Bool
		p.isOver = over.Load
		if p.For > 0 {
			time.AfterFunc(p.For, func() { over.Store(true) })
		} else {
			go func() {
				must(in.Decode(new(any)))
				over.Store(true)
			}()
		}
		must(out.Encode(c.play(p)))
	}
}

func gather(s setUp) *crowd {
	ctx, c, roots := context.Background(), &crowd{}, x509.NewCertPool()
	roots.AppendCertsFromPEM(s.CA)
	devices := make([]*client.Client, len(s.Tokens))
	must(load.InParallel(len(devices), func(i int) (err error) {
		from := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 2, 0, byte(i+1))}}
		devices[i], err = client.Dial(ctx, client.Config{
			Servers: s.Servers, TLS: &tls.Config{RootCAs: roots}, Token: client.StaticToken(s.Tokens[i]),
			DialContext: dialInOrder(from, s.Addresses), Logger: slog.New(slog.DiscardHandler),
		})
		return err
	}))
	people := make([]*client.Room, 4*s.Calls+s.Quiet)
	c.busy, c.quiet = people[:4*s.Calls], people[4*s.Calls:]
	must(load.InParallel(len(people), func(i int) (err error) {
		name := fmt.Sprint("call-", i%s.Calls)
		if i >= len(c.busy) {
			name = fmt.Sprint("quiet-", i)
		}
		people[i], err = c.join(ctx, devices[(i+i/s.Calls)%len(devices)], name)
		return err
	}))
	holders := slices.Concat(c.busy[:s.Holders], c.quiet)
	c.locks = make([]*client.Lock, len(holders))
	must(load.InParallel(len(holders), func(i int) (err error) {
		c.locks[i], err = holders[i].Lock(ctx, fmt.Sprint("host/", i))
		return err
	}))
	c.broken.Store(0)
	return c
}

// dialInOrder connects as a browser does to a name with several addresses: to the first one that accepts.
func dialInOrder(from *net.Dialer, addresses []string) func(context.Context, string, string) (net.Conn, error) {
	if len(addresses) == 0 {
		return from.DialContext
	}
	return func(ctx context.Context, network, _ string) (conn net.Conn, err error) {
		for _, addr := range addresses {
			if conn, err = from.DialContext(ctx, network, addr); err == nil {
				break
			}
		}
		return conn, err
	}
}

func (c *crowd) join(ctx context.Context, device *client.Client, name string) (*client.Room, error) {
	var was client.State
	room, err := device.Join(ctx, name, client.JoinOptions{OnStatus: func(now client.Status) {
		if was == client.Attached {
			c.broken.Add(1)
		}
		if now.Rejoined || now.State == client.Ended {
			c.lostPeers.Add(1)
		}
		was = now.State
	}})
	if err != nil {
		return nil, err
	}
	watch, err := room.Watch(ctx, client.Filter{})
	if err != nil {
		return nil, err
	}
	go func() {
		for u := range watch.All(ctx) {
			c.received.Add(int64(len(u.Ephemeral)))
		}
	}()
	return room, nil
}

func (c *crowd) play(p phase) result {
	quiet := make(chan result)
	go func() {
		quiet <- write(c.quiet, phase{Rate: float64(len(c.quiet)) / quietPause.Seconds(), isOver: p.isOver})
	}()
	r := write(c.busy, p)
	r.Received = int(c.received.Swap(0))
	q := <-quiet
	r.QuietOffered, r.QuietFailed, r.QuietMedian = q.Offered, q.Failed, q.Median
	for _, room := range c.busy {
		if room.State() != client.Attached {
			r.Away++
		}
	}
	held := len(c.locks)
	var firstLoss sync.Once
	c.locks = slices.DeleteFunc(c.locks, func(l *client.Lock) bool {
		err := l.Err()
		if err != nil {
			firstLoss.Do(func() { log.Print("the first lost lock: ", err) })
		}
		return err != nil
	})
	r.Broken, r.LostPeers, r.LostLocks = int(c.broken.Swap(0)), int(c.lostPeers.Swap(0)), held-len(c.locks)
	return r
}

// write lets people write in turn, and waits for all outcomes.
func write(people []*client.Room, p phase) (r result) {
	if len(people) == 0 {
		return r
	}
	var mu sync.Mutex
	var writes sync.WaitGroup
	var times []time.Duration
	began, inFlight := time.Now(), make(chan struct{}, p.Workers)
	for i := 0; !p.isOver(); i++ {
		if p.Workers > 0 {
			inFlight <- struct{}{}
		}
		r.Offered++
		writes.Go(func() {
			sent := time.Now()
			ctx, cancel := context.WithTimeout(context.Background(), writeDeadline)
			defer cancel()
			var err error
			if room := people[i%len(people)]; p.Presence {
				_, err = room.Send(ctx, "~presence", i, client.Ephemeral())
			} else {
				_, err = room.Put(ctx, fmt.Sprint("state/", i%len(people)), i)
			}
			if p.Workers > 0 {
				<-inFlight
			}
			mu.Lock()
			defer mu.Unlock()
			times = append(times, time.Since(sent))
			if err != nil {
				if r.Failed++; r.Failed == 1 {
					log.Print("the first failure: ", err)
				}
			} else if !p.isOver() {
				r.Applied++
			}
		})
		if p.Rate > 0 {
			time.Sleep(time.Until(began.Add(time.Duration(float64(i+1) / p.Rate * float64(time.Second)))))
		}
	}
	writes.Wait()
	slices.Sort(times)
	r.Median = times[len(times)/2].Round(time.Millisecond)
	r.P99 = times[len(times)*99/100].Round(time.Millisecond)
	return r
}
