package client

import (
	"context"
	"fmt"
	"slices"

	"conclave/client/wire"
)

// Why the counts of a tally are withheld (TallyResult.Withheld).
const (
	WithheldWhile      = "while"       // the condition of the caller's right does not hold
	WithheldMinChanges = "min_changes" // this node has not yet seen enough changes
	WithheldMinUsers   = "min_users"   // this node has not yet seen enough users
	WithheldForbidden  = "forbidden"   // the caller has lost its right
	WithheldTallyBytes = "tally_bytes" // this node has no memory for the tally at present
)

// TallyResult counts the keys under a prefix by their values, or by their items.
type TallyResult struct {
	// Counts has the 64 most frequent values: a string as itself, any other scalar as its JSON text.
	Counts map[string]int
	Other  int    // how many keys have an object, an array, a value of more than 256 bytes, or a rarer value
	Total  int    // how many keys there are
	Users  int    // by item: how many different authors they have
	Rev    uint64 // at which the result is exact
	// Withheld is one of the Withheld… constants if the caller may not see the counts now. The other fields are empty
	// then.
	Withheld string
}

// Tally follows the counts of the values under a prefix, without receiving the keys. One goroutine at a time may use
// it.
type Tally struct {
	r             *Room
	store, prefix string
	by            string

	// All below is guarded by mu of the Room.
	id       uint64       // of the request that the frames refer to
	accepted bool         // the current connection has this tally
	unread   *TallyResult // the latest result, until Next returns it
	closed   bool
}

// Tally starts a live tally of the keys that begin with prefix, which has no "*". The caller needs the right to read
// all of these keys, or the right tally for exactly this prefix. Otherwise the error is ErrForbidden.
func (r *Room) Tally(ctx context.Context, prefix string, in ...StoreOption) (*Tally, error) {
	return r.startTally(ctx, &Tally{r: r, prefix: prefix}, in)
}

// TallyItems is Tally, but counts keys by what follows the prefix and one segment: under "up/", the key "up/ada/q7"
// counts for "q7". Counts has the most frequent items that fit into 16 KiB. A right tally must have "by: item".
func (r *Room) TallyItems(ctx context.Context, prefix string, in ...StoreOption) (*Tally, error) {
	return r.startTally(ctx, &Tally{r: r, prefix: prefix, by: "item"}, in)
}

func (r *Room) startTally(ctx context.Context, t *Tally, in []StoreOption) (*Tally, error) {
	store, err := storeOf(in)
	if err != nil {
		return nil, err
	}
	t.store = store
	r.mu.Lock()
	r.stream.tallies = append(r.stream.tallies, t)
	r.mu.Unlock()
	if err := t.ask(ctx); err != nil {
		t.Close()
		return nil, err
	}
	return t, nil
}

// Next returns the first result at once, and after that waits for a new one. If several have arrived since the last
// call, it returns the latest. After a reconnect it starts the tally again, so the same counts may come twice. It
// returns an error when ctx or the Room ends, when the Tally was closed (ErrClosed), or if the new node refuses it.
func (t *Tally) Next(ctx context.Context) (TallyResult, error) {
	for {
		var result *TallyResult
		var closed bool
		err := t.r.awaitCounts(ctx, func() bool {
			result, closed, t.unread = t.unread, t.closed, nil
			return result != nil || closed || !t.accepted
		})
		switch {
		case err != nil:
			return TallyResult{}, fmt.Errorf("tally: %w", err)
		case closed:
			return TallyResult{}, fmt.Errorf("tally: %w", ErrClosed)
		case result != nil:
			return *result, nil
		}
		if err := t.ask(ctx); err != nil {
			return TallyResult{}, err
		}
	}
}

// Close ends the tally. It may be called twice, and always returns nil.
func (t *Tally) Close() error {
	t.r.mu.Lock()
	defer t.r.mu.Unlock()
	s := &t.r.stream
	t.closed, s.tallies = true, slices.DeleteFunc(s.tallies, func(other *Tally) bool { return other == t })
	if t.accepted {
		t.accepted = false
		t.r.unwatchRequest(t.id)
	}
	s.wakeCounts()
	return nil
}

func (t *Tally) ask(ctx context.Context) error {
	req, err := newRequest("tally", struct {
		Do     string `json:"do"`
		Store  string `json:"store"`
		Prefix string `json:"prefix"`
		By     string `json:"by,omitempty"`
	}{"tally", t.store, t.prefix, t.by})
	if err != nil {
		return err
	}
	req.read = true
	req.queued = func(id uint64) { t.id = id }
	req.accepted = func() {
		if t.closed || t.id != req.id { // the caller had stopped waiting for this response
			t.r.unwatchRequest(req.id)
		} else {
			t.accepted = true
		}
	}
	return t.r.ask(ctx, req, nil)
}

// unwatchRequest ends the filters or the tally of a request. The caller holds mu.
func (r *Room) unwatchRequest(id uint64) {
	r.post("unwatch", struct {
		Do    string `json:"do"`
		Watch uint64 `json:"watch"`
	}{"unwatch", id})
}

// receiveTally hands a frame to its tally.
func (s *roomStream) receiveTally(f *wire.Frame) {
	for _, t := range s.tallies {
		if t.id != f.For {
			continue
		}
		t.unread = &TallyResult{Counts: f.Tally.Counts, Rev: f.Tally.Rev, Withheld: f.Tally.Withheld}
		if f.Tally.Other != nil && f.Tally.Total != nil {
			t.unread.Other, t.unread.Total = *f.Tally.Other, *f.Tally.Total
		}
		if f.Tally.Users != nil {
			t.unread.Users = *f.Tally.Users
		}
	}
	s.wakeCounts()
}
