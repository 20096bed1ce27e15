package fsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"conclave/internal/tier"
)

// at is a log entry of a cluster time.
func (d *driven) at(now int64, cmds ...Command) *raft.Log {
	d.t.Helper()
	p := &LogEntry{V: FormatVersion, Time: now, Wall: 1}
	if len(cmds) > 0 {
		d.seq++
		p.Batches = []Batch{{Node: "n1", Incarnation: 1, Seq: d.seq, Commands: cmds}}
	}
	data, err := EncodeLogEntry(p)
	if err != nil {
		d.t.Fatal(err)
	}
	d.index++
	return &raft.Log{Index: d.index, Term: 3, Type: raft.LogCommand, Data: data}
}

// A session in which nothing happens for long keeps no events: who has seen the
// last goes on, who has not gets a snapshot. One in which something happens keeps
// all of them.
func TestMachine_SilentRingsLetGo(t *testing.T) {
	tier.RaceSample(t)
	d := newDriven(t)
	d.m.Apply(d.at(1000, openRoom("silent"), openRoom("busy"), openRoom("ended")))
	silent, busy := d.m.Ring("silent"), d.m.Ring("busy")
	last := func(room string) uint64 { return d.m.View().Session(room).LastEventRev }
	put := func(room, key string) Command {
		return single(room, Caller{User: "u"}, Operation{Kind: OpPut, Store: DefaultStore, Key: key, Value: []byte("1")})
	}
	for n := range 5 {
		d.m.Apply(d.at(1000+int64(n)*idleTime/4, put("busy", fmt.Sprint(n))))
	}
	d.m.Apply(d.at(1000+idleTime, Command{Kind: CommandEnd, Room: "ended"}))
	if frames, _, ok := silent.After(last("silent")-1, 1<<60, 1<<30); ok || frames != nil {
		t.Errorf("a ring that was silent for long has %v", revs(frames))
	}
	if frames, _, ok := silent.After(last("silent"), 1<<60, 1<<30); !ok || frames != nil {
		t.Errorf("who has seen the last event cannot go on: %v, %v", revs(frames), ok)
	}
	if silent.Backlog(0) != 0 || silent.Floor() != last("silent") {
		t.Errorf("backlog %d, floor %d", silent.Backlog(0), silent.Floor())
	}
	if frames, _, ok := busy.After(busy.Floor(), 1<<60, 1<<30); !ok || len(frames) != 6 {
		t.Errorf("the busy ring has %v, %v", revs(frames), ok)
	}
	if n := d.m.idle.recent.Len(); n != 2 { // the busy one, and the one that has just ended
		t.Errorf("%d rings are said to hold frames", n)
	}

	// It is the same ring as before, and holds what comes now.
	floor := last("silent")
	d.m.Apply(d.at(1001+idleTime, put("silent", "k")))
	if r := d.m.Ring("silent"); r != silent {
		t.Error("another ring")
	}
	if frames, _, ok := silent.After(floor, 1<<60, 1<<30); !ok || !slices.Equal(revs(frames), []uint64{last("silent")}) {
		t.Errorf("it has %v, %v", revs(frames), ok)
	}
	d.m.Apply(d.at(1000 + 2*idleTime)) // the busy one's last was before this one's
	if busy.Backlog(0) != 0 || silent.Backlog(0) == 0 {
		t.Errorf("backlogs %d and %d", busy.Backlog(0), silent.Backlog(0))
	}
}

// Rings that fall silent together are relieved by several publications.
func TestMachine_SilentRingsAreBoundedPerPublication(t *testing.T) {
	tier.RaceSample(t)
	d := newDriven(t)
	const rooms = maxIdleDropped + 10
	for at := 0; at < rooms; at += 47 {
		var cmds []Command
		for i := at; i < min(at+47, rooms); i++ {
			cmds = append(cmds, openRoom(fmt.Sprint("room-", i)))
		}
		d.m.Apply(d.at(1, cmds...))
	}
	for want := rooms; want > 0; want = max(0, want-maxIdleDropped) {
		if n := d.m.idle.recent.Len(); n != want {
			t.Fatalf("%d rings hold frames, want %d", n, want)
		}
		d.m.Apply(d.at(1 + idleTime))
	}
}

func lowerFrameBytes(t *testing.T) {
	before := minFrameBytes
	t.Cleanup(func() { minFrameBytes = before })
	minFrameBytes = 6 << 20
}

// TestRegression_AllRingsTogetherAreBounded: each room kept a megabyte of events, however little it held. So many small
// rooms took much more memory than the totals allow.
func TestRegression_AllRingsTogetherAreBounded(t *testing.T) {
	d := newDriven(t)
	lowerFrameBytes(t)
	d.m.Apply(d.at(1, Command{Kind: CommandLimits, Limits: &Totals{Bytes: minFrameBytes}}))
	value := []byte(`"` + strings.Repeat("x", 6_000) + `"`)
	const rooms = 100
	now := int64(1)
	for i := range 1500 {
		now += 100
		cmd := single(fmt.Sprint("room-", i%rooms), Caller{}, Operation{Kind: OpPut, Store: DefaultStore, Key: "k", Value: value})
		cmd.Open = &Open{Limits: standardLimits, Idle: 3_600_000}
		d.m.Apply(d.at(now, cmd))
	}
	sum := 0
	for i := range rooms {
		sum += d.m.Ring(fmt.Sprint("room-", i)).memory()
	}
	if sum != d.m.idle.recent.Used() || sum > minFrameBytes || sum < minFrameBytes/2 {
		t.Errorf("the rings hold %d bytes, counted are %d", sum, d.m.idle.recent.Used())
	}
	// The events of the last second are there, for watchers.
	for i := rooms - 9; i < rooms; i++ {
		if d.m.Ring(fmt.Sprint("room-", i)).Backlog(0) == 0 {
			t.Errorf("room %d has lost an event that is %d ms old", i, 100*(rooms-1-i))
		}
	}
}

// TestRegression_RingsOfBusyRoomsAreBounded: only rings without new events for a second were emptied. So rooms in which
// something happened each second kept as many events as they liked.
func TestRegression_RingsOfBusyRoomsAreBounded(t *testing.T) {
	d := newDriven(t)
	lowerFrameBytes(t)
	d.m.Apply(d.at(1, Command{Kind: CommandLimits, Limits: &Totals{Bytes: minFrameBytes}}))
	value := []byte(`"` + strings.Repeat("x", 6_000) + `"`)
	const rooms, every = 100, 9 // ms between two events
	most, now := 0, int64(1)
	for i := range 2500 {
		now += every
		cmd := single(fmt.Sprint("room-", i%rooms), Caller{}, Operation{Kind: OpPut, Store: DefaultStore, Key: "k", Value: value})
		cmd.Open = &Open{Limits: standardLimits, Idle: 3_600_000}
		d.m.Apply(d.at(now, cmd))
		most = max(most, d.m.idle.recent.Used())
	}
	lastSecond := readTime / every * (2*len(value) + 1000)
	if most > minFrameBytes+2*lastSecond || most < minFrameBytes*7/8 {
		t.Errorf("the rings held %d MiB, want about %d", most>>20, minFrameBytes>>20)
	}
	for i := range rooms {
		if d.m.Ring(fmt.Sprint("room-", i)).Backlog(0) == 0 {
			t.Errorf("room %d has lost its last event", i)
		}
	}
}

func TestMachine_APersistentRoomKeepsItsLastEventsWhileItIsSilent(t *testing.T) {
	tier.RaceSample(t)
	defer func(before int) { minFrameBytes = before }(minFrameBytes)
	minFrameBytes = 1 << 20 // all tails together may have an eighth of it
	d := newDriven(t)
	d.m.Apply(d.at(1000, Command{Kind: CommandLimits, Limits: &Totals{Bytes: 1 << 20}}))
	write := func(now int64, room string) {
		d.m.Apply(d.at(now, openLasting(room, Caller{}, 0)))
		for range 50 {
			d.m.Apply(d.at(now, single(room, Caller{}, putOp("k", `"`+strings.Repeat("x", 800)+`"`))))
		}
		d.m.Apply(d.at(now + idleTime))
	}
	kept := func(room string) int {
		ring := d.m.Ring(room)
		frames, _, _ := ring.After(ring.Floor(), 1<<60, 1<<30)
		if n := len(frames); n > 0 && frames[n-1].Rev != d.m.View().Session(room).LastEventRev {
			t.Errorf("%s lacks its last event", room)
		}
		return len(frames)
	}
	write(1000, "first")
	if n := kept("first"); n != tailBytes/1000 {
		t.Errorf("%d frames of 1 kB are kept", n)
	}
	for i := range int64(4) {
		write((i+2)*idleTime, fmt.Sprint("later", i))
	}
	if kept("first") != 0 || kept("later3") == 0 || d.m.idle.tails.Used() > minFrameBytes/8 {
		t.Errorf("all tails have %d bytes, the oldest %d frames", d.m.idle.tails.Used(), kept("first"))
	}
	d.m.Apply(d.at(7*idleTime, single("later3", Caller{}, putOp("k", "1"))))
	for i := range 4 {
		d.m.Apply(d.at(7*idleTime, Command{Kind: CommandEnd, Room: fmt.Sprint("later", i)}))
	}
	d.m.Apply(d.at(7*idleTime + endedTime))
	if q := &d.m.idle; q.recent.Used() != 0 || q.tails.Used() != 0 || q.tails.Len() != 0 {
		t.Errorf("after their end, rings count %d and %d bytes", q.recent.Used(), q.tails.Used())
	}
}

func TestRegression_OneCallerDoesNotEmptyTheRingsOfOthers(t *testing.T) {
	d := newDriven(t)
	lowerFrameBytes(t)
	d.m.Apply(d.at(1, Command{Kind: CommandLimits, Limits: &Totals{Bytes: minFrameBytes}}))
	write := func(now int64, who, room string) {
		cmd := single(room, Caller{Address: who}, putOp("k", `"`+strings.Repeat("x", 6_000)+`"`))
		cmd.Open = &Open{Limits: standardLimits, Idle: 3_600_000}
		d.m.Apply(d.at(now, cmd))
	}
	write(1, "ada", "quiet")
	for i := range int64(1500) {
		if write(100*i, "mallory", fmt.Sprint("room-", i%100)); i%150 == 0 {
			write(100*i, "bob", "slow")
		}
	}
	for _, room := range []string{"quiet", "slow"} {
		if floor, began := d.m.Ring(room).Floor(), d.m.View().Session(room).StartedRev; floor >= began {
			t.Errorf("the room %s has lost its events up to revision %d", room, floor)
		}
	}
	if used := d.m.idle.recent.Used(); used > minFrameBytes || used < minFrameBytes/2 {
		t.Errorf("the rings hold %d bytes", used)
	}
}

// When all rings were full, the one that got a frame kept only its last second, while others kept minutes. So a client
// that was away for a few seconds got a reset.
func TestRegression_FullRingsLoseTheirOldestFramesFirst(t *testing.T) {
	for _, openers := range []int{1, 100} { // one large holder, and none
		d := newDriven(t)
		lowerFrameBytes(t)
		d.m.Apply(d.at(1, Command{Kind: CommandLimits, Limits: &Totals{Bytes: minFrameBytes}}))
		const rooms, every, away = 100, 50, 15_000
		for i := range 2000 {
			now, room := int64(every*i), fmt.Sprint("room-", i%rooms)
			by := Caller{Address: fmt.Sprint("opener-", i%openers)}
			cmd := single(room, by, putOp("k", `"`+strings.Repeat("x", 3_000)+`"`))
			cmd.Open = &Open{Limits: standardLimits, Idle: 3_600_000}
			d.m.Apply(d.at(now, cmd))
			if oldest := d.m.Ring(room).oldestAt(); i > 1000 && oldest > now-away {
				t.Fatalf("%d openers: at %d ms, %s has only the frames since %d ms", openers, now, room, oldest)
			}
		}
		if used := d.m.idle.recent.Used(); used > minFrameBytes || used < minFrameBytes*3/4 {
			t.Errorf("%d openers: the rings hold %d bytes", openers, used)
		}
	}
}
