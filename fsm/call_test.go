package fsm

import (
	"testing"

	"pgregory.net/rapid"
)

func callCommand(e CallEvent) Command {
	return Command{Kind: CommandCall, Room: "a", Caller: Caller{Kind: CallerSystem}, Call: &e}
}

// inCall returns a world with a room "a" that lingers, and in which ada is.
func inCall(t tester) (*world, Caller) {
	w := newWorld(t)
	w.must(Command{Kind: CommandOpen, Room: "a", Open: &Open{Limits: standardLimits, Grace: 15_000, Linger: 300_000, Idle: 1e6}})
	return w, w.joinedAs("a", "ada", "guest")
}

func (w *world) detach(peer Caller) {
	w.must(Command{Kind: CommandDetach, Room: "a", Caller: peer, Target: peer.Peer})
}

func (w *world) mayJoin(user string) bool {
	by := withToken(user, "guest")
	_, no := w.s.Publish().Rights("a", &by)
	return no == nil
}

func TestCall_ARemovedUserIsOutUntilTheNextConnection(t *testing.T) {
	for _, back := range []CallEvent{{Kind: CallJoined, Connection: 2}, {Kind: CallLeft, Connection: 2}, {Kind: CallActive}} {
		w, ada := inCall(t)
		removed := callCommand(CallEvent{Kind: CallRemoved, At: w.wall(), User: "ada", Connection: 1})
		w.must(removed)
		w.must(callCommand(CallEvent{Kind: CallActive, At: w.wall(), User: "ada"}))
		if r := w.one(single("a", ada, putOp("k", "1"))); code(r) != CodeForbidden || w.mayJoin("ada") {
			t.Fatalf("a write gets %v", r.Refusal)
		}
		if w.due(); w.s.Publish().Session("a").Peer(ada.Peer) != nil {
			t.Error("the peer is still there")
		}
		w.now += 5000
		back.At, back.User = w.wall(), "ada"
		w.must(callCommand(back))
		if w.must(removed); !w.mayJoin("ada") {
			t.Errorf("still barred after an event of kind %d", back.Kind)
		}
	}
}

func TestCall_TheBarOfAHostStaysAndSoDoesItsEnd(t *testing.T) {
	w, ada := inCall(t)
	w.must(Command{Kind: CommandLeave, Room: "a", Target: ada.Peer, Bar: true})
	w.must(callCommand(CallEvent{Kind: CallRemoved, At: w.wall(), User: "ada", Connection: 1}))
	if w.must(callCommand(CallEvent{Kind: CallJoined, At: w.wall(), User: "ada", Connection: 2})); w.mayJoin("ada") {
		t.Error("the call has lifted the bar of a host")
	}
	removed := callCommand(CallEvent{Kind: CallRemoved, At: w.wall(), User: "bob", Connection: 1})
	w.must(removed)
	w.must(Command{Kind: CommandUnbar, Room: "a", Target: "bob"})
	if w.must(removed); !w.mayJoin("bob") {
		t.Error("a doubled event has barred again")
	}
}

func TestCall_ALateRemovalSparesWhatIsNewer(t *testing.T) {
	for after, spared := range map[int64]bool{comeBack: false, comeBack + 1: true} {
		w, _ := inCall(t)
		removed := CallEvent{Kind: CallRemoved, At: w.wall(), User: "bob", Connection: 1}
		w.now += after
		w.joinedAs("a", "bob", "guest")
		if w.must(callCommand(removed)); w.mayJoin("bob") != spared {
			t.Errorf("a peer that joined after %d ms: spared %v", after, !spared)
		}
	}
	w, _ := inCall(t)
	if w.must(callCommand(CallEvent{Kind: CallRemoved, At: w.wall() - 1, User: "ada", Connection: 1})); !w.mayJoin("ada") {
		t.Error("an event from before the session counts")
	}
}

func TestCall_LeavingEndsOnlyAnOlderGrace(t *testing.T) {
	w, attached := inCall(t)
	before, after := w.joinedAs("a", "ada", "guest"), w.joinedAs("a", "ada", "guest")
	w.detach(before)
	left := CallEvent{Kind: CallLeft, At: w.wall(), User: "ada", Connection: 1}
	w.now++
	w.detach(after)
	w.must(callCommand(left))
	w.due()
	if s := w.s.Publish().Session("a"); s.Peer(before.Peer) != nil || s.Peer(after.Peer) == nil || s.Peer(attached.Peer) == nil {
		t.Errorf("%d peers are left", s.Counts().Peers)
	}
}

func TestCall_ItsEndEndsOnlyASessionThatIsOver(t *testing.T) {
	for name, test := range map[string]struct {
		before, after func(w *world, ada Caller) // the event
		ends          bool
	}{
		"all have left":         {before: func(w *world, ada Caller) { w.leave("a", ada) }, ends: true},
		"all sockets are lost":  {before: (*world).detach, ends: true},
		"somebody is attached":  {},
		"somebody left later":   {after: func(w *world, ada Caller) { w.leave("a", ada) }},
		"a socket is lost late": {after: (*world).detach},
		"the room lasts": {before: func(w *world, ada Caller) {
			w.must(Command{Kind: CommandOpen, Room: "a", Open: &Open{Limits: standardLimits, Lasting: true, AlsoLive: true}})
			w.detach(ada)
		}},
		"a backend has written since": {before: func(w *world, ada Caller) {
			w.leave("a", ada)
			w.must(single("a", Caller{}, putOp("agenda", "1")))
		}},
		"a backend has opened it anew": {before: func(w *world, _ Caller) {
			w.must(Command{Kind: CommandEnd, Room: "a"})
			w.must(Command{Kind: CommandOpen, Room: "a", Open: &Open{Limits: standardLimits, Idle: 1e6}})
		}},
	} {
		w, ada := inCall(t)
		if w.now += 100; test.before != nil {
			test.before(w, ada)
		}
		finished := CallEvent{Kind: CallFinished, At: w.wall()}
		if w.now++; test.after != nil {
			test.after(w, ada)
		}
		w.now += 1000
		if w.must(callCommand(finished)); (w.s.Publish().Session("a") == nil) != test.ends {
			t.Errorf("%s: ended: %v", name, !test.ends)
		}
	}
}

func TestCall_ItsDeletionEndsTheSessionUnlessTheNextCallHasBegun(t *testing.T) {
	writeAgenda := func(w *world, _ Caller) { w.must(single("a", Caller{}, putOp("agenda", "1"))) }
	leave := func(w *world, ada Caller) { w.leave("a", ada) }
	for name, test := range map[string]struct {
		before, after func(w *world, ada Caller) // the deletion
		ends          bool
	}{
		"somebody is attached": {ends: true},
		"somebody left later":  {after: leave, ends: true},
		"a backend wrote before": {
			before: func(w *world, ada Caller) { leave(w, ada); writeAgenda(w, ada) }, ends: true,
		},
		"a backend has written since": {before: leave, after: writeAgenda},
		"somebody has joined since":   {after: func(w *world, _ Caller) { w.joinedAs("a", "bob", "guest") }},
		"somebody is in the next call": {after: func(w *world, _ Caller) {
			w.must(callCommand(CallEvent{Kind: CallJoined, At: w.wall(), User: "ada", Connection: w.wall()}))
		}},
		"the room lasts": {before: func(w *world, _ Caller) {
			lasting := &Open{Limits: standardLimits, Lasting: true, AlsoLive: true}
			w.must(Command{Kind: CommandOpen, Room: "a", Open: lasting})
		}},
	} {
		w, ada := inCall(t)
		if test.before != nil {
			test.before(w, ada)
		}
		w.now += 2000
		deleted := CallEvent{Kind: CallDeleted, At: w.wall()}
		if w.now++; test.after != nil {
			test.after(w, ada)
		}
		if w.must(callCommand(deleted)); (w.s.Publish().Session("a") == nil) != test.ends {
			t.Errorf("%s: ended: %v", name, !test.ends)
		}
	}
}

// Whatever arrives, and in whatever order: a user is barred just if the newest connection that was told of was removed.
func TestCall_TheOrderOfEventsDoesNotMatter(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, _ := inCall(t)
		var events []CallEvent
		for connection := range int64(3) {
			end := rapid.SampledFrom([]CallEventKind{CallLeft, CallRemoved}).Draw(t, "end")
			events = append(events,
				CallEvent{CallJoined, w.wall(), "ada", connection + 1}, CallEvent{end, w.wall(), "ada", connection + 1})
		}
		newest, removed := int64(0), map[int64]bool{}
		for _, e := range rapid.SliceOf(rapid.SampledFrom(events)).Draw(t, "arrive") {
			w.must(callCommand(e))
			newest, removed[e.Connection] = max(newest, e.Connection), removed[e.Connection] || e.Kind == CallRemoved
			if w.mayJoin("ada") == removed[newest] {
				t.Fatalf("after %+v: barred: %v", e, !removed[newest])
			}
		}
	})
}
