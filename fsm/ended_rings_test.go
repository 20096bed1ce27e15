package fsm

import (
	"fmt"
	"strings"
	"testing"
)

func TestMachine_KeepsOnlyTheFramesOfAnEndedSessionAndOnlyForAMinute(t *testing.T) {
	d := newDriven(t)
	d.m.Apply(d.at(1000, openRoom("r"), Command{Kind: CommandEnd, Room: "r"}))
	end := d.m.View().Rev()
	d.m.Apply(d.at(1000 + endedTime - 1))
	sessions, lost := d.m.EndedAfter(0)
	if len(sessions) != 1 || sessions[0].Ended != end || lost != 0 {
		t.Fatalf("got %+v, and %d as lost", sessions, lost)
	}
	ring := sessions[0].Ring
	if frames, _, _ := ring.After(sessions[0].Started-1, end, 1<<20); len(frames) != 2 || ring.Last() != nil {
		t.Errorf("the ring has the frames %v, and the state %v", revs(frames), ring.Last())
	}
	if later, _ := d.m.EndedAfter(end); later != nil {
		t.Errorf("got %+v after the end", later)
	}
	d.m.Apply(d.at(1000 + endedTime))
	if sessions, lost = d.m.EndedAfter(0); sessions != nil || lost != end || d.m.idle.recent.Used() != 0 {
		t.Errorf("got %+v, %d as lost, and %d bytes", sessions, lost, d.m.idle.recent.Used())
	}
}

func TestG12_EndedSessionsStayWithinTheMemoryForEvents(t *testing.T) {
	defer func(before int) { minFrameBytes = before }(minFrameBytes)
	minFrameBytes = 1 << 20
	d := newDriven(t)
	d.m.state.most.Bytes = minFrameBytes
	const rooms = 200
	put := Operation{Kind: OpPut, Store: DefaultStore, Key: "k", Value: []byte(`"` + strings.Repeat("x", 20_000) + `"`)}
	for i := range rooms {
		room := fmt.Sprint(i)
		d.m.Apply(d.at(int64(1000+200*i), openRoom(room), single(room, Caller{User: "u"}, put),
			Command{Kind: CommandEnd, Room: room}))
	}
	sessions, lost := d.m.EndedAfter(0)
	if len(sessions) < 10 || len(sessions) > rooms/4 || lost == 0 || d.m.idle.recent.Used() > minFrameBytes {
		t.Errorf("got %d sessions, %d as lost, and %d bytes", len(sessions), lost, d.m.idle.recent.Used())
	}
}
