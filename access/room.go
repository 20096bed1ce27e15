package access

import (
	"strconv"
	"strings"
)

const (
	maxReserve = 50  // percent
	maxGrace   = 600 // seconds
)

// Profile returns the name of the limits that new sessions get, "" if the policy leaves the choice to others.
func (p *Policy) Profile() string {
	if p == nil {
		return ""
	}
	return p.profile
}

// Grace returns the grace period of new sessions in ms, 0 if the policy leaves the choice to others.
func (p *Policy) Grace() int64 {
	if p == nil {
		return 0
	}
	return p.grace
}

// Reserve returns the percentage of a session's keys, stores, bytes and peers that a role may not take. It is 0 for the
// built-in roles and for those with "all".
func (p *Policy) Reserve(role string) int {
	if p == nil || p.reserve == 0 || role == Server || role == Operator {
		return 0
	}
	if r := p.roles[role]; r != nil && r.all {
		return 0
	}
	return p.reserve
}

// ReservedPercent returns the field reserve, 0 if there is none.
func (p *Policy) ReservedPercent() int { return p.reserve }

// AppRule returns the first line that needs the feature "app_rules", "" if there is none. Older releases refuse it.
func (p *Policy) AppRule() (line string) {
	if p == nil {
		return ""
	}
	return p.appRule
}

func parseProfile(n node) (string, error) {
	name, _ := n.token.(string)
	if !IsRole(name) { // profiles have the same names as roles
		return "", errorAt("profile", "want the name of a profile, such as large")
	}
	return name, nil
}

func parseReserve(n node) (int, error) {
	percent, ok := n.countOf("%", maxReserve)
	if !ok {
		return 0, errorAt("reserve", "want a percentage from 1%% to %d%%, such as 10%%", maxReserve)
	}
	return percent, nil
}

func parseGrace(n node) (int64, error) {
	ms, ok := n.duration(maxGrace)
	if !ok {
		return 0, errorAt("grace", "want whole seconds or minutes from 1s to 10m")
	}
	return ms, nil
}

// duration reads a string such as 30s, 10m or 2h.
func (n node) duration(maxSeconds int) (ms int64, ok bool) {
	for i, seconds := range [...]int{1, 60, 3600} {
		if count, ok := n.countOf("smh"[i:i+1], maxSeconds/seconds); ok {
			return int64(count*seconds) * 1000, true
		}
	}
	return 0, false
}

// countOf reads a string that is a whole number from 1 to most, followed by a unit.
func (n node) countOf(unit string, most int) (count int, ok bool) {
	text, ok := strings.CutSuffix(n.scalar(), unit)
	count, err := strconv.Atoi(text)
	return count, ok && err == nil && count >= 1 && count <= most
}
