package stack

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"conclave/client"
	"conclave/cluster/sim"
	"conclave/fsm"
)

// checkShow: no fault lets a fan break a rule of the show's policy, and each poll has ended with one notice.
func (r *Record) checkShow(log *sim.Log) (wrong []error) {
	s := &showState{
		entries: map[string]uint64{}, stores: map[string]bool{}, authors: map[fsm.MessageID]string{},
		putters: map[string]bool{},
	}
	for _, f := range log.Frames {
		if f.Room == show {
			s.apply(f.Frame)
			s.checkTallies(f.Rev, r.show.tallies)
		}
	}
	s.checkChat(&r.show)
	if r.show.profile != "standard" || !slices.Equal(r.show.notices, s.notices) {
		s.complain("the profile is %q, and the webhook has\n%q, want\n%q", r.show.profile, r.show.notices, s.notices)
	}
	for _, a := range r.show.sends {
		for _, b := range r.show.sends {
			// The calls enclose the times of their messages, and the cluster's time is never fast.
			if a.user == b.user && a.rev < b.rev && b.ended-a.began < showPace-clockGrain {
				s.complain("%s has sent at rev %d and %d within %v", a.user, a.rev, b.rev, b.ended-a.began)
			}
		}
	}
	return s.wrong
}

// clockGrain is what the cluster's time loses by counting whole ms.
const clockGrain = 2 * time.Millisecond

// showState is the show as the log tells it.
type showState struct {
	entries  map[string]uint64 // the revision of each key in the default store
	stores   map[string]bool   // those of the fans, which are never emptied
	authors  map[fsm.MessageID]string
	messages []keptFor       // in the order of the log
	putters  map[string]bool // the users who have upvoted since the last result of a tally
	notices  []string
	wrong    []error
}

func (s *showState) complain(format string, args ...any) {
	s.wrong = append(s.wrong, fmt.Errorf("rules: "+format, args...))
}

func noticeText(rev uint64, reason string, entries map[string]uint64) string {
	return fmt.Sprint(reason, " at rev ", rev, " with ", entries)
}

func (s *showState) apply(f *fsm.Frame) {
	before, ended := maps.Clone(s.entries), ""
	for _, e := range f.Events {
		switch {
		case e.Type == fsm.EventSession:
			ended = "session"
		case e.Type == fsm.EventMessage:
			s.messages = append(s.messages, keptFor{id: e.ID.String(), since: f.Rev})
			if s.authors[e.ID] = e.By.User; len(e.Data) > len(`"yes"`) {
				s.complain("%s was sent at rev %d", e.Data, f.Rev)
			}
		case e.Type == fsm.EventMessageDeleted:
			if e.Reason == "deleted" && s.authors[e.ID] != e.By.User {
				s.complain("%s has deleted a message of %s at rev %d", e.By.User, s.authors[e.ID], f.Rev)
			}
			s.messages[s.indexOf(e.ID.String())].until = f.Rev
		case e.Type == fsm.EventPeer:
		case e.Store != fsm.DefaultStore:
			if s.stores[e.Store] = true; e.By.Role == guest && e.Entry.Version == 1 && len(s.stores) > showStores {
				s.complain("a fan has made store number %d at rev %d", len(s.stores), f.Rev)
			}
		case e.Type == fsm.EventPut:
			s.entries[e.Key] = f.Rev
			s.checkUpvote(e, before)
		default:
			delete(s.entries, e.Key)
		}
		if e.Key == "poll" {
			ended = cmp.Or(ended, e.Reason, "changed")
		}
	}
	if ended != "" && before["poll"] != 0 {
		s.notices = append(s.notices, noticeText(f.Rev, ended, before))
	}
}

func (s *showState) checkUpvote(e *fsm.Event, before map[string]uint64) {
	prefix := "up/" + e.By.User + "/"
	question, ok := strings.CutPrefix(e.Key, prefix)
	if !ok {
		return
	}
	s.putters[e.By.User] = true
	upvotes := slices.DeleteFunc(slices.Collect(maps.Keys(s.entries)), func(key string) bool {
		return !strings.HasPrefix(key, prefix)
	})
	if before["q/"+question] == 0 || len(upvotes) > showUpvotes {
		s.complain("%s was put at rev %d, which makes %v, after %v", e.Key, e.Rev, upvotes, before)
	}
}

// checkTallies: a result of this revision is exact, and two users have upvoted since the last one.
func (s *showState) checkTallies(rev uint64, results []client.TallyResult) {
	counts, putters := map[string]int{}, len(s.putters)
	for key := range s.entries {
		if parts := strings.Split(key, "/"); parts[0] == "up" {
			counts[parts[2]]++
		}
	}
	for _, result := range results {
		if result.Rev != rev {
			continue
		}
		if clear(s.putters); !maps.Equal(result.Counts, counts) || putters < 2 {
			s.complain("the tally is %+v after upvotes of %d users, want %v", result, putters, counts)
		}
	}
}
