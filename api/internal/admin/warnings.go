package admin

import (
	"fmt"
	"slices"
	"strings"

	"conclave/cluster"
	"conclave/fsm"
)

// warnings returns what puts the service or data at risk although the cluster works.
func (s *Handlers) warnings(st cluster.Status) (all []string) {
	v, reserve := s.node.View(), 0
	for _, p := range v.Policies() {
		reserve = max(reserve, p.Policy.Reserve(""))
	}
	held, most := v.Totals()
	all = append(all, nearlyFull("", held, most, reserve)...)
	all = append(all, nearlyFull("lasting_", v.Lasting(), v.LastingLimits(), reserve)...)
	all = append(all, brokenLinks(st.Members)...)
	for _, m := range st.Members {
		for line := range strings.Lines(m.Warnings) {
			all = append(all, m.ID+": "+strings.TrimSpace(line))
		}
	}
	return all
}

// brokenLinks warns of each voter that cannot connect to another.
func brokenLinks(members []cluster.Member) (lines []string) {
	for _, from := range members {
		for _, to := range members {
			if slices.Contains(strings.Split(from.CannotDial, ","), to.ID) {
				lines = append(lines, fmt.Sprintf("%s cannot connect to %s at %s, which a failover may need. "+
					"Open that port to all nodes, or check %[1]s's DNS and certificate.", from.ID, to.ID, to.PeerAddr))
			}
		}
	}
	return lines
}

// nearlyFull warns of each total that has reached nine tenths of what guests may use. reserve is a percentage, and
// prefix is put before each limit's name.
func nearlyFull(prefix string, held, most fsm.Totals, reserve int) (lines []string) {
	for _, t := range []struct {
		name       string
		held, most int
	}{{"rooms", held.Rooms, most.Rooms}, {"bytes", held.Bytes, most.Bytes}, {"peers", held.Peers, most.Peers}} {
		if open := t.most * (100 - reserve) / 100; t.most > 0 && t.held*10 >= max(1, open)*9 {
			lines = append(lines, fmt.Sprintf("The cluster holds %d of its limit of %d %s, and refuses guests above %d. "+
				"Give the nodes more memory, or see conclave cluster limits.", t.held, t.most, prefix+t.name, open))
		}
	}
	return lines
}

// advice returns what status shows among the warnings, but what wakes nobody up.
func (s *Handlers) advice(st cluster.Status) (all []string) {
	all = smallestNode(s.node.View(), st.Members)
	for _, m := range st.Members {
		for line := range strings.Lines(m.Advice) {
			all = append(all, m.ID+": "+strings.TrimSpace(line))
		}
	}
	return all
}
