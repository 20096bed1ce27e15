package stack

import (
	"context"
	"fmt"
	"time"

	"conclave/client"
	"conclave/fsm"
	"conclave/internal/memnet"
)

// foyer is a temporary room that nobody ends, so only the departures of its guests can.
const foyer = "foyer"

// dropIn visits the foyer again and again.
func (d *device) dropIn() {
	for d.rest(upTo(d.rand, 600*time.Millisecond)) {
		d.visitFoyer()
	}
}

// visitFoyer takes what a peer can hold, and leaves in one of the ways that a client has. Any call may fail: nothing
// may remain all the same.
func (d *device) visitFoyer() {
	ctx, cancel := context.WithTimeout(d.ctx, 3*time.Second)
	defer cancel()
	c, err := client.Dial(ctx, d.config())
	if err != nil {
		return
	}
	defer c.Close()
	room, err := c.Join(ctx, foyer, client.JoinOptions{})
	if err != nil {
		return
	}
	_, _ = room.Mirror(ctx, everything...)
	_, _ = room.Put(ctx, "open/"+d.user, true, oneOf[client.WriteOption](d.rand, client.Bound(), client.TTL(time.Hour)))
	_, _ = room.Lock(ctx, lockedKey)
	switch d.rand.IntN(6) {
	case 0:
		_ = room.Leave(ctx)
	case 1: // the request or its response is lost
		after := upTo(d.rand, 100*time.Millisecond)
		d.cut(false, func(c *memnet.Conn) {
			c.Delay(40 * time.Millisecond)
			d.watching.Go(func() { time.Sleep(after); c.Reset() })
		})
		_ = room.Leave(ctx)
	case 2:
		impatient, stop := context.WithTimeout(ctx, upTo(d.rand, 10*time.Millisecond))
		defer stop()
		_ = room.Leave(impatient)
	case 3:
		_ = room.Close()
	case 4: // the process is killed
		d.cut(false, (*memnet.Conn).Reset)
	default: // only the Client is closed
	}
}

// peekIntoLobby joins and leaves. A session that only the backend has used would last for its long idle timeout.
func (h *host) peekIntoLobby() {
	c, err := client.Dial(h.ctx, h.config())
	if err == nil {
		defer c.Close()
		_, err = c.Join(h.ctx, lobby, client.JoinOptions{})
	}
	h.failed(lobby, "join", err)
}

// checkRemains is the checker "remains". All clients have gone, and no node restarts. When the deadlines have passed,
// only persistent rooms are left, without peers or locks. When those are ended too, only the remembered
// responses are left. Every tenth storm waits until these have expired, after which no timer or charge is left.
func (h *host) checkRemains() {
	h.awaitNone(inhabitants)
	ctx, cancel := context.WithTimeout(context.Background(), callLimit)
	defer cancel()
	h.Node(0).View().Rooms("", "", func(s *fsm.Session) bool {
		if err := h.backend.EndRoom(ctx, s.Room); err != nil {
			h.t.Errorf("remains: end the %s: %v", s.Room, err)
		}
		return true
	})
	if err := h.operator.DeleteWebhook(ctx, showWebhook); err != nil { // nothing delivers what its outbox is charged for
		h.t.Errorf("remains: delete the webhook: %v", err)
	}
	h.awaitNone(func(v *fsm.View) []string { return charges(v, true) })
	if h.seed%10 == 1 { // the wait costs five times as much as the storm
		time.Sleep(remembers + time.Minute) // they are freed within a minute
		h.awaitNone(func(v *fsm.View) []string { return charges(v, false) })
	}
}

// awaitNone complains of what find still finds on any node after settleLimit.
func (w *world) awaitNone(find func(*fsm.View) []string) {
	var found []string
	for began := time.Now(); time.Since(began) < settleLimit; time.Sleep(200 * time.Millisecond) {
		w.Settle()
		found = nil
		for _, s := range w.Servers() {
			found = append(found, find(s.Node().View())...)
		}
		if found == nil {
			return
		}
	}
	w.t.Errorf("remains: %q", found)
}

func inhabitants(v *fsm.View) (found []string) {
	v.Rooms("", "", func(s *fsm.Session) bool {
		if n := s.Counts(); !s.Lasting || n.Peers > 0 || n.Locks > 0 {
			found = append(found, fmt.Sprintf("the %s with %d peers and %d locks", s.Room, n.Peers, n.Locks))
		}
		return true
	})
	return found
}

// charges lists the timers and charges. While responses are remembered, it leaves out their timers and the bytes.
func charges(v *fsm.View, remembered bool) (found []string) {
	v.Deadlines(func(d fsm.Deadline) {
		if !remembered || d.Timer.Kind != fsm.ControlTidy && d.Timer.Kind != fsm.ControlTidySequences {
			found = append(found, fmt.Sprintf("the timer %+v", d.Timer))
		}
	})
	held, _ := v.Totals()
	if remembered {
		held.Bytes = 0
	}
	if held != (fsm.Totals{}) || v.Lasting() != (fsm.Totals{}) {
		found = append(found, fmt.Sprintf("the charges %+v, and %+v for persistent rooms", held, v.Lasting()))
	}
	return found
}
