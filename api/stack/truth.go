package stack

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"sort"
	"time"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// truth is what really happened, as the log tells it.
type truth struct {
	policyRevs []uint64
	hall       []copyAt            // its state after each revision that changed it
	written    map[string][]uint64 // the revisions at which each string was put or sent
	roles      map[string][]term   // of each user in the hall, in order
	ended      map[string]bool     // the sessions that have ended
	removed    map[string]bool     // the users that were removed from the lobby
	lost       map[string]bool     // the users that have lost a lock, or a peer in the hall
	claims     []claim
}

// claim is an entry of the hall that its author has bound to itself. The author sees it even without the right to read.
type claim struct {
	user     string
	item     item
	text     string // as it is seen without that right
	from, to uint64 // the revisions that have written it and ended it
}

// term is the beginning of a role.
type term struct {
	role string
	rev  uint64
	at   time.Duration // when a node first published it
}

func newTruth(log *sim.Log, policyRevs []uint64) *truth {
	t := &truth{
		policyRevs: policyRevs, written: map[string][]uint64{}, roles: map[string][]term{},
		ended: map[string]bool{}, removed: map[string]bool{}, lost: map[string]bool{},
	}
	now := state{}
	users := map[string]string{} // of the hall's peers
	for _, f := range log.Frames {
		for _, e := range f.Events {
			t.note(f, e)
			if f.Room != hall {
				continue
			}
			now.apply(e)
			t.noteClaim(f.Rev, e, users)
			switch {
			case e.Type == fsm.EventPeer && (e.State == client.PeerJoined || e.State == client.PeerUpdated):
				users[e.Peer.ID] = e.Peer.User
				t.roles[e.Peer.User] = append(t.roles[e.Peer.User], term{e.Peer.Role, f.Rev, f.At})
			case e.Type == fsm.EventPeer && e.State == client.PeerLeft:
				t.lost[e.Peer.User] = true
			case e.Type == fsm.EventLock && e.State == client.LockExpired:
				t.lost[users[e.Holder]] = true
			}
		}
		if f.Room == hall {
			t.hall = append(t.hall, copyAt{rev: f.Rev, state: maps.Clone(now)})
		}
	}
	return t
}

// note records what an event of any room proves.
func (t *truth) note(f sim.Logged, e *fsm.Event) {
	value := e.Data
	switch {
	case e.Type == fsm.EventPut:
		value = e.Entry.Value
	case e.Type == fsm.EventSession && e.State == client.SessionEnded:
		t.ended[f.Session] = true
	case e.Type == fsm.EventPeer && e.Reason == "removed":
		t.removed[e.Peer.User] = true
	}
	var text string
	if json.Unmarshal(value, &text) == nil {
		t.written[text] = append(t.written[text], f.Rev)
	}
}

// noteClaim records the claims that an event of the hall ends and begins. users has the user of each peer.
func (t *truth) noteClaim(rev uint64, e *fsm.Event, users map[string]string) {
	if e.Type != fsm.EventPut && e.Type != fsm.EventDelete {
		return
	}
	it := item{kind: entry, name: e.Key}
	for i, c := range t.claims {
		if c.item == it {
			t.claims[i].to = min(c.to, rev)
		}
	}
	if e.Type == fsm.EventPut && e.Entry.Bound != "" && e.Entry.Bound == e.Entry.By.Peer {
		value := e.Entry.Value
		if e.Entry.Version > 1 {
			value = []byte("null")
		}
		t.claims = append(t.claims, claim{users[e.Entry.Bound], it, entryText(e.Entry.Rev, value), rev, math.MaxUint64})
	}
}

// claimsAt returns the claims that a user has at a revision.
func (t *truth) claimsAt(user string, rev uint64) state {
	own := state{}
	for _, c := range t.claims {
		if c.user == user && c.from <= rev && rev < c.to {
			own[c.item] = c.text
		}
	}
	return own
}

func (s state) apply(e *fsm.Event) {
	switch e.Type {
	case fsm.EventPut:
		s[item{kind: entry, name: e.Key}] = entryText(e.Entry.Rev, e.Entry.Value)
	case fsm.EventDelete:
		delete(s, item{kind: entry, name: e.Key})
	case fsm.EventPeer:
		it := item{kind: peer, name: e.Peer.ID}
		if s[it] = peerText(e.Peer.Role, e.Peer.Attached); e.State == client.PeerLeft {
			delete(s, it)
		}
	case fsm.EventLock:
		if it := (item{holder, e.Key, fmt.Sprint(e.Fence)}); e.State == client.LockAcquired {
			s[it] = e.Holder
		} else if e.State != client.LockQueue {
			delete(s, it)
		}
	case fsm.EventMessage:
		if e.ID != 0 {
			s[item{message, e.Topic, e.ID.String()}] = string(e.Data)
		}
	case fsm.EventMessageDeleted:
		delete(s, item{message, e.Topic, e.ID.String()})
	}
}

// hallAt returns the state of the hall at a revision.
func (t *truth) hallAt(rev uint64) state {
	i := sort.Search(len(t.hall), func(i int) bool { return t.hall[i].rev > rev })
	if i == 0 {
		return nil
	}
	return t.hall[i-1].state
}

// rightsAt returns what a user may see at a revision.
func (t *truth) rightsAt(user, room string, rev uint64) rights {
	role := guest
	for _, term := range t.roles[user] {
		if room == hall && term.rev <= rev {
			role = term.role
		}
	}
	set := sort.Search(len(t.policyRevs), func(i int) bool { return t.policyRevs[i] > rev })
	return policies[max(set-1, 0)%len(policies)][role]
}

// wasGuest reports whether a user was a guest in the hall at some instant between two times.
func (t *truth) wasGuest(user string, from, to time.Duration) bool {
	terms := t.roles[user]
	for i, term := range terms {
		if term.role == guest && term.at <= to && (i == len(terms)-1 || terms[i+1].at >= from) {
			return true
		}
	}
	return false
}
