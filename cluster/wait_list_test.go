package cluster

import (
	"context"
	"math/rand/v2"
	"testing"
	"testing/synctest"
)

func TestWaitList_WaitersThatGiveUpLeaveTheOthersInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const n = 200
		var w waitList
		giveUp := make(chan struct{})
		served := make(chan int, n)
		for _, i := range rand.New(rand.NewPCG(1, 1)).Perm(n) {
			go func() {
				if w.waitUnless(context.Background(), []chan struct{}{giveUp, nil}[i%2], nil, uint64(i+1)) == nil {
					served <- i + 1
				}
			}()
		}
		synctest.Wait()
		close(giveUp)
		synctest.Wait()
		if len(w.waiters) != n/2 {
			t.Errorf("%d still wait, want %d", len(w.waiters), n/2)
		}
		for target := 2; target <= n; target += 2 {
			first := w.waiters[0]
			w.advance(uint64(target))
			w.remove(first) // it may give up at the same moment
			if got := <-served; got != target {
				t.Errorf("at %d, the waiter for %d was served", target, got)
			}
		}
	})
}
