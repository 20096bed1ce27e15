package web

import (
	"testing"
	"testing/synctest"
	"time"
)

// The bubble fails if a coroutine is left at its end.
func TestRunnerPool_IsBoundedAndShrinks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pool runnerPool
		use := func(n int) {
			busy := make([]*runner, n)
			for i := range busy {
				busy[i] = pool.take()
				if busy[i].run(busy[i].suspend) {
					t.Fatal("a suspended job counts as done")
				}
			}
			for _, r := range busy {
				r.resume()
				pool.give(r)
			}
		}
		expect := func(want int, when string) {
			t.Helper()
			synctest.Wait()
			pool.mu.Lock()
			defer pool.mu.Unlock()
			if got := len(pool.idle); got != want {
				t.Errorf("%s, %d runners are idle, want %d", when, got, want)
			}
		}
		use(2 * maxIdleRunners)
		expect(maxIdleRunners, "after a burst")
		for range 4 {
			time.Sleep(shrinkEvery / 2)
			use(3)
		}
		expect(3, "under a light load")
		time.Sleep(2 * shrinkEvery)
		expect(0, "without a load")
		use(3)
		pool.close()
		use(3)
		expect(0, "after close")
	})
}
