package access

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
)

// The words of a policy for private rooms.
const (
	// FieldMember is the field of a role that names its MemberKey. It is also the action of a stranger's refusal.
	FieldMember = "member"
	// JoinExisting is the value of join for a role that cannot start a session by joining.
	JoinExisting = "existing"
)

// MemberKey names the key that lists a user as a member of a room. A role that has one has its rights only while that
// key exists. Two are equal if they name the same key for every user.
type MemberKey struct {
	Store         string
	before, after string // the text around $user
}

// Of returns the key of a user. ok is false if no key can list the user.
func (k *MemberKey) Of(user string) (key string, ok bool) {
	if !isSegment(user) || len(k.before)+len(user)+len(k.after) > maxName {
		return "", false
	}
	return k.before + user + k.after, true
}

// User returns the user whom a key lists. ok is false for all other keys.
func (k *MemberKey) User(store, key string) (user string, ok bool) {
	rest, starts := strings.CutPrefix(key, k.before)
	user, ends := strings.CutSuffix(rest, k.after)
	return user, store == k.Store && starts && ends && isSegment(user)
}

// MemberKey returns the key that the users of a role need, nil if they need none.
func (p *Policy) MemberKey(role string) *MemberKey {
	if len(p.MemberKeys()) == 0 || p.roles[role] == nil {
		return nil
	}
	return p.roles[role].memberKey
}

// MemberKeys returns the different member keys of all roles. The caller must not change them.
func (p *Policy) MemberKeys() []MemberKey {
	if p == nil {
		return nil
	}
	return p.memberKeys
}

// JoinsOnlyExisting reports whether a role may join only a room that has a session.
func (p *Policy) JoinsOnlyExisting(role string) bool {
	return p != nil && p.roles[role] != nil && p.roles[role].joinsExisting
}

// PrivateRule returns the first line that has "member" or "join: existing", "" if there is none. Older releases refuse both.
func (p *Policy) PrivateRule() (line string) {
	if p == nil {
		return ""
	}
	return p.privateRule
}

// parseMember reads the field member of a role: a pattern, or an object with a store and a key.
func (p *Policy) parseMember(at string, n node, r *role) error {
	k, keyAt, key := &MemberKey{Store: defaultStore}, at, n
	if n.token == json.Delim('{') {
		keyAt, key = join(at, "key"), node{}
		for _, m := range n.members {
			switch m.name {
			case "key":
				key = m.value
			case "store":
				k.Store, _ = m.value.token.(string)
			default:
				return errorAt(join(at, m.name), "member takes only store and key")
			}
		}
	}
	if !IsRole(k.Store) { // stores have the same names as roles
		return errorAt(join(at, "store"), "want the name of one store, without variables")
	}
	if err := k.parseKey(keyAt, key); err != nil {
		return err
	}
	r.memberKey, p.privateRule = k, cmp.Or(p.privateRule, at)
	if !slices.Contains(p.memberKeys, *k) {
		p.memberKeys = append(p.memberKeys, *k)
	}
	return nil
}

func (k *MemberKey) parseKey(at string, n node) error {
	wrong := errorAt(at, `want one key with $user as its only variable and without "*", such as member/$user`)
	text, ok := n.token.(string)
	if !ok {
		return wrong
	}
	key, err := patternAt(at, text)
	if err != nil {
		return err
	}
	if key.prefix || strings.Count(text, "$") != 1 || !slices.Contains(key.parts, part{variable: "user"}) {
		return wrong
	}
	k.before, k.after, _ = strings.Cut(text, "$user")
	return nil
}

// parseJoin reads the field join of a role.
func (p *Policy) parseJoin(at string, n node, r *role) ([]rule, error) {
	if n.token == JoinExisting {
		r.joinsExisting, p.privateRule = true, cmp.Or(p.privateRule, at)
	} else if n.token != true {
		return nil, errorAt(at, "want true or existing; leave the line out to deny it")
	}
	return []rule{{line: at, everywhere: true}}, nil
}
