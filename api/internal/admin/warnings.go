package admin

import (
	"strings"

	"conclave/cluster"
)

// NoPolicy is the warning of a cluster that checks tokens and has no policy.
const NoPolicy = "Tokens are required, but no policy is set, so every guest can read and overwrite everything in " +
	"their room. Set one with conclave policy set FILE, or start the nodes with --policy FILE."

// LacksPolicy reports whether NoPolicy applies. A node that is behind cannot know, and reports false.
func (s *Handlers) LacksPolicy() bool {
	v, err := s.node.Stale()
	return s.svc.ChecksTokens() && !s.cfg.NeedsPolicy && err == nil && len(v.Policies()) == 0
}

// warnings returns what needs an operator although the cluster works.
func (s *Handlers) warnings(st cluster.Status) (all []string) {
	if s.LacksPolicy() {
		all = append(all, NoPolicy)
	}
	for _, m := range st.Members {
		for line := range strings.Lines(m.Warnings) {
			all = append(all, m.ID+": "+strings.TrimSpace(line))
		}
	}
	return all
}
