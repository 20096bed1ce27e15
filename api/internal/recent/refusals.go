package recent

import (
	"cmp"
	"slices"
	"strings"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
)

// A node keeps so many different refusals of one room, and so many of one caller in it.
const (
	refusalsOfRoom   = 100
	refusalsOfCaller = 20
)

// refusals are those of one room, oldest first.
type refusals struct {
	list []*refusal // pointers, because a list of values would keep the memory of those that it has dropped
	size int
}

type refusal struct {
	wire.RefusedWrite // without At and Count, so that it equals its repetitions
	at                int64
	count             int
	caller            string // see fsm.Caller.Address
}

func (r *refusals) bytes() int { return 100 + 8*cap(r.list) + r.size }

func (r *refusal) bytes() int {
	n := 400 + len(r.caller)
	for _, text := range textsOf(&r.RefusedWrite) {
		n += len(*text) * 9 / 8 // the allocator rounds up
	}
	return n
}

func textsOf(w *wire.RefusedWrite) [10]*string {
	return [...]*string{&w.Session, &w.User, &w.Peer, &w.Name, &w.Role, &w.Store, &w.Key, &w.Topic, &w.Message, &w.Why}
}

// Refused notes a refused command. v is the node's view at that time, by which the policy is asked for its reason.
func (r *Records) Refused(v *fsm.View, c *fsm.Command, err error) {
	if len(r.queue) > queued/2 { // the other half is for sessions
		return
	}
	at, size := r.wall(), int64(c.Size())
	if r.waiting.Add(size) > queuedBytes || !r.enqueue(func() {
		r.waiting.Add(-size)
		e := protocol.WireError(err)
		room := cmp.Or(detailOf(e, "room"), c.Room) // whoever may inspect one room must not learn the keys of another
		if w := describe(v, room, c, e); w.Do != "" && !isLostRace(c, e) {
			w.Node = r.node
			r.noteRefusal(strings.Clone(room), &refusal{w, at, 1, strings.Clone(c.Caller.Address)})
		}
	}) {
		r.waiting.Add(-size)
	}
}

// isLostRace reports whether a request for a passive lock has come too late. Replicas that share rooms cause these all
// the time, and they would displace the refusals that matter.
func isLostRace(c *fsm.Command, e *wire.Error) bool {
	isLate := e.Code == wire.Locked || e.Code == wire.NoSession || e.Code == wire.SessionEnded
	return isLate && c.Acquire != nil && c.Acquire.Lock.Passive
}

func (r *Records) noteRefusal(room string, added *refusal) {
	all, ok := r.refusals.get(room)
	if !ok {
		all = new(refusals)
	}
	drop, theirs, oldest := -1, 0, -1
	for i, old := range slices.Backward(all.list) {
		if old.RefusedWrite == added.RefusedWrite {
			added.count, drop = old.count+1, i
		}
		if cmp.Or(old.User, old.Peer) == cmp.Or(added.User, added.Peer) {
			theirs, oldest = theirs+1, i
		}
	}
	switch {
	case drop >= 0:
	case theirs >= refusalsOfCaller:
		drop = oldest
	case len(all.list) >= refusalsOfRoom:
		holder := all.holder()
		drop = slices.IndexFunc(all.list, func(no *refusal) bool { return no.caller == holder })
	}
	if drop >= 0 {
		all.size -= all.list[drop].bytes()
		all.list = slices.Delete(all.list, drop, drop+1)
	}
	all.list, all.size = append(all.list, added), all.size+added.bytes()
	r.refusals.set(room, all.holder(), all)
}

// holder returns the caller with the most of these refusals.
func (r *refusals) holder() (most string) {
	counts := map[string]int{}
	for _, no := range r.list {
		if counts[no.caller]++; counts[no.caller] > counts[most] {
			most = no.caller
		}
	}
	return most
}

// Refusals returns the writes to a room that this node has refused, oldest first.
func (r *Records) Refusals(room string) (writes []wire.RefusedWrite) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, _ := r.refusals.get(room)
	for i := 0; all != nil && i < len(all.list); i++ {
		if no := *all.list[i]; no.at > r.wall()-KeptFor {
			no.At, no.Count = protocol.FormatTime(no.at), no.count
			writes = append(writes, no.RefusedWrite)
		}
	}
	return writes
}

// describe says who has tried what. It never has a value. Do is "" if the command is of no interest.
func describe(v *fsm.View, room string, c *fsm.Command, e *wire.Error) wire.RefusedWrite {
	if e.Code == wire.Unavailable || e.Code == wire.UnknownOutcome { // they say nothing about the write
		return wire.RefusedWrite{}
	}
	detail := func(name string) string { return detailOf(e, name) }
	index, _ := e.Details["index"].(int)
	w := subjectOf(c, index, detail("key"))
	w.Code, w.Message, w.User, w.Peer = string(e.Code), e.Message, c.Caller.User, c.Caller.Peer
	if limit := detail("limit"); limit != "" { // the message has figures, which differ each time
		w.Message = "over the limit " + limit
	}
	w.Store, w.Key, w.Topic = cmp.Or(detail("store"), w.Store), cmp.Or(detail("key"), w.Key), cmp.Or(detail("topic"), w.Topic)
	rights, _ := v.Rights(room, &c.Caller)
	w.Role = rights.Who.Role
	if s := v.Session(room); s != nil {
		if w.Session = s.ID; s.Peer(w.Peer) != nil {
			w.Name = s.Peer(w.Peer).Name
		}
	}
	w.Why = Explain(v, room, &c.Caller, e)
	for _, text := range textsOf(&w) {
		*text = strings.Clone(*text) // it may be a part of a large request
	}
	return w
}

// subjectOf names the verb of a command, and what it is about. index and key come from the refusal of a transaction.
func subjectOf(c *fsm.Command, index int, key string) wire.RefusedWrite {
	switch c.Kind {
	case fsm.CommandAcquire:
		return wire.RefusedWrite{Do: "acquire", Store: c.Acquire.Store, Key: c.Acquire.Key}
	case fsm.CommandTxn:
		ops := c.Txn.Then
		if index >= len(ops) || !c.Txn.Single && ops[index].Key != key {
			return wire.RefusedWrite{Do: "txn"}
		}
		w := wire.RefusedWrite{Do: ops[index].Kind.Name(), Store: ops[index].Store, Key: ops[index].Key}
		if m := ops[index].Message; m != nil {
			w.Topic = m.Topic
		}
		return w
	}
	return wire.RefusedWrite{Do: otherVerbs[c.Kind]}
}

var otherVerbs = map[fsm.CommandKind]string{
	fsm.CommandOpen: "open", fsm.CommandEnd: "end", fsm.CommandLeave: "remove_peer", fsm.CommandSetPeer: "set_peer",
	fsm.CommandJoin: "join",
}
