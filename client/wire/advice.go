package wire

import (
	"fmt"
	"slices"
	"strings"
)

// longGoneMs is how long a voter must be silent before the advice mentions its removal.
const longGoneMs = 3000

// lacksDNS reports whether the name servers give no answer for the member's name, or give none to the member.
func (m Member) lacksDNS() bool { return strings.Contains(m.ReachError, "cannot look up ") }

// lacksRecord reports whether the name servers deny the member's name, as some also do for a stopped container.
func (m Member) lacksRecord() bool { return strings.Contains(m.ReachError, "no such host") }

// Explain says in sentences what is wrong with the cluster and what to do, in paragraphs of lines. A line that begins
// with two spaces is an item of a list. It is empty if all is well.
func (c *Cluster) Explain() (paragraphs [][]string) {
	if c.Leader == nil {
		paragraphs = [][]string{c.explainNoLeader()}
	} else {
		paragraphs = c.explainWithLeader()
	}
	if len(c.Warnings) > 0 {
		paragraphs = append(paragraphs, c.Warnings)
	}
	return paragraphs
}

func (c *Cluster) explainWithLeader() (paragraphs [][]string) {
	var missing []string
	for _, m := range c.Members {
		if what := m.advice(); what != "" {
			missing = append(missing, m.ID+": "+what)
		}
		gone := m.LastContactMs >= longGoneMs && m.Reach != "reachable"
		if m.lacksDNS() {
			missing = append(missing, "  Repair DNS first: the node may still be running.")
		} else if gone && m.Voter && m.Newcomer == "" {
			missing = append(missing, "  It still counts towards the quorum. If it is gone for good: "+
				"conclave cluster remove "+m.ID)
		}
	}
	if missing != nil {
		paragraphs = append(paragraphs, missing)
	}
	var troubled []string
	for _, w := range c.Webhooks {
		troubled = append(troubled, "Webhook "+w.Name+": "+w.Problem)
	}
	if troubled != nil {
		paragraphs = append(paragraphs, troubled)
	}
	if c.Upgrade != nil {
		paragraphs = append(paragraphs, c.Upgrade.explain())
	}
	return paragraphs
}

// advice tells what is wrong with a member and what to do; "" if nothing is.
func (m Member) advice() string {
	if m.Newcomer != "" && !m.Healthy {
		return fmt.Sprintf("a new machine at %s waits for its place. If the old one is lost, you need not wait: "+
			"conclave cluster join --replace %s", m.Newcomer, m.ID)
	}
	switch m.Reach {
	case "refused":
		return "nothing listens at " + m.PeerAddr + ". Its process does not run: start it, and read its log"
	case "timeout":
		return "no response from " + m.PeerAddr +
			". Does its process hang? Is the machine up? Does a firewall drop packets?"
	case "another node answers":
		return m.ReachError + ". Look for two nodes with one address, a lost data directory, or that of another cluster"
	}
	if m.ReachError == "" && m.Differs != "" {
		return "it differs from the others in --" + strings.ReplaceAll(m.Differs, ",", " and --") +
			". Give all nodes the same"
	}
	if m.ReachError == "" && m.Healthy && m.SlowMs > 0 {
		return fmt.Sprintf("it gets too little processor time: its timers are %d ms late. "+
			"Look at the limit of its container, and at what else runs on its machine", m.SlowMs)
	}
	return m.ReachError
}

// explainNoLeader tells how many voters are missing, and what to do about each.
func (c *Cluster) explainNoLeader() []string {
	voters, answer := 0, 0
	var missing, lost []string
	for _, m := range c.Members {
		if !m.Voter {
			continue
		}
		voters++
		if m.Reach == "reachable" {
			answer++
			continue
		}
		missing, lost = append(missing, "  "+m.ID+": "+m.advice()), append(lost, m.ID)
	}
	if voters == 0 {
		return []string{c.ID + " is in no cluster yet. conclave health --server ADDRESS says what it waits for."}
	}
	if !slices.ContainsFunc(c.Members, func(m Member) bool { return m.ID == c.ID }) {
		return []string{c.ID + " is not a member of the cluster, so it does not learn who leads. Ask another node. " +
			"If it was removed, stop it, or add it again: conclave cluster join " + c.ID + " PEER_ADDRESS"}
	}
	verb := "respond"
	if answer == 1 {
		verb = "responds"
	}
	lines := []string{fmt.Sprintf("No leader: %d of %d voters are needed, %d %s.", voters/2+1, voters, answer, verb)}
	lines = append(lines, missing...)
	if answer > voters/2 {
		return append(lines,
			"Enough voters respond, so one of them should lead within seconds. If none does, read their logs.")
	}
	if slices.ContainsFunc(c.Members, Member.lacksDNS) {
		return append(lines, "Repair DNS first: voters whose names cannot be looked up may still be running.")
	}
	if slices.ContainsFunc(c.Members, Member.lacksRecord) {
		lines = append(lines, "Check the DNS records first: voters whose names are not found may still be running.")
	}
	return append(lines, fmt.Sprintf("Nothing is lost while their disks exist. "+
		"If those of %s are destroyed, follow docs/lost-majority.md.", strings.Join(lost, " and ")))
}

// explain tells what an upgrade waits for, or when the way back ends.
func (u *Upgrade) explain() []string {
	if u.BlocksWrites {
		return []string{fmt.Sprintf("The cluster takes no writes until rules %d begin, which wait for %s. Upgrade each "+
			"such member, or run conclave cluster remove NAME.", u.Rules, strings.Join(u.Waiting, ", "))}
	}
	if len(u.Waiting) > 0 {
		return []string{fmt.Sprintf("Rules %d wait for the upgrade of %s. Every node can still go back.",
			u.Rules, strings.Join(u.Waiting, ", "))}
	}
	return []string{
		fmt.Sprintf("All members know rules %d. They begin at %s, or with conclave cluster finish-upgrade.",
			u.Rules, u.Begins),
		"After that, earlier versions cannot read the data. To keep a way back: conclave snapshot save FILE",
	}
}
