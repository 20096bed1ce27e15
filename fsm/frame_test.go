package fsm

import (
	"reflect"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"

	"conclave/internal/tier"
)

// A put has the same event whether it is alone in its frame or the first of several, and all readers get the same one.
func TestFrame_OfAPut(t *testing.T) {
	tier.RaceSample(t)
	d := newDriven(t)
	d.m.Apply(d.commands(openRoom("r")))
	opened := d.m.View().Rev()
	ada := Caller{Kind: CallerServer, User: "ada"}
	both := single("r", ada, putOp("b", "2"))
	both.Txn = &Txn{Then: []Operation{putOp("b", "2"), putOp("c", "3")}}
	d.m.Apply(d.commands(single("r", ada, putOp("a", "1")), both))

	var readers sync.WaitGroup
	var read [8][]*Event
	for i := range read {
		readers.Go(func() {
			frames, _, _ := d.m.Ring("r").After(opened, opened+2, ringBytes)
			for _, f := range frames {
				read[i] = append(read[i], f.Events...)
			}
		})
	}
	readers.Wait()
	for _, events := range read {
		if len(events) != 3 {
			t.Fatalf("%d events", len(events))
		}
		for i, key := range []string{"a", "b", "c"} {
			want := &Event{
				Type: EventPut, Rev: opened + 1 + uint64(min(i, 1)), At: 1, By: By{Kind: CallerServer, User: "ada"},
				Store: DefaultStore, Key: key, Entry: d.m.View().Session("r").Entry(DefaultStore, key),
			}
			if !reflect.DeepEqual(events[i], want) || events[i] != read[0][i] {
				t.Errorf("got %p %+[1]v, want %p %+v", events[i], read[0][i], want)
			}
		}
	}
}

// A ring treats a frame alike before and after its event is made.
func TestFrame_CountsAsMuchUnread(t *testing.T) {
	tier.RaceSample(t)
	put := stored{entry: pack(DefaultStore, &Entry{Key: "key", Value: []byte("12345"), Rev: 7, At: 123_456})}
	unread, plain := newRing("s", 0), newRing("s", 0)
	unread.append(&Frame{Rev: 7, only: [1]stored{put}}, 0, 0, false)
	plain.append(&Frame{Rev: 7, Events: []*Event{new(put.event())}}, 0, 0, false)
	figures := func(r *Ring) [3]int { return [3]int{r.Backlog(0), r.memory(), r.Writes(123_456)} }
	if got, want := figures(unread), figures(plain); got != want {
		t.Errorf("bytes, memory and writes are %v, want %v", got, want)
	}
}

func TestFrame_AnUnreadPutHasNoEvent(t *testing.T) {
	tier.RaceSample(t)
	const puts = 4000
	d := newDriven(t)
	d.m.Apply(d.commands(openRoom("r")))
	before := heapBytes()
	for range puts {
		d.m.Apply(d.commands(single("r", Caller{Kind: CallerServer}, putOp("a", "1"))))
		d.published = nil
	}
	if each, event := (heapBytes()-before)/puts, reflect.TypeFor[Event]().Size(); each > uint64(event) {
		t.Errorf("a put keeps %d bytes, and an event alone has %d", each, event)
	}
	runtime.KeepAlive(d)
}

func TestFrame_UnreadPutsKeepTheirPlacesAmongOtherEvents(t *testing.T) {
	d := newDriven(t)
	d.m.Apply(d.commands(openRoom("r")))
	opened := d.m.View().Rev()
	cmd := single("r", Caller{Kind: CallerServer}, putOp("a", "1"))
	remove := Operation{Kind: OpDelete, Store: DefaultStore, Key: "a"}
	cmd.Txn = &Txn{Then: []Operation{putOp("a", "1"), remove, putOp("b", "2"), putOp("a", "3"), remove}}
	d.m.Apply(d.commands(cmd))
	unread, _, _, _ := d.m.Ring("r").between(opened, opened+1, ringBytes)
	f := unread[0]
	if f.Events != nil || len(f.parts().others) != 2 {
		t.Error("the puts have events before anybody has read them")
	}
	f.fill()
	got := ""
	for _, e := range f.Events {
		got += string(e.Type) + " " + e.Key + ", "
	}
	if want := "put a, delete a, put b, put a, delete a, "; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got, want := f.Size(), (&Frame{Events: f.Events}).Size(); got != want {
		t.Errorf("it counts %d bytes, want %d", got, want)
	}
}

// A ring is as large as its session, but no longer when that has ended: then nothing counts its memory.
func TestMachine_RingShrinksAtTheEnd(t *testing.T) {
	tier.RaceSample(t)
	d := newDriven(t)
	open := openRoom("r")
	open.Open.Limits.SessionBytes = 4 * ringBytes
	d.m.Apply(d.commands(open))
	value := strconv.Quote(strings.Repeat("x", 50_000))
	for i := range 3 * ringBytes / len(value) {
		d.m.Apply(d.commands(single("r", Caller{Kind: CallerServer}, putOp(strconv.Itoa(i), value))))
	}
	ring := d.m.Ring("r")
	live := ring.Backlog(0)
	d.m.Apply(d.commands(Command{Kind: CommandEnd, Room: "r"}))
	if ended := ring.Backlog(0); live < 2*ringBytes || ended > ringBytes {
		t.Errorf("the ring has %d bytes, and %d after the end", live, ended)
	}
}
