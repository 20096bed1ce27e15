package stack

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"conclave/client"
	"conclave/cluster"
	"conclave/cluster/sim"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// directBackend returns a client that reaches the nodes without a proxy.
func (w *world) directBackend(t *testing.T, subject string, nodes ...int) *client.HTTP {
	cfg := w.Config(nodes...)
	cfg.Token = client.StaticToken(w.sign(subject, "server"))
	h := orFail[*client.HTTP](t)(client.NewHTTP(cfg))
	t.Cleanup(func() { h.Close() })
	return h
}

// A node with 32 MiB is promised 156 calls, so 0.52 start and end each second if each takes five minutes.
func TestG12_RoomsThatComeAndGoLeaveNoResponses(t *testing.T) {
	tier.Long(t)
	for name, load := range map[string]struct{ every, lasts time.Duration }{
		"calls":       {1920 * time.Millisecond, 5 * time.Minute},
		"short rooms": {96 * time.Millisecond, 15 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			if load.every < time.Second {
				tier.Exhaustive(t)
			}
			memnet.Bubble(t, func(t *testing.T) { comeAndGo(t, load.every, load.lasts) })
		})
	}
}

func comeAndGo(t *testing.T, every, lasts time.Duration) {
	w := &world{}
	w.start(t, Options{Sim: sim.Options{Nodes: 1, Configure: func(cfg *cluster.Config) { cfg.Memory = 32 << 20 }}})
	backend := w.directBackend(t, "backend")
	var replicas []*client.HTTP
	for range 10 {
		replicas = append(replicas, w.directBackend(t, "agent"))
	}
	call := func(ctx context.Context, room string) error {
		if _, err := backend.OpenRoom(ctx, room, client.IdleTimeout(time.Hour)); err != nil {
			return err
		}
		errs := make([]error, 3+len(replicas))
		var calls sync.WaitGroup
		for i := range 3 {
			calls.Go(func() { _, errs[i] = backend.Put(ctx, room, fmt.Sprint("key", i), i) })
		}
		for i, replica := range replicas {
			calls.Go(func() {
				_, err := replica.Acquire(ctx, room, "owner", client.Wait(0), client.TTL(time.Hour), client.Passive())
				if !errors.Is(err, client.ErrLocked) {
					errs[3+i] = err
				}
			})
		}
		calls.Wait()
		time.Sleep(lasts)
		return errors.Join(append(errs, backend.EndRoom(ctx, room))...)
	}

	var rooms sync.WaitGroup
	counted := map[int]int{} // by minute
	for n, began := 0, time.Now(); time.Since(began) < 25*time.Minute && !t.Failed(); n++ {
		rooms.Go(func() {
			if err := call(t.Context(), fmt.Sprint("call/", n)); err != nil {
				t.Errorf("room %d: %v", n, err)
			}
		})
		time.Sleep(every)
		held, _ := w.Node(0).View().Totals()
		counted[int(time.Since(began).Minutes())] = held.Bytes
	}
	rooms.Wait()
	held, _ := w.Node(0).View().Totals()
	t.Logf("%d bytes after 6 minutes, %d after 24, and %d without a room", counted[6], counted[24], held.Bytes)
	if counted[24] > counted[6]*102/100 || held.Bytes > 32<<10 {
		t.Error("the counted bytes depend on the rooms that have ended")
	}
}

func TestG11_AWriteThatWasGivenUpIsNotAppliedAfterALaterOne(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		w := &world{}
		w.start(t, Options{})
		h := w.directBackend(t, "backend")
		for round := range 3 { // the client moves on each time, so each node is paused once
			room := fmt.Sprint("job", round)
			orFail[*client.RoomInfo](t)(h.OpenRoom(t.Context(), room))
			for i := range w.Servers() {
				w.Port(i).Hold(true)
			}
			var abandoned sync.WaitGroup
			for _, key := range []string{"status", "other"} {
				abandoned.Go(func() {
					ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
					defer cancel()
					if _, err := h.Put(ctx, room, key, "running"); !client.MayHaveApplied(err) {
						t.Errorf("got %v from a node that is paused", err)
					}
				})
			}
			abandoned.Wait()
			for i := range w.Servers() {
				w.Port(i).Hold(i == round)
			}
			done := orFail[*client.Written](t)(h.Put(t.Context(), room, "status", "done"))
			w.Port(round).Hold(false)
			time.Sleep(5 * time.Second)
			if last := w.Node(0).View().Session(room).LastEventRev; last != done.Rev {
				t.Errorf("round %d: the room has changed at %d, after the last write at %d", round, last, done.Rev)
			}
		}
	})
}

func TestC15_ABackendOutlastsTheRevocationOfItsOldTokens(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		w := &world{}
		w.start(t, Options{Sim: sim.Options{Nodes: 1}})
		cfg := w.Config()
		cfg.Token = client.StaticToken(w.sign("ops", "operator"))
		operator := orFail[*client.HTTP](t)(client.NewHTTP(cfg))
		defer operator.Close()
		cfg.Token = func(context.Context) (string, error) { return w.sign("backend", "server"), nil }
		h, c := orFail[*client.HTTP](t)(client.NewHTTP(cfg)), orFail[*client.Client](t)(client.Dial(t.Context(), cfg))
		defer h.Close()
		defer c.Close()
		orFail[*client.RoomInfo](t)(h.OpenRoom(t.Context(), "r", client.Grace(15*time.Second)))
		room := orFail[*client.Room](t)(c.Join(t.Context(), "r", client.JoinOptions{}))
		locks := []*client.Lock{
			orFail[*client.Lock](t)(room.Lock(t.Context(), "a")),
			orFail[*client.Lock](t)(h.Lock(t.Context(), "r", "b", client.TTL(3*time.Second))),
		}
		stream := orFail[*client.Mirror](t)(h.Mirror(t.Context(), "r"))
		defer stream.Close()
		time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(time.Second)))

		if err := operator.RevokeUser(t.Context(), "backend", time.Hour); err != nil {
			t.Fatal(err)
		}
		orFail[*client.Written](t)(h.Put(t.Context(), "r", "k", 1))
		time.Sleep(10 * time.Second)
		orFail[*client.Written](t)(room.Put(t.Context(), "k", 2))
		if err := errors.Join(locks[0].Err(), locks[1].Err(), stream.Err()); err != nil {
			t.Error(err)
		}
	})
}
