package fsm

import (
	"fmt"
	"math"
	"reflect"
	"runtime"
	"sync"
	"testing"

	"conclave/internal/tier"
)

// watchAll reads and encodes all frames of a ring, as package api does.
func watchAll(r *Ring) []*Frame {
	frames, _, _ := r.After(r.Floor(), math.MaxUint64, math.MaxInt)
	for _, f := range frames {
		f.Encoded(func(*Frame) []byte { return make([]byte, 320) })
	}
	return frames
}

// smallPuts writes one key of a room n times, which makes it a hot key.
func (d *driven) smallPuts(now int64, room string, n int) {
	const user = "3f2b8c1e-7a54-4d09-b6e3-92c1f0a8d7e5"
	cmds := []Command{openRoom(room)}
	for i := range n {
		cmds = append(cmds, single(room, Caller{User: user, Address: user}, putOp("cursor", fmt.Sprintf(`"%012d"`, i))))
	}
	d.m.Apply(d.at(now, cmds...))
}

func TestRing_ASmallPutTakesAtMost400BytesOnceItIsOld_NoRace(t *testing.T) {
	tier.NoRace(t)
	const rooms, puts = 20, 300
	d := newDriven(t)
	before, now := heapBytes(), int64(1)
	for i := range rooms {
		d.smallPuts(now, fmt.Sprint("r", i), puts)
	}
	measure := func(when string, least, most int) {
		t.Helper()
		for range BatchWindow { // replaces the stored results
			d.m.Apply(d.at(now, Command{}))
		}
		d.published = nil
		takes, counts := (int(heapBytes())-int(before))/(rooms*puts), d.m.idle.recent.Used()/(rooms*puts)
		t.Logf("%s, a put takes %d bytes and counts %d", when, takes, counts)
		if min(takes, counts) < least || max(takes, counts) > most || takes > counts*12/10 {
			t.Errorf("want about the same, between %d and %d", least, most)
		}
	}
	for _, reader := range []string{"its watchers", "a resume"} {
		for i := range rooms {
			watchAll(d.m.Ring(fmt.Sprint("r", i)))
		}
		measure("just after "+reader, 800, 1500)
		now += compactTime
		measure("later", 200, 400)
	}
	runtime.KeepAlive(d)
}

func TestRing_CompactFramesHaveTheSameEventsAndAreShared(t *testing.T) {
	d := newDriven(t)
	d.smallPuts(1, "r", 20)
	d.m.Apply(d.at(1,
		Command{Kind: CommandTxn, Room: "r", Txn: &Txn{Then: []Operation{putOp("a", "1"), putOp("b", "2")}}}))
	ring := d.m.Ring("r")
	published, full := watchAll(ring), ring.memory()
	d.m.Apply(d.at(1 + compactTime))
	var crowd [4][]*Frame
	var readers sync.WaitGroup
	for i := range crowd {
		readers.Go(func() { crowd[i] = watchAll(ring) })
	}
	d.m.Apply(d.at(2 + compactTime))
	readers.Wait()
	for i := 1; i < len(published); i++ { // the first frame starts the session
		f := crowd[0][i]
		if f == published[i] || f != crowd[3][i] || !reflect.DeepEqual(f.Events, published[i].Events) {
			t.Errorf("frame %d was not replaced by an equal one that all readers share", i)
		}
	}
	if used := d.m.idle.recent.Used(); used != full {
		t.Errorf("the ring counts %d bytes, want %d", used, full)
	}
}

func TestG12_ReadersCannotExpandTheRingsBeyondTheirLimit(t *testing.T) {
	defer func(before int) { minFrameBytes = before }(minFrameBytes)
	minFrameBytes = 1 << 20
	d := newDriven(t)
	d.m.Apply(d.at(1, Command{Kind: CommandLimits, Limits: &Totals{Bytes: minFrameBytes}}))
	for i := range 40 {
		d.smallPuts(int64(i)*compactTime, fmt.Sprint("r", i%4), 50)
	}
	if d.m.Ring("r0").oldestAt() > 1 {
		t.Fatal("compact frames were evicted although they fit")
	}
	sum := 0
	for i := range 4 {
		watchAll(d.m.Ring(fmt.Sprint("r", i)))
	}
	for i := range 4 {
		sum += d.m.Ring(fmt.Sprint("r", i)).memory()
	}
	if sum > minFrameBytes || sum != d.m.idle.recent.Used() {
		t.Errorf("the rings take %d bytes, and count %d", sum, d.m.idle.recent.Used())
	}
}
