package client

import "strconv"

// floorBytes is enough for the id and both floors of a request.
const floorBytes = 96

// manyPending is the number of pending requests above which a write leaves out floors that have not risen.
const manyPending = 16

// floors tell the servers which responses they may drop (docs/contributing/writing-a-client.md, W14). They only rise.
type floors struct {
	floor     uint64 // below it, every write has had a response, or waits for a lock
	waitFloor uint64 // below it, the waits have ended too
}

// addFloors adds the floors to a pending write that is about to be sent for the first time. The caller holds mu.
func (r *Room) addFloors(req *request) {
	if req.read || req.once || len(req.frame) > maxRequest-floorBytes {
		return
	}
	f, sent := &r.floors, r.floors
	for f.floor < req.id && (!r.mayRepeat(f.floor) || r.pending[f.floor].isQueued) {
		f.floor++
	}
	for f.waitFloor < f.floor && !r.mayRepeat(f.waitFloor) {
		f.waitFloor++
	}
	if *f == sent && len(r.pending) > manyPending {
		return
	}
	frame := append(make([]byte, 0, len(req.frame)+floorBytes/2), req.frame[:len(req.frame)-1]...)
	frame = strconv.AppendUint(append(frame, `,"floor":`...), f.floor, 10)
	if f.waitFloor < f.floor {
		frame = strconv.AppendUint(append(frame, `,"wait_floor":`...), f.waitFloor, 10)
	}
	req.frame = append(frame, '}')
}

// mayRepeat reports whether a write with this id lacks its outcome. The caller holds mu.
func (r *Room) mayRepeat(id uint64) bool {
	req := r.pending[id]
	return req != nil && !req.read && !req.once
}
