package stack

import (
	"slices"
	"strings"
)

// The roles between which the host moves people. Everybody begins as a guest.
const (
	guest  = "guest"
	member = "member"
)

// rights are the patterns of the keys that a role may read, and of the topics that it may receive. The checkers decide
// by this table, and not by the server's code.
type rights struct{ read, receive []string }

// policies are those between which the operator alternates, by role.
var policies = [2]map[string]rights{
	{
		guest:  {[]string{"open/*", "vote/*", "doc/*"}, []string{"~presence", "chat"}},
		member: {[]string{"open/*", "vote/*", "doc/*", "secret/*"}, []string{"~presence", "chat", "staff"}},
	},
	{
		guest:  {[]string{"open/*", "vote/*"}, []string{"~presence", "chat", "staff"}},
		member: {[]string{"open/*", "vote/*", "secret/*"}, []string{"~presence", "chat"}},
	},
}

// policyJSON returns one of the policies as the API takes it. Only members write secrets.
func policyJSON(which int) any {
	roles := map[string]any{}
	for role, r := range policies[which] {
		write := []string{"open/*", "vote/*", "doc/*"}
		if role == member {
			write = append(write, "secret/*")
		}
		roles[role] = map[string]any{
			"join": true, "observe": true, "peers": true, "lock": true, "send": true,
			"write": write, "read": r.read, "receive": r.receive,
		}
	}
	return map[string]any{"roles": roles, "keep": map[string]int{"chat": 4, "staff": 2}}
}

func (r rights) allow(it item) bool {
	switch it.kind {
	case entry, holder:
		return matches(r.read, it.name)
	case message:
		return matches(r.receive, it.name)
	default:
		return true
	}
}

func matches(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		prefix, open := strings.CutSuffix(pattern, "*")
		return name == pattern || open && strings.HasPrefix(name, prefix)
	})
}
