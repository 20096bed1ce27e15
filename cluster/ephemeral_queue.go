package cluster

// Burst is a group of ephemeral messages that arrived together. Only one goroutine at a time may use it.
type Burst struct {
	items []*Ephemeral
	keys  map[string]struct{} // made when the first slow reader needs it
}

// NewBurst returns a burst of messages, which are in the order of sending.
func NewBurst(items []*Ephemeral) *Burst { return &Burst{items: items} }

// supersedes reports whether the burst has a message that takes the place of e: of the same sender, on the same topic,
// for the same recipients.
func (b *Burst) supersedes(e *Ephemeral) bool {
	if b.keys == nil {
		b.keys = make(map[string]struct{}, len(b.items))
		for _, e := range b.items {
			b.keys[e.key] = struct{}{}
		}
	}
	_, ok := b.keys[e.key]
	return ok
}

// Latest holds the messages that wait for one reader, in the order of sending. A reader that takes each burst before
// the next one arrives gets all messages. For a slower reader, newer messages supersede older ones. The zero value is
// empty.
type Latest struct {
	items []*Ephemeral
	bytes int
}

// Add adds the messages of a burst for which keep returns true, or all if keep is nil. It returns how many waiting
// messages were superseded, and how many of the oldest were dropped because more than items messages or bytes waited.
// A single message may be larger than bytes.
func (q *Latest) Add(b *Burst, keep func(*Ephemeral) bool, items, bytes int) (superseded, lost int) {
	if len(b.items) == 0 {
		return 0, 0
	}
	if len(q.items) > 0 {
		left := q.items[:0]
		for _, old := range q.items {
			if b.supersedes(old) {
				q.bytes -= old.Size()
				superseded++
				continue
			}
			left = append(left, old)
		}
		clear(q.items[len(left):])
		q.items = left
	}
	for _, e := range b.items {
		if keep == nil || keep(e) {
			q.items = append(q.items, e)
			q.bytes += e.Size()
		}
	}
	for len(q.items) > items || q.bytes > bytes && len(q.items) > 1 {
		q.bytes -= q.items[0].Size()
		lost++
		q.items = q.items[1:]
	}
	return superseded, lost
}

// Len returns how many messages wait.
func (q *Latest) Len() int { return len(q.items) }

// Bytes returns the size of the waiting messages.
func (q *Latest) Bytes() int { return q.bytes }

// Take removes and returns as many of the oldest messages as fit into bytes, but at least one if any waits.
func (q *Latest) Take(bytes int) []*Ephemeral {
	n, size := 0, 0
	for n < len(q.items) && (n == 0 || size+q.items[n].Size() <= bytes) {
		size += q.items[n].Size()
		n++
	}
	taken := q.items[:n:n]
	if q.items, q.bytes = q.items[n:], q.bytes-size; len(q.items) == 0 {
		*q = Latest{} // an idle reader keeps no memory
	}
	return taken
}

// Return puts messages that Take has returned back to the front.
func (q *Latest) Return(taken []*Ephemeral) {
	if len(taken) == 0 {
		return
	}
	for _, e := range taken {
		q.bytes += e.Size()
	}
	q.items = append(taken[:len(taken):len(taken)], q.items...)
}
