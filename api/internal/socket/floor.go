package socket

import "conclave/fsm"

// floors are what a request acknowledges: see fsm.Command.Floor. Zero acknowledges nothing.
type floors struct{ floor, waitFloor uint64 }

// takeFloors reads the floors of a request. Any request may have them, but only those of writes reach the log.
func (r *request) takeFloors() {
	if !r.O.Has("floor") && !r.O.Has("wait_floor") {
		return // so that the list of a verb's fields in an error leaves them out
	}
	if n := r.O.Counter("floor", 1); n != nil {
		r.floor = *n
	}
	if n := r.O.Counter("wait_floor", 1); n != nil {
		r.waitFloor = *n
	}
	switch {
	case r.floor > r.ID:
		r.O.Refuse("floor", "must not be greater than %d, the id of its request", r.ID)
	case r.waitFloor > r.floor:
		r.O.Refuse("wait_floor", "needs a floor that is at least as high")
	}
}

// withFloors adds a request's floors to its command, and the client's announcement.
func (k *Socket) withFloors(c *fsm.Command, f floors) *fsm.Command {
	if k.announcedFloors {
		f.floor = max(f.floor, 1)
	}
	if f.floor != 0 {
		c.Floor, c.WaitFloor = f.floor, f.waitFloor
	}
	return c
}
