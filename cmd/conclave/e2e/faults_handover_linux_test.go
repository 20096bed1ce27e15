package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/time/rate"

	"conclave/client"
	"conclave/internal/tier"
)

// All people begin on the first node. A rate limit on their new connections stands in for the CPU time of the other
// two, so a node that closed its sockets within a few seconds would leave most of them waiting at once.
func TestServe_faults_of_a_rolling_restart_cost_no_peer_and_no_lock(t *testing.T) {
	tier.Long(t)
	tier.Alone(t)
	tier.Exhaustive(t)
	const people, admitted = 1200, 150
	l := startLimited(t, 3, "--stop-timeout", shippedStopTimeout.String())
	var isSeated atomic.Bool
	admissions := rate.NewLimiter(rate.Inf, 1)
	dial := func(ctx context.Context, network, addr string) (net.Conn, error) {
		if !isSeated.Load() && addr != l.nodes[0].http {
			return nil, errors.New("everybody begins on the first node")
		}
		if err := admissions.Wait(ctx); err != nil {
			return nil, err
		}
		return dialNode(ctx, network, addr)
	}
	for _, token := range l.guestTokens(4) {
		device, err := client.Dial(t.Context(), client.Config{
			Servers: l.servers, TLS: trusting(t, l.ca), Token: client.StaticToken(token), DialContext: dial,
		})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { device.Close() })
		l.devices = append(l.devices, device)
	}
	calls := l.seat(people)
	locks := make([]*client.Lock, people/20)
	l.each(len(locks), func(i int) (err error) {
		locks[i], err = calls.rooms[20*i].Lock(t.Context(), fmt.Sprint("host/", i))
		return err
	})
	eventually(t, "everybody is connected", calls.areAllAttached)
	isSeated.Store(true)

	admissions.SetLimit(admitted)
	mostAway := make(chan int64, 1)
	counting, stopCounting := context.WithCancel(t.Context())
	defer stopCounting()
	go func() {
		var most int64
		for ; counting.Err() == nil; time.Sleep(20 * time.Millisecond) {
			most = max(most, people-calls.attached.Load())
		}
		mostAway <- most
	}()
	l.restart(l.nodes[0])
	stopCounting()
	admissions.SetLimit(rate.Inf)
	if most := <-mostAway; most == 0 || most > people/2 {
		t.Errorf("%d of %d people were away at once", most, people)
	}
	eventually(t, "everybody is back", calls.areAllAttached)
	if sockets := l.sockets(); slices.Min(sockets[1:]) < people/4 {
		t.Errorf("the nodes have %v sockets", sockets)
	}

	for _, n := range l.nodes[1:] {
		l.restart(n)
		eventually(t, "everybody is back", calls.areAllAttached)
	}
	held := slices.DeleteFunc(slices.Clone(locks), func(lock *client.Lock) bool { return lock.Err() != nil })
	if lost := calls.rejoined.Load() + calls.ended.Load(); lost > 0 || len(held) < len(locks) {
		t.Errorf("%d peers and %d locks were lost", lost, len(locks)-len(held))
	}
}
