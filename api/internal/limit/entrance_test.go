package limit

import (
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"conclave/api/internal/metrics"
)

// queuedConn is a connection in a fakeQueue.
type queuedConn struct {
	net.Conn
	arrived time.Time
}

func (queuedConn) Close() error { return nil }

// fakeQueue is a listener with a kernel's queue.
type fakeQueue struct {
	net.Listener
	conns chan queuedConn

	mu      sync.Mutex
	length  int
	ignored uint32
}

func (q *fakeQueue) connect() {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.conns) >= q.length {
		q.ignored++
	} else {
		q.conns <- queuedConn{arrived: time.Now()}
	}
}

func (q *fakeQueue) Accept() (net.Conn, error) {
	if conn, ok := <-q.conns; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (q *fakeQueue) waited(conn net.Conn) (time.Duration, bool) {
	return time.Since(conn.(queuedConn).arrived), false
}

func (q *fakeQueue) limit(length int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.length = length
}

func (q *fakeQueue) overflows() uint32 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.ignored
}

// serveQueue accepts from a queue until stop is called, and takes so long for each handshake. stop returns how long
// each served connection has waited.
func serveQueue(l *Limits, q *fakeQueue, handshake time.Duration) (stop func() []time.Duration) {
	e := l.Entrance(q).(*entrance)
	e.queue = q
	var waits []time.Duration
	var serving sync.WaitGroup
	serving.Go(func() {
		for conn, err := e.Accept(); err == nil; conn, err = e.Accept() {
			waits = append(waits, time.Since(conn.(queuedConn).arrived))
			time.Sleep(handshake)
		}
	})
	return func() []time.Duration {
		close(q.conns)
		serving.Wait()
		time.Sleep(time.Minute) // the timers end
		return waits
	}
}

func newEntranceTest() (*Limits, *fakeQueue) {
	return New(Config{AddressShare: 25, Clock: MonotonicClock()}, metrics.New(nil)),
		&fakeQueue{conns: make(chan queuedConn, fullQueue), length: fullQueue}
}

func TestEntrance_ServesWaitingClientsAtTenTimesItsCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, q := newEntranceTest()
		stop := serveQueue(l, q, 20*time.Millisecond)
		for i := range 15_000 {
			q.connect()
			time.Sleep(2 * time.Millisecond)
			if i == 4_000 && l.Overloaded() {
				t.Error("it counts as overloaded after only 8 s")
			}
		}
		if !l.Overloaded() {
			t.Error("it does not count as overloaded after 30 s")
		}
		waits := stop()
		if len(waits) < 1_400 {
			t.Errorf("it has served %d connections, and had time for 1,500", len(waits))
		}
		for _, waited := range waits {
			if waited >= staleAfter {
				t.Fatalf("it has served a connection after %v", waited)
			}
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		if l.Overloaded() || q.length != fullQueue {
			t.Errorf("after the surge: overloaded %v, with a queue of %d", l.Overloaded(), q.length)
		}
	})
}

func TestEntrance_BurstsThatFitDoNotProlongAnOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, q := newEntranceTest()
		defer serveQueue(l, q, 10*time.Millisecond)()
		for range 5_250 {
			q.connect()
			time.Sleep(2 * time.Millisecond)
		}
		var ignored uint32
		for burst := range 15 {
			if burst == 5 {
				ignored = q.overflows()
			}
			for range 120 {
				q.connect()
			}
			time.Sleep(2 * time.Second)
		}
		if later := q.overflows() - ignored; later > 0 || l.Overloaded() {
			t.Errorf("%d connections of the last ten bursts were dropped; overloaded: %v", later, l.Overloaded())
		}
	})
}

func TestEntrance_StrayPacketsDoNotProlongAnOverload(t *testing.T) {
	for _, every := range []time.Duration{2 * time.Second, 100 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			l, q := newEntranceTest()
			l.Throttle.pressure.until.Store(int64(time.Hour)) // a node whose calls are in use often lacks time
			defer serveQueue(l, q, 10*time.Millisecond)()
			for range 8_000 {
				q.connect()
				time.Sleep(2 * time.Millisecond)
			}
			was := l.Overloaded()
			for range 20 * time.Second / every {
				q.connect()
				q.mu.Lock()
				q.ignored++
				q.mu.Unlock()
				time.Sleep(every)
			}
			q.mu.Lock()
			defer q.mu.Unlock()
			if !was || l.Overloaded() || q.length != fullQueue {
				t.Errorf("overloaded %v, and then %v with a queue of %d", was, l.Overloaded(), q.length)
			}
		})
	}
}

func TestEntrance_HoldsConnectionsOnlyWhileWritesAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, q := newEntranceTest()
		stop := serveQueue(l, q, 0)
		l.NoteRefusedWrite()
		q.connect()
		q.connect()
		time.Sleep(calmFor)
		q.connect()
		if got, want := stop(), []time.Duration{heldFor, heldFor, 0}; !slices.Equal(got, want) {
			t.Errorf("the connections have waited %v, want %v", got, want)
		}
	})
}

func TestEntrance_ServesAllWhoCameBeforeTheNodeHadStarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, q := newEntranceTest()
		for range 4_000 {
			q.connect()
		}
		time.Sleep(2 * staleAfter)
		if waits := serveQueue(l, q, 200*time.Microsecond)(); len(waits) != 4_000 {
			t.Errorf("it has served %d of 4,000 connections", len(waits))
		}
	})
}

func TestSlowHellos_HoldTheEntranceBack(t *testing.T) {
	for name, c := range map[string]struct {
		addresses int
		saturated bool
		want      time.Duration
	}{
		"until two have ended":        {20, true, 2 * time.Second},
		"unless one address has all":  {1, true, 0},
		"unless the CPU has time too": {20, false, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				hellos := newSlowHellos(25)
				for i := range 100 {
					end := hellos.Begin(netip.AddrFrom4([4]byte{192, 0, 2, byte(i % c.addresses)}))
					time.AfterFunc(time.Duration(2+i)*time.Second, end)
				}
				time.Sleep(time.Second)
				began := time.Now()
				hellos.awaitFewer(func() bool { return c.saturated })
				if waited := time.Since(began); waited != c.want {
					t.Errorf("waited %v, want %v", waited, c.want)
				}
				time.Sleep(time.Hour)
				synctest.Wait()
				if hellos.counted != 0 || len(hellos.byAddress) != 0 {
					t.Errorf("%d hellos of %d addresses are left", hellos.counted, len(hellos.byAddress))
				}
			})
		})
	}
}
