package cluster

import (
	"container/heap"
	"context"
	"sync"
	"sync/atomic"
)

// progress says how much of the log this node has applied.
type progress struct {
	indexes  waitList    // waits for a raft index
	revs     waitList    // waits for a revision
	caughtUp atomic.Bool // the node has made one linearizable read
}

// waitList lets goroutines wait until a growing number has reached a target. advance only looks at waiters whose
// target is reached.
type waitList struct {
	mu      sync.Mutex
	reached uint64
	waiters waitHeap
}

type waiter struct {
	target uint64
	ready  chan struct{}
	at     int // its position in the heap
}

// wait returns nil when the number is at least target.
func (w *waitList) wait(ctx context.Context, target uint64) error {
	return w.waitUnless(ctx, nil, nil, target)
}

// waitUnless is like wait, but also fails when one of two channels is closed.
func (w *waitList) waitUnless(ctx context.Context, giveUp, orGiveUp <-chan struct{}, target uint64) error {
	w.mu.Lock()
	if w.reached >= target {
		w.mu.Unlock()
		return nil
	}
	me := &waiter{target: target, ready: make(chan struct{})}
	heap.Push(&w.waiters, me)
	w.mu.Unlock()
	select {
	case <-me.ready:
		return nil
	case <-ctx.Done():
		w.remove(me)
		return ctx.Err()
	case <-giveUp:
	case <-orGiveUp:
	}
	w.remove(me)
	return context.Canceled
}

// advance sets the number. A lower value changes nothing.
func (w *waitList) advance(to uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.reached = max(w.reached, to)
	for len(w.waiters) > 0 && w.waiters[0].target <= w.reached {
		close(heap.Pop(&w.waiters).(*waiter).ready)
	}
}

// remove removes a waiter that has given up.
func (w *waitList) remove(me *waiter) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if me.target > w.reached { // otherwise advance has removed it
		heap.Remove(&w.waiters, me.at)
	}
}

type waitHeap []*waiter

func (h waitHeap) Len() int           { return len(h) }
func (h waitHeap) Less(i, j int) bool { return h[i].target < h[j].target }

func (h waitHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].at, h[j].at = i, j
}

func (h *waitHeap) Push(x any) {
	w := x.(*waiter)
	w.at = len(*h)
	*h = append(*h, w)
}

func (h *waitHeap) Pop() any {
	old := *h
	last := old[len(old)-1]
	old[len(old)-1] = nil
	*h = old[:len(old)-1]
	return last
}
