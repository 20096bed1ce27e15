package client

import "time"

// After a batch has failed, calls go singly for a pause that grows with each failure in a row.
const (
	firstBatchPause   = 250 * time.Millisecond
	longestBatchPause = time.Minute
)

// batchPauses has the last pause of each server and kind, until a batch of theirs succeeds. Its keys have no token.
type batchPauses map[batchKey]batchPause

type batchPause struct {
	until  time.Time
	length time.Duration
}

func (p batchPauses) applies(key batchKey) bool {
	key.token = ""
	pause, ok := p[key]
	return ok && time.Now().Before(pause.until)
}

func (p *batchPauses) begin(key batchKey) {
	if p.applies(key) { // batches that fail together count once
		return
	}
	if *p == nil {
		*p = batchPauses{}
	}
	key.token = ""
	length := min(max(4*(*p)[key].length, firstBatchPause), longestBatchPause)
	(*p)[key] = batchPause{time.Now().Add(length), length}
}

func (p batchPauses) reset(key batchKey) {
	key.token = ""
	delete(p, key)
}
