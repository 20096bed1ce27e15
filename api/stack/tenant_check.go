package stack

import (
	"fmt"
	"maps"
	"strings"
	"time"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/fsm"
	"conclave/internal/memnet"
)

var resetConn = (*memnet.Conn).Reset

// TenantCounts says what the readers of a TenantTrial have received.
type TenantCounts struct {
	Frames, Resets int
	InferredEnds   int // of sessions whose last events a reader has missed
}

// awaitCopies waits until each reader's copy equals the state of the tenant's rooms.
func (w *world) awaitCopies(readers []*tenantReader, after string) {
	deadline := time.Now().Add(settleLimit)
	for _, r := range readers {
		for {
			time.Sleep(100 * time.Millisecond)
			difference := "node 0 serves no reads"
			if v, err := w.Node(0).Read(w.ctx); err == nil {
				difference = r.differsFrom(v)
			}
			if difference == "" {
				break
			}
			if time.Now().After(deadline) {
				w.t.Errorf("settles: after %s, the copy of %s differs: %s", after, r.user, difference)
				break
			}
		}
	}
}

func (r *tenantReader) differsFrom(v *fsm.View) (difference string) {
	r.copying.Lock()
	defer r.copying.Unlock()
	rooms := 0
	v.Rooms(tenantPrefix, "", func(s *fsm.Session) bool {
		rooms++
		want := state{}
		s.Entries("default", "", "", func(e *fsm.Entry) bool {
			want[item{kind: entry, name: e.Key}] = entryText(e.Rev, e.Value)
			return true
		})
		if got := r.rooms[s.Room]; got == nil || got.session != s.ID || !maps.Equal(got.state, want) {
			difference = fmt.Sprintf("%s is %v, want %v in the session %s", s.Room, got, want, s.ID)
		}
		return difference == ""
	})
	if difference == "" && rooms != len(r.rooms) {
		return fmt.Sprintf("it has %d rooms, want %d", len(r.rooms), rooms)
	}
	return difference
}

// check (G7) compares the updates with the log. Each frame must be whole, and the next one of its session after what
// the reader had. So none is missing, repeated or out of order.
func (r *tenantReader) check(log *sim.Log, seen *TenantCounts) (wrong []error) {
	type reached struct {
		session string
		rev     uint64
		ended   bool
	}
	has := map[string]reached{}
	complain := func(u client.RoomUpdate, format string, args ...any) {
		wrong = append(wrong, fmt.Errorf("watch: %s got rev %d of %s, session %s, after %+v: %s", r.user, u.Rev, u.Room,
			u.Session, has[u.Room], fmt.Sprintf(format, args...)))
	}
	for _, u := range r.updates {
		before, known := has[u.Room]
		switch {
		case u.Synced, u.Missed:
			continue
		case !strings.HasPrefix(u.Room, tenantPrefix):
			complain(u, "that is another tenant's room")
		case known && before.session != u.Session || !known && u.Ended:
			complain(u, "that is not the session which it has")
		case u.Snapshot != nil && known && (u.Reset == "" || u.Rev < before.rev):
			complain(u, "that snapshot is no reset, or an older one")
		}
		if u.Ended {
			if !before.ended {
				seen.InferredEnds++
			}
			delete(has, u.Room)
			continue
		}
		if u.Reset != "" {
			seen.Resets++
		}
		if u.Snapshot == nil {
			seen.Frames++
			if next := nextFrame(log, u.Session, before.rev); next == nil || next.Rev != u.Rev {
				complain(u, "the next frame in the log is %+v", next)
			} else if len(next.Events) != len(u.Events) {
				complain(u, "it has %d of %d events", len(u.Events), len(next.Events))
			}
		}
		has[u.Room] = reached{u.Session, u.Rev, len(u.Events) > 0 && u.Events[len(u.Events)-1].State == client.SessionEnded}
	}
	return wrong
}

// nextFrame returns the first frame of a session after a revision, or nil.
func nextFrame(log *sim.Log, session string, after uint64) *sim.Logged {
	for i := range log.Frames {
		if f := &log.Frames[i]; f.Session == session && f.Rev > after {
			return f
		}
	}
	return nil
}
