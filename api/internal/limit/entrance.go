package limit

import (
	"net"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

const (
	// A connection is late if it has waited lateAfter in the kernel's queue. A node is behind if it has accepted only
	// late connections for behindFor.
	lateAfter = 500 * time.Millisecond
	behindFor = time.Second
	// staleAfter is the wait after which a client has too little of its timeout left for a handshake and a hello.
	staleAfter = 2 * time.Second
	// heldFor is how long a connection waits while the node refuses writes. It must not make the connection late.
	heldFor = 400 * time.Millisecond
	// idleAfter is how long Accept must wait for a connection to show that the node keeps up.
	idleAfter = 250 * time.Millisecond
	// calmFor is how long a node must have dropped nothing before it accepts freely again.
	calmFor = 3 * time.Second

	leastRate     = 4 // connections a second; also added to the rate at each adjustment
	shortestQueue = 8
	fullQueue     = 1<<16 - 1 // the kernel reduces it to the system's maximum
)

// entrance is a listener that spends a node's time on clients that are still waiting.
//
// The kernel queues thousands of connections, oldest first, and clients give up after a few seconds. If the queue
// takes longer than that, every handshake is for somebody who has gone, and their retries keep it so. A node that is
// behind therefore sheds load: it closes stale connections, accepts the others at about the rate that it has lately
// managed, and shortens the queue to what it accepts in half a second. The kernel ignores further attempts, which costs
// the node nothing, and the clients' TCP repeats them.
//
// The entrance never waits for a client, so a silent or distant one delays nobody.
type entrance struct {
	net.Listener
	limits *Limits
	queue  listenQueue   // nil unless the listener is a TCP socket on Linux
	pace   *rate.Limiter // unlimited unless shedding

	// noWaits is set in a sandbox that does not tell how long a connection has waited. There, each would be held in turn.
	noWaits atomic.Bool

	mu        sync.Mutex
	lateSince time.Time // when the current run of late connections began; zero if there is none
	waitsFrom time.Time // when Accept began to wait for the next connection; zero if it does not wait
	wasIdle   bool      // such a wait has lasted idleAfter since the last adjustment
	hasQueued bool      // a connection has waited half of lateAfter since the last adjustment
	shedding  bool      // while it is set, adjust runs every second
	admitted  int       // connections since the last adjustment, or since lateSince
	overflows uint32    // the kernel's count at the last adjustment
	droppedAt time.Time
}

// listenQueue is the kernel's queue of connections that have not been accepted.
type listenQueue interface {
	// waited returns how long an accepted connection was in the queue, and whether its client has closed it.
	waited(conn net.Conn) (_ time.Duration, closed bool)
	// limit sets the maximum length.
	limit(length int)
	// overflows counts the attempts to connect that the kernel has ignored. It wraps around, and is 0 after Close.
	overflows() uint32
}

// Entrance returns a listener that accepts no more connections than the node has time for. That works only if l is a
// TCP socket on Linux, because other systems do not tell how long a connection has waited.
func (s *Limits) Entrance(l net.Listener) net.Listener {
	return &entrance{Listener: l, limits: s, queue: queueOf(l), pace: rate.NewLimiter(rate.Inf, 0)}
}

func (e *entrance) Accept() (net.Conn, error) {
	if e.queue != nil {
		e.limits.Hellos.awaitFewer(e.lacksTime)
		time.Sleep(e.pace.Reserve().Delay())
	}
	for {
		// When a node is lost, thousands connect at once. Yield, so that they wait in the kernel's queue. In Go's run
		// queue, their goroutines would delay Raft and the clients that are already connected.
		runtime.Gosched()
		e.mu.Lock()
		e.waitsFrom = time.Now()
		e.mu.Unlock()
		conn, err := e.Listener.Accept()
		if err != nil || e.queue == nil || !e.holdBack(conn) && e.admit(e.queue.waited(conn)) {
			return conn, err
		}
		conn.Close()
	}
}

func (e *entrance) lacksTime() bool { return e.limits.Throttle.LacksTime() }

// holdBack delays a connection while the node refuses writes, and reports whether its client has left meanwhile. Most
// of them then come from clients whose own node was silent for a moment, and who stay there if it speaks first. Their
// handshakes would make this node silent too.
func (e *entrance) holdBack(conn net.Conn) (left bool) {
	if !e.limits.refusedWrites.isRecent() || e.noWaits.Load() {
		return false
	}
	waited, _ := e.queue.waited(conn)
	time.Sleep(heldFor - waited)
	waited, left = e.queue.waited(conn)
	e.noWaits.Store(waited == 0 && !left)
	return left
}

// admit reports whether to serve a connection, and starts shedding if the node is behind. A node that has just started
// or was paused also finds late connections, but it drops none if it catches up within behindFor.
func (e *entrance) admit(waited time.Duration, closed bool) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := time.Now()
	if e.isIdle() {
		e.wasIdle, e.lateSince = true, time.Time{}
	}
	e.waitsFrom = time.Time{}
	e.hasQueued = e.hasQueued || waited >= lateAfter/2
	switch {
	case e.shedding:
	case waited < lateAfter:
		e.lateSince = time.Time{}
	case e.lateSince.IsZero():
		e.lateSince, e.admitted, e.wasIdle = now, 0, false
	case now.Sub(e.lateSince) >= behindFor:
		e.shedding, e.lateSince, e.overflows, e.droppedAt = true, time.Time{}, e.queue.overflows(), now
		e.planNextSecond()
	}
	if e.shedding && (closed || waited >= staleAfter) {
		if waited >= lateAfter { // otherwise its client has left for another reason
			e.noteDropped(1)
		}
		return false
	}
	e.admitted++
	return true
}

// isIdle reports whether Accept has been waiting for idleAfter. The caller holds mu.
func (e *entrance) isIdle() bool {
	return !e.waitsFrom.IsZero() && time.Since(e.waitsFrom) >= idleAfter
}

// planNextSecond sets the rate and the queue's length. The rate is twice the number of connections admitted in the last
// second, or only an eighth more than that number if hellos have piled up for lack of CPU time. So it falls when
// SlowHellos holds Accept back. The caller holds mu.
func (e *entrance) planNextSecond() {
	next := 2*e.admitted + leastRate
	switch {
	case e.limits.Hellos.takePeak() >= manyHellos/2 && e.lacksTime():
		next = e.admitted + e.admitted/8 + leastRate
	case e.wasIdle || e.isIdle(): // the node could have admitted more, and the next burst must fit into the queue
		next = min(2*int(e.pace.Limit()), fullQueue)
	}
	e.admitted, e.wasIdle = 0, false
	e.pace.SetLimit(rate.Limit(next))
	e.pace.SetBurst(next/4 + 1) // a process with a quota runs in bursts
	e.queue.limit(max(next/2, shortestQueue))
	time.AfterFunc(time.Second, e.adjust)
}

// adjust counts what the kernel has dropped, and then continues or ends the shedding.
func (e *entrance) adjust() {
	e.mu.Lock()
	defer e.mu.Unlock()
	overflows := e.queue.overflows()
	// The kernel also counts stray packets of ordinary handshakes. If the queue was full, connections have waited in it.
	if overflows > e.overflows && (e.hasQueued || e.admitted == 0 && !e.isIdle()) {
		e.noteDropped(overflows - e.overflows)
	}
	e.overflows, e.hasQueued = overflows, false
	if time.Since(e.droppedAt) < calmFor {
		e.planNextSecond()
		return
	}
	e.shedding = false
	e.pace.SetLimit(rate.Inf)
	e.queue.limit(fullQueue)
}

// noteDropped counts connections that the node had no time for. The caller holds mu.
func (e *entrance) noteDropped(n uint32) {
	e.droppedAt = time.Now()
	e.limits.metrics.Dropped.Add(float64(n))
	e.limits.overload.note(e.droppedAt)
	if e.limits.OnDropped != nil {
		e.limits.OnDropped(e.droppedAt)
	}
}
