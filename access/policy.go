package access

import (
	"slices"
	"strings"
)

// The roles that every policy has. A policy cannot define them, and nobody can give them to somebody: they come from a
// token only.
const (
	// Server is a backend of the app. It may do everything in the rooms of its token.
	Server = "server"
	// Operator runs the cluster. It may do everything that Server may.
	Operator = "operator"
)

// Who is a caller, as a policy sees it. The zero value has no rights.
type Who struct {
	User string // "" without a token
	Peer string // "" if the caller is not a peer
	Role string
	// Vars has the caller's variables: $group in a policy is Vars["group"].
	Vars map[string]string
	// Opens lets the caller open and end rooms, whatever the policy says. LiveKit's tokens have this right.
	Opens bool
}

// value returns the value of a variable, "" if the caller has none.
func (w *Who) value(name string) string {
	switch name {
	case "user":
		return w.User
	case "peer":
		return w.Peer
	}
	return w.Vars[name]
}

// State answers what other entries are, for the conditions of a policy. It is the state before the request.
type State interface {
	// Is reports whether an entry has this JSON value. An absent entry has the value null.
	Is(store, key string, value []byte) bool
}

// Whatever is the State to ask with when the entries are not known: a condition on them could hold. A request that is
// refused then can be refused for good. An approval means nothing yet.
var Whatever State = whatever{}

type whatever struct{}

func (whatever) Is(string, string, []byte) bool { return true }
func (whatever) Exists(string, string) bool     { return true }

// Policy says what each role may do. The nil *Policy is the one of a room for which nobody has set any: see Default.
type Policy struct {
	Limits Limits

	roles map[string]*role
	text  []byte // see JSON

	memberKeys []MemberKey // see MemberKeys

	keep    []Keep
	profile string
	reserve int   // percent
	grace   int64 // ms

	// These spare a room the checks for members that its policy does not have.
	hasExists, hasMaxKeys, hasSteps, checksMessages bool

	claimOrValue string // see ClaimOrValue
	keptMessages string // see KeptMessages
	tallyLine    string // see TallyLine
	appRule      string // see AppRule
	quotaRule    string // see QuotaRule
	nestedValue  string // see NestedValue
	privateRule  string // see PrivateRule
}

// Limits are bounds of all rooms under a policy together; 0: no bound.
type Limits struct {
	Rooms int64
	Bytes int64 // of keys and values
	Peers int64
	// TotalWritesPerS is for the whole cluster. The nodes enforce it before the log, and the state machine does not.
	TotalWritesPerS int64
}

// role has the rules of each action. Any one of them is enough.
type role struct {
	rules [actions][]rule
	all   bool // it has the line "all"

	memberKey     *MemberKey // nil: its users need none
	joinsExisting bool       // see JoinsOnlyExisting
}

// rule allows an action for the names that fit it, while its conditions hold.
type rule struct {
	line        string // where it stands: "roles.guest.write[1]"
	store, name pattern
	everywhere  bool // for all stores and names, without conditions
	while       []condition
	value       *valueRule // nil: any value. It does not count for Delete
	minChanges  int        // of Tally; 0: every change may be shown
	minUsers    int        // of Tally; likewise
	byItem      bool       // of Tally
	exists      *pattern   // a prefix, or nil. Like maxKeys, it does not count for Delete
	maxKeys     int        // of Create and Claim; 0: no limit
	maxTotal    int        // likewise
	maxTTL      int64      // of Claim, in ms; 0: no limit
	step        *valueRule // of Create and Change; nil: any difference
	every       int64      // of Send, in ms; 0: no wait
	own         bool       // of DeleteMessage
}

// condition is that an entry of the same store has a value.
type condition struct {
	key      pattern // without "*"
	value    []byte  // JSON
	variable string  // the value is that of this variable, and not the field value
}

// May reports whether a caller may do something. name is the key, topic or role that the action is about, and "" for
// other actions. store counts for keys only. state may be nil: then no condition holds. May does not look at
// what a value must be: see MayStore.
func (p *Policy) May(who Who, do Action, store, name string, state State) bool {
	_, ok := p.Why(who, do, store, name, state)
	return ok
}

// Why is May, and also names the line of the policy that allows the action, such as "roles.guest.write[1]". For rights
// that do not come from the policy it is the name of the role, or "token".
func (p *Policy) Why(who Who, do Action, store, name string, state State) (line string, ok bool) {
	switch {
	case do == 0 || int(do) >= actions:
		return "", false
	case do == SetRole && (name == Server || name == Operator):
		return "", false
	case who.Role == Server || who.Role == Operator:
		return who.Role, true
	case who.Opens && (do == Open || do == End):
		return "token", true
	}
	if p == nil {
		p = defaultPolicy
	}
	if do == Tally {
		if line, ok := p.whyReadAll(who, store, name); ok {
			return line, true
		}
	}
	r := p.roles[who.Role]
	if r == nil {
		return "", false
	}
	if do.subject() == aboutTopic {
		store = defaultStore // of conditions
	}
	for i := range r.rules[do] {
		if rule := &r.rules[do][i]; rule.allows(&who, store, name, state) {
			return rule.line, true
		}
	}
	return "", false
}

// MayStore is May for Create, Change and Claim, with the value that the entry would have, as compact JSON. For nil it
// reports whether the caller may store every value.
func (p *Policy) MayStore(who Who, do Action, store, key string, data []byte, state State) bool {
	return p.Everywhere(who, do) || p.LineToStore(who, do, store, key, data, state) != ""
}

// LineToStore returns the line by which MayStore allows a value, "" if there is none. Built-in roles have no lines.
func (p *Policy) LineToStore(who Who, do Action, store, key string, data []byte, state State) string {
	if v := p.JudgeWrite(who, do, store, key, data, state); v.OK() {
		return v.Line
	}
	return ""
}

// ClaimOrValue returns the first line that has "claim" or "value", "" if there is none. Older programs refuse both.
func (p *Policy) ClaimOrValue() (line string) {
	if p == nil {
		return ""
	}
	return p.claimOrValue
}

func (r *rule) allows(who *Who, store, name string, state State) bool {
	// Names differ more often than stores.
	return r.everywhere || r.name.fits(who, name) && r.store.fits(who, store) &&
		(who.User != "" || r.every == 0 && !r.own) && r.holds(who, store, state)
}

// ask looks at the conditions of the rule.
func (r *rule) ask(who *Who, store string, state State) bool {
	for i := range r.while {
		if state == nil || !r.while[i].holds(who, store, state) {
			return false
		}
	}
	return true
}

// holds reports whether the condition is met. It is not if a variable has no value, also if the condition is that
// something is absent: otherwise a caller without a user could do what a muted user cannot.
func (c *condition) holds(who *Who, store string, state State) bool {
	key, ok := c.key.fill(who)
	if !ok {
		return false
	}
	value := c.value
	if c.variable != "" {
		text := who.value(c.variable)
		if text == "" {
			return false
		}
		value = appendQuoted(nil, text)
	}
	return state.Is(store, key, value)
}

// Everywhere reports whether a caller may do something with all keys of all stores, or all topics, always.
func (p *Policy) Everywhere(who Who, do Action) bool {
	if who.Role == Server || who.Role == Operator {
		return do != SetRole
	}
	if int(do) < actions {
		for i, rules := 0, p.rulesFor(who.Role, do); i < len(rules); i++ {
			if rules[i].everywhere {
				return true
			}
		}
	}
	return false
}

// MayAll reports whether a caller may do something with every key of a store that begins with prefix, whether it exists
// or not.
func (p *Policy) MayAll(who Who, do Action, store, prefix string, state State) bool {
	if p.Everywhere(who, do) {
		return true
	}
	for i, rules := 0, p.rulesFor(who.Role, do); i < len(rules); i++ {
		if rules[i].name.prefix && rules[i].allows(&who, store, prefix, state) {
			return true
		}
	}
	return false
}

// Conditions returns how many conditions may have to be looked at to decide whether a role may write one key.
func (p *Policy) Conditions(role string) (most int) {
	for _, do := range [...]Action{Create, Change, Delete, Claim} {
		n := 0
		for _, rule := range p.rulesFor(role, do) {
			if n += len(rule.while); rule.exists != nil {
				n++
			}
			if rule.step != nil || rule.maxTotal > 0 {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

// Has reports whether the policy says anything about a role.
func (p *Policy) Has(role string) bool {
	if p == nil {
		p = defaultPolicy
	}
	return p.roles[role] != nil
}

// SeesAlike reports whether a caller sees the same under p as another does under q: entries, peers and messages. It may
// miss that two policies which are written differently allow the same.
func (p *Policy) SeesAlike(who Who, q *Policy, other Who) bool {
	return p.alike(who, q, other, Peers, Read, Receive)
}

// ClaimsAlike is like SeesAlike, for the keys that two callers may claim.
func (p *Policy) ClaimsAlike(who Who, q *Policy, other Who) bool {
	return p.alike(who, q, other, Claim)
}

func (p *Policy) alike(who Who, q *Policy, other Who, actions ...Action) bool {
	for _, do := range actions {
		all := p.Everywhere(who, do)
		if all != q.Everywhere(other, do) {
			return false
		}
		if !all && !slices.EqualFunc(p.rulesFor(who.Role, do), q.rulesFor(other.Role, do), func(a, b rule) bool {
			return a.store.fitsSame(&who, &b.store, &other) && a.name.fitsSame(&who, &b.name, &other)
		}) {
			return false
		}
	}
	return true
}

func (p *Policy) rulesFor(name string, do Action) []rule {
	if p == nil {
		p = defaultPolicy
	}
	if r := p.roles[name]; r != nil {
		return r.rules[do]
	}
	return nil
}

// JSON returns the policy as it is stored and sent: the document without white space, with members sorted by name.
// Parse returns the same policy for it. The caller must not change it.
func (p *Policy) JSON() []byte {
	if p == nil {
		p = defaultPolicy
	}
	return p.text
}

// Default is the policy of rooms for which nobody has set any. A host may do everything. Guests may do what the
// examples of most vendors' SDKs do. Viewers only watch.
func Default() *Policy { return defaultPolicy }

var defaultPolicy = mustParse(`{"roles": {
	"host": {"all": true},
	"guest": {"join": true, "peers": true, "read": true, "write": true, "lock": true, "send": true, "receive": true},
	"viewer": {"observe": true, "peers": true, "read": true}
}}`)

func mustParse(text string) *Policy {
	p, err := Parse([]byte(text))
	if err != nil {
		panic(strings.TrimSpace(err.Error()))
	}
	return p
}
