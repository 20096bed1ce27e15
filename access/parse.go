package access

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Error is what is wrong with a line of a policy.
type Error struct {
	Line    string // such as "roles.guest.write[1]"
	Problem string // such as "no such action"
}

func (e *Error) Error() string { return e.Line + ": " + e.Problem }

func errorAt(line, format string, args ...any) error {
	if line == "" {
		line = "policy"
	}
	return &Error{line, fmt.Sprintf(format, args...)}
}

const (
	maxRoles      = 64
	maxLines      = 64 // of a role
	maxConditions = 8  // of a line

	defaultStore = "default"
)

// Parse reads a policy in JSON. An error about a part of it is an *Error, which names the line. The same text gives the
// same policy, or the same refusal, on every replica.
func Parse(text []byte) (*Policy, error) {
	document, err := readDocument(text)
	if err != nil {
		return nil, err
	}
	if document.token != json.Delim('{') {
		return nil, errors.New(`policy: want an object with "roles"`)
	}
	p := &Policy{}
	versioned := false
	for _, m := range document.members {
		switch m.name {
		case "version":
			if versioned = true; m.value.token != json.Number("1") {
				return nil, errorAt("version", "want 1: this release knows no other version")
			}
		case "roles":
			err = p.parseRoles(m.value)
		case "limits":
			err = p.Limits.parse(m.value)
		case "keep":
			p.keptMessages = cmp.Or(p.keptMessages, "keep")
			p.keep, err = parseKeep(m.value)
		case "profile":
			p.appRule = cmp.Or(p.appRule, m.name)
			p.profile, err = parseProfile(m.value)
		case "grace":
			p.grace, err = parseGrace(m.value)
		case "reserve":
			p.appRule = cmp.Or(p.appRule, m.name)
			p.reserve, err = parseReserve(m.value)
		default:
			err = errorAt(m.name, "no such member; there are version, roles, limits, keep, profile, grace and reserve")
		}
		if err != nil {
			return nil, err
		}
	}
	if p.roles == nil {
		return nil, errorAt("roles", "missing: nobody could do anything")
	}
	if err := p.checkGates(); err != nil {
		return nil, err
	}
	if !versioned {
		document.members = append(document.members, member{"version", node{token: json.Number("1")}})
	}
	if p.text = document.append(nil); len(p.text) > maxDocument {
		return nil, fmt.Errorf("policy: %d bytes as it is stored, more than %d", len(p.text), maxDocument)
	}
	return p, nil
}

func (p *Policy) parseRoles(n node) error {
	if n.token != json.Delim('{') {
		return errorAt("roles", "want an object with a member for each role")
	}
	if len(n.members) > maxRoles {
		return errorAt("roles", "%d roles, more than %d", len(n.members), maxRoles)
	}
	p.roles = make(map[string]*role, len(n.members))
	for _, m := range n.members {
		switch at := join("roles", m.name); {
		case m.name == Server || m.name == Operator:
			return errorAt(at, "this role is built in")
		case !IsRole(m.name):
			return errorAt(at, "want a name of 1 to 64 letters, digits and ._~-")
		}
		p.roles[m.name] = &role{}
	}
	for _, m := range n.members { // now that all names are known
		if err := p.parseRole(join("roles", m.name), m.value, p.roles[m.name]); err != nil {
			return err
		}
	}
	return nil
}

func (p *Policy) parseRole(at string, n node, r *role) error {
	if n.token != json.Delim('{') {
		return errorAt(at, "want an object with a member for each action, such as {\"join\": true}")
	}
	lines := 0
	for _, m := range n.members {
		at := join(at, m.name)
		if m.name == FieldMember {
			if err := p.parseMember(at, m.value, r); err != nil {
				return err
			}
			continue
		}
		allowed := Actions(m.name)
		if allowed == nil {
			return errorAt(at, "no such action")
		}
		if allowed[0] == Claim {
			p.claimOrValue = cmp.Or(p.claimOrValue, at)
		}
		if allowed[0] == DeleteMessage {
			p.keptMessages = cmp.Or(p.keptMessages, at)
		}
		rules, err := p.parseRules(at, m.name, allowed[0], m.value)
		if m.name == Join.String() {
			rules, err = p.parseJoin(at, m.value, r)
		}
		if err == nil && allowed[0] == Tally {
			p.tallyLine, err = cmp.Or(p.tallyLine, at), exactPrefixes(rules)
		}
		if err != nil {
			return err
		}
		p.hasSteps = p.hasSteps || slices.ContainsFunc(rules, func(r rule) bool { return r.step != nil })
		r.all = r.all || m.name == "all"
		if lines += len(rules); lines > maxLines {
			return errorAt(at, "the role has more than %d lines", maxLines)
		}
		for _, do := range allowed {
			r.rules[do] = append(r.rules[do], rules...)
		}
		// Deleting a counter would change it by any amount.
		r.rules[Delete] = slices.DeleteFunc(r.rules[Delete], func(r rule) bool { return r.step != nil })
	}
	if r.all && r.joinsExisting {
		return errorAt(join(at, "join"), "existing has no effect beside all, which includes join: true; list the actions")
	}
	return nil
}

// parseRules reads what follows an action: true, a pattern, an object, or a list of patterns and objects.
func (p *Policy) parseRules(at, member string, do Action, n node) ([]rule, error) {
	if n.token == true {
		return []rule{{line: at, everywhere: true}}, nil
	}
	if member == "all" {
		return nil, errorAt(at, "want true; for single keys, list the actions")
	}
	if do.subject() == aboutRoom {
		return nil, errorAt(at, "want true; leave the line out to deny it")
	}
	if n.token != json.Delim('[') {
		r, err := p.parseRule(at, do, n)
		return []rule{r}, err
	}
	if len(n.items) == 0 {
		return nil, errorAt(at, "the list is empty; leave the line out to deny it")
	}
	rules := make([]rule, len(n.items))
	for i, item := range n.items {
		var err error
		if rules[i], err = p.parseRule(fmt.Sprintf("%s[%d]", at, i), do, item); err != nil {
			return nil, err
		}
	}
	return rules, nil
}

func (p *Policy) parseRule(at string, do Action, n node) (rule, error) {
	r := rule{line: at, store: pattern{parts: []part{{text: defaultStore}}}, name: everything}
	var err error
	if text, ok := n.token.(string); ok {
		if do.subject() != aboutRole {
			r.name, err = patternAt(at, text)
			return r, err
		}
		if p.roles[text] == nil { // also for server and operator, which nobody can give
			return r, errorAt(at, "no such role: %s", quote(text))
		}
		r.store, r.name = everything, pattern{parts: []part{{text: text}}}
		return r, nil
	}
	switch {
	case do.subject() == aboutRole:
		return r, errorAt(at, "want true or the names of roles")
	case n.token != json.Delim('{'):
		return r, errorAt(at, "want true, a pattern, an object, or a list of patterns and objects")
	case len(n.members) == 0:
		return r, errorAt(at, "the object is empty; write true to allow it everywhere")
	}
	for _, m := range n.members {
		at := join(at, m.name)
		text, isText := m.value.token.(string)
		switch {
		case m.name == "while" && (do == Read || do == Receive):
			return r, errorAt(at, "%s takes no conditions", do)
		case m.name == "while":
			r.while, err = parseConditions(at, m.value)
		case m.name == "min_changes":
			r.minChanges, err = parseMinimum(at, m.name, do, m.value)
		case slices.Contains(appMembers, m.name), m.name == "value" && do == Send:
			p.appRule = cmp.Or(p.appRule, at)
			err = p.parseAppMember(at, do, m, &r)
		case m.name == MemberMaxTotal:
			r.maxTotal, err = parseCount(at, m.name, do, m.value, maxMaxTotal)
		case m.name == MemberMaxTTL:
			r.maxTTL, err = parseMaxTTL(at, do, m.value)
		case m.name == MemberStep:
			r.step, err = parseStep(at, do, m.value)
		case m.name == "value" && do != Create && do != Change && do != Claim:
			return r, errorAt(at, "%s takes no value; create, change, write, claim and send do", do)
		case m.name == "value":
			p.claimOrValue = cmp.Or(p.claimOrValue, at)
			r.value, err = parseValue(at, m.value)
		case m.name != "store" && m.name != "key" && m.name != "topic":
			return r, errorAt(at, "no such member; there are store, key, topic, value, while, min_changes, max_total, "+
				"max_ttl, step, %s",
				strings.Join(appMembers, ", "))
		case (m.name == "topic") != (do.subject() == aboutTopic):
			return r, errorAt(at, "%s has no %s", do, m.name)
		case !isText:
			return r, errorAt(at, "want a pattern")
		case m.name == "store":
			r.store, err = storeAt(at, text)
		default:
			r.name, err = patternAt(at, text)
		}
		if err != nil {
			return r, err
		}
	}
	if r.value.isNested() {
		p.nestedValue = cmp.Or(p.nestedValue, join(at, MemberValue))
	}
	if r.isQuota(do) {
		p.quotaRule = cmp.Or(p.quotaRule, at)
	}
	return r, cmp.Or(r.checkPrefix(), r.checkTotal(), r.checkTopic(), r.checkGate())
}

// appMembers are the members of a line that came with the feature "app_rules". So did the value of a message.
var appMembers = []string{MemberExists, MemberMaxKeys, MemberEvery, MemberOwn, "by", "min_users"}

func (p *Policy) parseAppMember(at string, do Action, m member, r *rule) (err error) {
	switch m.name {
	case MemberExists:
		p.hasExists = true
		r.exists, err = parseExists(at, do, m.value)
	case MemberMaxKeys:
		p.hasMaxKeys = true
		r.maxKeys, err = parseCount(at, m.name, do, m.value, maxMaxKeys)
	case MemberValue:
		p.checksMessages = true
		r.value, err = parseValue(at, m.value)
	case MemberEvery:
		p.checksMessages = true
		r.every, err = parseEvery(at, do, m.value)
	case MemberOwn:
		r.own, err = parseOwn(at, do, m.value)
	case "by":
		r.byItem, err = parseBy(at, do, m.value)
	case "min_users":
		r.minUsers, err = parseMinimum(at, m.name, do, m.value)
	}
	return err
}

func patternAt(at, text string) (pattern, error) {
	p, problem := parsePattern(text)
	if problem != "" {
		return p, errorAt(at, "%s", problem)
	}
	return p, nil
}

// storeAt reads the pattern of a store. A name that no store can have is refused, because the line would do nothing.
func storeAt(at, text string) (pattern, error) {
	p, err := patternAt(at, text)
	for _, part := range p.parts {
		if err == nil && part.variable == "" && !IsRole(part.text) { // stores have the same names as roles
			return p, errorAt(at, "no store can be named like %s: want letters, digits and ._~-", quote(text))
		}
	}
	return p, err
}

func parseConditions(at string, n node) ([]condition, error) {
	if n.token != json.Delim('{') || len(n.members) == 0 {
		return nil, errorAt(at, "want an object of keys and their values")
	}
	if len(n.members) > maxConditions {
		return nil, errorAt(at, "%d conditions, more than %d", len(n.members), maxConditions)
	}
	conditions := make([]condition, len(n.members))
	for i, m := range n.members {
		at, c := join(at, m.name), &conditions[i]
		var err error
		if c.key, err = patternAt(at, m.name); err != nil {
			return nil, err
		}
		if c.key.prefix {
			return nil, errorAt(at, `want one key, without "*"`)
		}
		if c.variable, err = parseScalar(at, m.value); err != nil {
			return nil, err
		}
		c.value = m.value.append(nil)
	}
	return conditions, nil
}

func (l *Limits) parse(n node) error {
	if n.token != json.Delim('{') {
		return errorAt("limits", "want an object with rooms, bytes, peers and total_writes_per_s")
	}
	for _, m := range n.members {
		at := join("limits", m.name)
		to := map[string]*int64{
			"rooms": &l.Rooms, "bytes": &l.Bytes, "peers": &l.Peers, "total_writes_per_s": &l.TotalWritesPerS,
		}[m.name]
		if to == nil {
			return errorAt(at, "no such limit; there are rooms, bytes, peers and total_writes_per_s")
		}
		text, unit := m.value.scalar(), int64(1)
		if m.name == "bytes" {
			text, unit = cutUnit(text)
		}
		number, err := strconv.ParseInt(text, 10, 64)
		if err != nil || number < 1 || number > (1<<53-1)/unit {
			want := "a whole number from 1 to 2^53-1"
			if m.name == "bytes" {
				want += ", or a size such as 64MiB"
			}
			return errorAt(at, "want %s", want)
		}
		*to = number * unit
	}
	return nil
}

// cutUnit separates the unit of a size, such as MiB, from its number.
func cutUnit(text string) (number string, unit int64) {
	for i, suffix := range []string{"KiB", "MiB", "GiB", "TiB"} {
		if number, ok := strings.CutSuffix(text, suffix); ok {
			return number, 1 << (10 * (i + 1))
		}
	}
	return text, 1
}
