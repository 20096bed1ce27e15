package client

import "testing"

func TestFloors_of_a_busy_room_are_sent_when_they_rise(t *testing.T) {
	r := &Room{pending: map[uint64]*request{}}
	write := func(want string) {
		t.Helper()
		r.lastID++
		req := &request{id: r.lastID, frame: []byte(`{"do":"put"}`)}
		r.pending[req.id] = req
		r.addFloors(req)
		if string(req.frame) != want {
			t.Errorf("request %d is %s, want %s", req.id, req.frame, want)
		}
	}
	for range manyPending {
		write(`{"do":"put","floor":1}`)
	}
	write(`{"do":"put"}`)
	r.pending[1].isQueued = true
	write(`{"do":"put","floor":2,"wait_floor":1}`)
	write(`{"do":"put"}`)
	delete(r.pending, 1)
	write(`{"do":"put","floor":2}`)
}
