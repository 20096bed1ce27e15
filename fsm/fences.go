package fsm

import (
	"cmp"

	"conclave/access"
	"conclave/lock"
)

// MaxFences is how many locks a command may depend on.
const MaxFences = 16

// Fence names a grant on which a command depends. It is only a condition: anybody may name their own grant, or one
// that they may read, and it gives no right to write the locked key.
type Fence struct {
	Room  string `cbor:"1,keyasint,omitempty"` // "" for the room of the command
	Store string `cbor:"2,keyasint"`
	Key   string `cbor:"3,keyasint"`
	Fence uint64 `cbor:"4,keyasint"`
}

// checkFences refuses a command unless all of its grants are still held.
func (c *change) checkFences(fences []Fence) *Refusal {
	for i := range fences {
		f := &fences[i]
		c.touched += scanCost
		l := c.sessionOf(f.Room).Lock(f.Store, f.Key)
		h, reads := l.HolderWith(f.Fence), c.mayRead(f.Store, f.Key)
		if h != nil && (reads || c.isCaller(h.Owner)) || skipFenceCheck {
			continue
		}
		// Without the right to read, the response must be the same whether or not somebody else holds the lock.
		if !reads && !c.rights.May(access.Lock, f.Store, f.Key, access.Whatever) {
			return Forbidden(access.Read, f.Store, f.Key)
		}
		no := staleFence(f.Store, f.Key, 0)
		no.Message, no.Details.Room = "the lock is no longer held with this fence", cmp.Or(f.Room, c.room)
		if reads {
			no.Details.Fence = c.currentFence(l)
		}
		return no
	}
	return nil
}

// isCaller reports whether a lock's owner is the calling peer, or a name of the calling user.
func (c *change) isCaller(owner lock.Owner) bool {
	if owner.Peer != "" {
		return c.asker != nil && owner.Peer == c.asker.ID
	}
	return owner.Subject != "" && owner.Subject == c.caller.User
}

// CheckFences refuses a command that bypasses the log, unless all of its grants are held in this view.
func (v *View) CheckFences(cmd *Command) *Refusal {
	c := change{s: v.s}
	c.begin(cmd.Room, cmd.Caller)
	rights, no := v.Rights(cmd.Room, &cmd.Caller)
	if no != nil {
		return no
	}
	c.rights = rights
	return c.checkFences(cmd.Fences)
}

// isUnderWay reports whether a repeated acquire, to which old is the response, still has its place or its grant. Its
// fences were checked when it got them.
func (c *change) isUnderWay(cmd *Command, old *Result) bool {
	if old == nil || cmd.Kind != CommandAcquire || old.Refusal != nil {
		return false
	}
	return old.Waiting == 0 || c.ses.Lock(cmd.Acquire.Store, cmd.Acquire.Key).Waiter(old.Waiter) != nil
}

// FencedRooms returns the other rooms whose locks the command depends on.
func (cmd *Command) FencedRooms() (rooms []string) {
	for i := range cmd.Fences {
		if room := cmd.Fences[i].Room; room != "" {
			rooms = appendNew(rooms, room)
		}
	}
	return rooms
}

// conditions checks the fences of a command. Package api has refused all of this with better messages.
func (f *form) conditions(cmd *Command) {
	if len(cmd.Fences) == 0 {
		return
	}
	f.check("fences", len(cmd.Fences) <= MaxFences && cmd.Client == "" && !cmd.Kind.ofCluster())
	for _, fence := range cmd.Fences {
		f.place(fence.Store, fence.Key)
		f.check("fences", fence.Fence > 0)
		if fence.Room != "" {
			f.name("room", fence.Room, MaxKeyBytes)
			f.check("room", fence.Room != cmd.Room && cmd.Caller.IsBackend())
		}
	}
}
