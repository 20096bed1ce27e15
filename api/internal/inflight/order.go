package inflight

import "sync"

// Order holds each read, of type R, until the writes that were sent before it have their results. A read holds up no
// later write. Reads leave in the order in which they came, through one runner at a time: when Complete or AddRead
// returns true, the caller starts one, which calls NextReads until that returns nil. The zero value is ready.
type Order[R any] struct {
	mu        sync.Mutex
	submitted uint64
	completed uint64              // this many of the first writes have a result
	early     map[uint64]struct{} // later writes that have one
	reads     []R
	after     []uint64 // for each read, how many writes were sent before it
	running   bool
}

// Submit counts a write, and returns its number.
func (o *Order[R]) Submit() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.submitted++
	return o.submitted
}

// Complete notes that a write has its result. An overloaded node refuses a write at once, while earlier ones are in
// progress; the reads after those still have to wait.
func (o *Order[R]) Complete(number uint64) (startRunner bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if number != o.completed+1 {
		if o.early == nil {
			o.early = make(map[uint64]struct{})
		}
		o.early[number] = struct{}{}
		return false
	}
	for more := true; more; _, more = o.early[o.completed+1] {
		o.completed++
		delete(o.early, o.completed)
	}
	return o.needsRunner()
}

// AddRead queues a read behind all writes so far.
func (o *Order[R]) AddRead(r R) (startRunner bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.reads, o.after = append(o.reads, r), append(o.after, o.submitted)
	return o.needsRunner()
}

// NextReads takes the reads that may run now. If there are none, the runner must end.
func (o *Order[R]) NextReads() []R {
	o.mu.Lock()
	defer o.mu.Unlock()
	n := 0
	for n < len(o.after) && o.after[n] <= o.completed {
		n++
	}
	if n == 0 {
		o.running = false
		return nil
	}
	ready := o.reads[:n:n]
	if o.reads, o.after = o.reads[n:], o.after[n:]; len(o.reads) == 0 {
		o.reads, o.after = nil, nil
	}
	return ready
}

// Writes returns how many writes were submitted, and how many of the first ones have a result.
func (o *Order[R]) Writes() (submitted, completed uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.submitted, o.completed
}

// needsRunner reports whether the caller must start the runner. Callers hold mu.
func (o *Order[R]) needsRunner() bool {
	if o.running || len(o.after) == 0 || o.after[0] > o.completed {
		return false
	}
	o.running = true
	return true
}
