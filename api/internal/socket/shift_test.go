package socket

import (
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

type writerFunc func()

func (f writerFunc) run() { f() }

// Each writer runs once, however many of the others block.
func TestShifts_NoWriterWaitsForAnother(t *testing.T) {
	for _, procs := range []int{1, 4} { // with one processor, the shifts are full
		for _, every := range []int{1, 3, shiftWriters, 1000} {
			before := runtime.GOMAXPROCS(procs)
			synctest.Test(t, func(t *testing.T) {
				var all shifts
				var runs [5*shiftWriters + 1]atomic.Int32
				unblocked := make(chan struct{})
				for i := range runs {
					all.Start(writerFunc(func() {
						if runs[i].Add(1); i%every == 0 {
							<-unblocked
						}
					}))
				}
				check := func(when string) {
					synctest.Wait()
					for i := range runs {
						if n := runs[i].Load(); n != 1 {
							t.Errorf("%s one writer of %d blocks, writer %d has run %d times", when, every, i, n)
						}
					}
				}
				check("while")
				close(unblocked)
				check("after")
			})
			runtime.GOMAXPROCS(before)
		}
	}
}
