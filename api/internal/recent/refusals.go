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
	list []refusal
	size int
}

type refusal struct {
	wire.RefusedWrite // without At and Count, so that it equals its repetitions
	at                int64
	count             int
}

func (r *refusals) bytes() int { return 200 + r.size }

func (r *refusal) bytes() int {
	return 400 + len(r.Session) + len(r.User) + len(r.Peer) + len(r.Name) + len(r.Role) + len(r.Store) + len(r.Key) +
		len(r.Topic) + len(r.Message) + len(r.Why)
}

// Refused notes a refused command. v is the node's view at that time, by which the policy is asked for its reason.
func (r *Records) Refused(v *fsm.View, c *fsm.Command, err error) {
	if len(r.queue) > queued/2 { // the other half is for sessions
		return
	}
	at := r.wall()
	r.enqueue(func() {
		if w := describe(v, c, protocol.WireError(err)); w.Do != "" {
			w.Node = r.node
			r.noteRefusal(strings.Clone(c.Room), refusal{w, at, 1})
		}
	})
}

func (r *Records) noteRefusal(room string, added refusal) {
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
		drop = 0
	}
	if drop >= 0 {
		all.size -= all.list[drop].bytes()
		all.list = slices.Delete(all.list, drop, drop+1)
	}
	all.list, all.size = append(all.list, added), all.size+added.bytes()
	r.refusals.set(room, all)
}

// Refusals returns the writes to a room that this node has refused, oldest first.
func (r *Records) Refusals(room string) (writes []wire.RefusedWrite) {
	r.mu.Lock()
	defer r.mu.Unlock()
	all, _ := r.refusals.get(room)
	for i := 0; all != nil && i < len(all.list); i++ {
		if no := all.list[i]; no.at > r.wall()-KeptFor {
			no.At, no.Count = protocol.FormatTime(no.at), no.count
			writes = append(writes, no.RefusedWrite)
		}
	}
	return writes
}

// describe says who has tried what. It never has a value. Do is "" if the command is of no interest.
func describe(v *fsm.View, c *fsm.Command, e *wire.Error) wire.RefusedWrite {
	if e.Code == wire.Unavailable || e.Code == wire.UnknownOutcome { // they say nothing about the write
		return wire.RefusedWrite{}
	}
	detail := func(name string) string {
		text, _ := e.Details[name].(string)
		return text
	}
	index, _ := e.Details["index"].(int)
	w := subjectOf(c, index, detail("key"))
	w.Code, w.Message, w.User, w.Peer = string(e.Code), e.Message, c.Caller.User, c.Caller.Peer
	if limit := detail("limit"); limit != "" { // the message has figures, which differ each time
		w.Message = "over the limit " + limit
	}
	w.Store, w.Key, w.Topic = cmp.Or(detail("store"), w.Store), cmp.Or(detail("key"), w.Key), cmp.Or(detail("topic"), w.Topic)
	rights, _ := v.Rights(c.Room, &c.Caller)
	w.Role = rights.Who.Role
	if s := v.Session(c.Room); s != nil {
		if w.Session = s.ID; s.Peer(w.Peer) != nil {
			w.Name = s.Peer(w.Peer).Name
		}
	}
	if e.Code == wire.Forbidden {
		w.Why = v.WhyRefused(c.Room, &c.Caller, detail("action"), detail("reason"), w.Store, w.Key+w.Topic)
	}
	for _, text := range []*string{&w.User, &w.Peer, &w.Store, &w.Key, &w.Topic} {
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
