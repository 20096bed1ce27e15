package fsm

import (
	"bytes"
	"reflect"
	"testing"
)

// backendWrite is a write with ?lasting=true, as package api submits it for a backend.
func backendWrite(room string) Command {
	cmd := single(room, Caller{}, putOp("flag", "true"))
	cmd.Open = openLasting(room, Caller{}, 90*oneDay).Open
	cmd.Open.Chosen = true
	return cmd
}

func TestLasting_ABackendsDataOutlastsAYearARestartAndARestore(t *testing.T) {
	w := newWorld(t)
	w.must(backendWrite("r"))
	ada := w.joined("call")
	w.must(backendWrite("call"))
	w.must(Command{Kind: CommandLeave, Room: "call", Caller: ada, Target: ada.Peer})
	w.must(backendWrite("r")) // a later write brings no timeout
	if s := w.restartAfter(366 * oneDay); s == nil || s.Entry(DefaultStore, "flag") == nil {
		t.Fatal("the flag is gone after a year")
	}
	if w.s.Publish().Session("call") != nil {
		t.Error("a call that became persistent has outlasted its timeout")
	}

	var backup bytes.Buffer
	if err := w.s.Publish().WriteBackup(&backup); err != nil {
		t.Fatal(err)
	}
	restored, err := ReadBackup(&backup, Continuation{Wall: w.wall(), Secret: []byte("0123456789abcdef")})
	if err != nil {
		t.Fatal(err)
	}
	w.s, w.now = restored.s, restored.Now()
	if s := w.restartAfter(366 * oneDay); s == nil || s.Entry(DefaultStore, "flag") == nil {
		t.Error("the flag is gone a year after a restore")
	}
}

func TestLasting_EarlierRulesEndABackendsRoom(t *testing.T) {
	w := newWorldAt(t, SixthRules)
	w.must(backendWrite("r"))
	if w.restartAfter(90*oneDay) != nil {
		t.Error("the room has no timeout")
	}
}

func TestLasting_ABackendKeepsATemporaryRoomForGood(t *testing.T) {
	for rules, kept := range map[int]bool{lastingIsForGood - 1: false, lastingIsForGood: true} {
		for _, chosenSilence := range []bool{false, true} {
			w := newWorldAt(t, rules)
			first, second := backendWrite("r"), backendWrite("r")
			first.Open = &Open{Limits: first.Open.Limits, Idle: 300_000}
			second.Open.NewIdle = chosenSilence
			w.must(first)
			w.must(second)
			if got := w.restartAfter(91*oneDay) != nil; got != (kept && !chosenSilence) {
				t.Errorf("rules %d, a chosen silence %t: the room exists: %t", rules, chosenSilence, got)
			}
		}
	}
}

func raiseTo(profile string, limits Limits) Command {
	return Command{Kind: CommandOpen, Room: "r", Open: &Open{Profile: profile, Limits: limits, Idle: 1000, Raise: true}}
}

func TestRaise_ChangesOnlyTheLimits(t *testing.T) {
	w := newWorld(t)
	w.joined("r")
	before := w.s.Publish().Session("r")
	larger := before.Limits
	larger.KeysPerStore++
	if !w.must(raiseTo("larger", larger)).Changed || w.must(raiseTo("larger", larger)).Changed {
		t.Error("want a change the first time, and none the second time")
	}
	got := w.restartAfter(0)
	if got.ID != before.ID || got.Profile != "larger" || got.Limits != larger || got.Grace != before.Grace ||
		got.Idle != before.Idle || got.Counts().Peers != 1 {
		t.Errorf("got %+v", got)
	}
	if before.Limits == larger {
		t.Error("a published view has changed")
	}
}

func TestRaise_RefusesToLowerAnyLimit(t *testing.T) {
	w := newWorld(t)
	w.joined("r")
	before := w.s.Publish().Session("r").Limits
	for i := range reflect.TypeFor[Limits]().NumField() {
		limits := before
		field := reflect.ValueOf(&limits).Elem().Field(i)
		field.SetInt(field.Int() - 1)
		if r := w.one(raiseTo("smaller", limits)); code(r) != CodeConflict || r.Changed {
			t.Errorf("%+v: got %+v", limits, r)
		}
	}
}

func TestRaise_KeepsThePolicysProfile(t *testing.T) {
	w := newWorld(t)
	w.setPolicy("other", `{"profile":"large","roles":{"guest":{}}}`)
	unopened := raiseTo("huge", standardLimits)
	unopened.Room = "other"
	w.joined("r")
	w.setPolicy("r", `{"profile":"large","roles":{"guest":{}}}`)
	for _, cmd := range []Command{unopened, raiseTo("huge", standardLimits)} {
		if r := w.one(cmd); code(r) != CodeForbidden {
			t.Errorf("%s: got %+v", cmd.Room, r)
		}
	}
	w.must(raiseTo("large", standardLimits))
}
