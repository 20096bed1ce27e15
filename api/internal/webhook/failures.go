package webhook

import (
	"maps"
	"sync"

	"conclave/fsm"
)

// Failures has the failed attempts of the notices that wait, while the node leads. The log has only a receiver's last
// response, in which the success of one room hides the failures of all others. Any goroutine may use the zero value.
type Failures struct {
	mu        sync.Mutex
	byWebhook map[string]map[uint64]Failure // by the numbers of the notices
}

// Failure is how often this leader has tried a notice, and how the last attempt has ended.
type Failure struct {
	Attempts int
	Last     fsm.Attempt
}

// Failing sums up the failures of one webhook. Nodes send it to each other as JSON.
type Failing struct {
	Count  int                // of the notices whose last attempt has failed
	Last   fsm.Attempt        // the newest of those attempts
	Oldest map[uint64]Failure // of the notices that have waited longest, by their numbers
}

// Of returns the failures of a webhook, with the details of so many of its oldest notices.
func (f *Failures) Of(w *fsm.Webhook, oldest int) Failing {
	f.mu.Lock()
	defer f.mu.Unlock()
	failures, out := f.byWebhook[w.Name], Failing{Oldest: map[uint64]Failure{}}
	for number, failure := range failures {
		if w.Notice(number) == nil {
			continue
		}
		out.Count++
		if failure.Last.At > out.Last.At {
			out.Last = failure.Last
		}
	}
	w.Waiting(0, func(n *fsm.Notice) bool {
		if failure, ok := failures[n.Number]; ok {
			out.Oldest[n.Number] = failure
		}
		oldest--
		return oldest > 0
	})
	return out
}

// note counts an attempt that has failed, or forgets a notice that is over.
func (f *Failures) note(webhook string, o outcome) {
	f.mu.Lock()
	defer f.mu.Unlock()
	number := o.room.numbers[0]
	if o.over {
		delete(f.byWebhook[webhook], number)
		return
	}
	if f.byWebhook == nil {
		f.byWebhook = map[string]map[uint64]Failure{}
	}
	if f.byWebhook[webhook] == nil {
		f.byWebhook[webhook] = map[uint64]Failure{}
	}
	f.byWebhook[webhook][number] = Failure{f.byWebhook[webhook][number].Attempts + 1, o.answer.Attempt}
}

// forgetDropped frees the memory of the notices that have left a webhook's outbox. w is nil if it was deleted.
func (f *Failures) forgetDropped(webhook string, w *fsm.Webhook) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if w == nil {
		delete(f.byWebhook, webhook)
		return
	}
	maps.DeleteFunc(f.byWebhook[webhook], func(number uint64, _ Failure) bool { return w.Notice(number) == nil })
}

// forgetAll ends a term.
func (f *Failures) forgetAll() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.byWebhook = nil
}
