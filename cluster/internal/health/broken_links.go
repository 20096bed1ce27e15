package health

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Followers need each other only when the leader fails, so a firewall between them shows nowhere else. Each node
// reports the dials that fail (Dials), and the leader decides which links are broken (Tracker.judgeLinks).
//
// A false alarm would keep a node from stopping. So a link counts as broken only after brokenAfter failures in a row,
// during which the leader has heard both ends. One success clears it, and a link that nobody reports counts as working.
// The node that dials remembers the verdict (Dials.Confirm), so that it outlasts the leader's term.

const brokenAfter = 3

// FailedDials describes a node's latest brokenAfter attempts to dial a member, all of which have failed. It is zero if
// there were fewer.
type FailedDials struct {
	Began time.Duration // how long ago the first of them began
	Ended time.Duration // how long ago the last of them ended

	Broken bool // a leader has judged so, and no dial has succeeded since
}

// Dials holds the outcomes of a node's dials. The zero value is ready for concurrent use.
type Dials struct {
	mu       sync.Mutex
	failures map[string][]attempt // the latest, by member; a success deletes the entry
	broken   map[string]bool      // the members in failures to which a leader has found the link broken
}

type attempt struct{ began, ended time.Time }

// Doubt puts a link in doubt until a dial succeeds.
func (d *Dials) Doubt(to string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.failures == nil {
		d.failures, d.broken = map[string][]attempt{}, map[string]bool{}
	}
	if d.failures[to] == nil {
		d.failures[to] = []attempt{}
	}
}

// Begin records the start of a dial, which puts its link in doubt.
func (d *Dials) Begin(now time.Time, to string) (end func(now time.Time, ok bool)) {
	d.Doubt(to)
	return func(ended time.Time, ok bool) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if ok {
			delete(d.failures, to)
			delete(d.broken, to)
			return
		}
		failures := append(d.failures[to], attempt{now, ended})
		d.failures[to] = failures[max(0, len(failures)-brokenAfter):]
	}
}

// Confirm records the leader's verdict that the links to some members are broken, unless a dial has succeeded since.
func (d *Dials) Confirm(broken []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, to := range broken {
		if len(d.failures[to]) > 0 {
			d.broken[to] = true
		}
	}
}

// Report returns the links to voters that are in doubt, and forgets those to other nodes.
func (d *Dials) Report(now time.Time, isVoter func(id string) bool) map[string]FailedDials {
	d.mu.Lock()
	defer d.mu.Unlock()
	maps.DeleteFunc(d.failures, func(to string, _ []attempt) bool { return !isVoter(to) })
	maps.DeleteFunc(d.broken, func(to string, _ bool) bool { return !isVoter(to) })
	if len(d.failures) == 0 {
		return nil
	}
	report := map[string]FailedDials{}
	for to, failures := range d.failures {
		var f FailedDials
		if len(failures) == brokenAfter {
			f = FailedDials{Began: now.Sub(failures[0].began), Ended: now.Sub(failures[brokenAfter-1].ended)}
		}
		f.Broken = d.broken[to]
		report[to] = f
	}
	return report
}

// link is the way from the member that dials to another.
type link struct{ from, to string }

// judgeLinks updates the broken links, and sets CannotDial. t.mu is held.
func (t *Tracker) judgeLinks(all Verdicts) {
	maps.DeleteFunc(t.broken, func(l link, _ bool) bool {
		_, inDoubt := t.records[l.from].report.Dials[l.to]
		return !inDoubt
	})
	for i, v := range all {
		if !v.Voter || !v.Responds() || len(v.Report.Dials) == 0 {
			continue
		}
		for _, other := range all.Voters().where(Verdict.Responds) {
			l, failed := link{v.ID, other.ID}, v.Report.Dials[other.ID]
			began, ended := v.Heard.Add(-failed.Began), v.Heard.Add(-failed.Ended)
			witnessed := failed.Began > 0 && t.heardDuring(l.from, began, ended) && t.heardDuring(l.to, began, ended)
			if witnessed || failed.Broken {
				t.broken[l] = true
			}
			if t.broken[l] {
				all[i].CannotDial = append(all[i].CannotDial, l.to)
			}
		}
	}
}

// heardDuring reports whether a member's reports have arrived without a gap from one time to another.
func (t *Tracker) heardDuring(id string, began, ended time.Time) bool {
	m := t.records[id]
	return !m.steadySince.After(began) && !m.at.Before(ended)
}

// connectsWith reports whether no link between two members is broken.
func (v Verdict) connectsWith(other Verdict) bool {
	return !slices.Contains(v.CannotDial, other.ID) && !slices.Contains(other.CannotDial, v.ID)
}

// canServe reports whether one of some voters connects with enough of them to lead a majority of all.
func (all Verdicts) canServe(running Verdicts) bool {
	return slices.ContainsFunc(running, func(v Verdict) bool { return all.isMajority(len(running.where(v.connectsWith))) })
}

// survives reports whether the running voters can serve after any n of them have failed. The first spared do not fail.
func (all Verdicts) survives(running Verdicts, spared, n int) bool {
	if n == 0 {
		return all.canServe(running)
	}
	for i := spared; i < len(running); i++ {
		if !all.survives(running.Without(running[i].ID), i, n-1) {
			return false
		}
	}
	return true
}
