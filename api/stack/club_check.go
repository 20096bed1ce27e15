package stack

import (
	"fmt"
	"sort"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// ClubCounts says what the users of a ClubTrial have received.
type ClubCounts struct {
	Events, Resets, Removals int
}

// standing is what a revision of the club means for one user.
type standing struct {
	rev      uint64
	member   bool // in the state that the revision leaves
	lastWord bool // she is no member then, but gets its events: she has removed herself, or the session has ended
}

// standings returns what each revision of the club means for a user, by the log alone.
func standings(log *sim.Log, user string) (all []standing) {
	member := false
	for _, f := range log.Frames {
		if f.Room != club {
			continue
		}
		now := standing{rev: f.Rev, member: member}
		for _, e := range f.Events {
			switch {
			case e.Type == fsm.EventSession && e.State == client.SessionEnded:
				now.member, now.lastWord = false, member
			case e.Key == "member/"+user:
				now.member, now.lastWord = e.Type == fsm.EventPut, e.By.User == user
			}
		}
		all, member = append(all, now), now.member
	}
	return all
}

// check (G13) finds the events and snapshots of revisions at which the user was not a member.
func (u *clubUser) check(log *sim.Log, seen *ClubCounts) (wrong []error) {
	all := standings(log, u.user)
	at := func(rev uint64) standing {
		i := sort.Search(len(all), func(i int) bool { return all[i].rev > rev })
		if i == 0 {
			return standing{}
		}
		return all[i-1]
	}
	seen.Removals += u.removals
	for _, f := range u.frames {
		if f.Reset != "" {
			seen.Resets++
		}
		// A peer that is gone may be sent an empty snapshot.
		if s := f.Snapshot; s != nil && f.Rev != nil && len(s.Stores)+len(s.Peers) > 0 && !at(*f.Rev).member {
			wrong = append(wrong, fmt.Errorf("members: %s got a snapshot of rev %d: %+v", u.user, *f.Rev, s))
		}
		for _, e := range f.Events {
			seen.Events++
			if s := at(e.Rev); !s.member && !s.lastWord {
				wrong = append(wrong, fmt.Errorf("members: %s got an event of rev %d: %s %s", u.user, e.Rev, e.Type, e.Key))
			}
		}
	}
	return wrong
}
