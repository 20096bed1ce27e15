package sim

import (
	"strings"
	"time"

	"conclave/cluster"
)

// changingSettings returns settings that change every four timeouts. Nodes dial each other to exchange them, and that
// is how they find broken links. With constant settings, most faults of a storm would fall between two dials.
func changingSettings(timeout time.Duration) func() cluster.Settings {
	return func() cluster.Settings {
		return cluster.Settings{LastBackup: time.Now().Truncate(4 * timeout).UnixMilli()}
	}
}

// checkLinks is the checker for false alarms about links: no leader may report one as broken that the network has never
// blocked. It runs until stop is closed.
func (c *Cluster) checkLinks(stop <-chan struct{}) {
	for ; !stopped(stop); time.Sleep(c.timeout() / 2) {
		for _, l := range c.reportedLinks() {
			if !c.Net.wasBlocked(l) {
				c.t.Errorf("false alarm: %s cannot dial %s, although there was no firewall between them", l.from, l.to)
				return
			}
		}
	}
}

// reportedLinks returns the links that any node's status has as broken.
func (c *Cluster) reportedLinks() (links []link) {
	for _, s := range c.Servers() {
		node := s.Node()
		if node == nil {
			continue
		}
		for _, m := range node.OwnStatus().Members {
			for to := range strings.FieldsFuncSeq(m.CannotDial, func(r rune) bool { return r == ',' }) {
				links = append(links, link{m.ID, to})
			}
		}
	}
	return links
}

// wasBlocked reports whether a link has ever been blocked, in either direction.
func (n *Network) wasBlocked(l link) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.blocked[l] || n.blocked[link{l.to, l.from}]
}
