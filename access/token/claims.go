package token

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/golang-jwt/jwt/v5"

	"conclave/access"
)

// The bounds of our own tokens. Strings are in bytes.
const (
	maxLifetime = 24 * time.Hour
	maxText     = 256 // a user, a room, a value
	maxRooms    = 16
	maxVars     = 8
	// leeway is how far the clocks of the signer and of this node may differ.
	leeway = time.Minute
)

// claims are the members of a token. They are looked up by their exact names: encoding/json would take "Role" for
// "role", so that a signer who passes on members from outside could be tricked.
type claims struct {
	jwt.RegisteredClaims
	members map[string]json.RawMessage
}

func (c *claims) UnmarshalJSON(text []byte) error {
	if err := json.Unmarshal(text, &c.members); err != nil {
		return err
	}
	return c.get([]target{
		{"iss", &c.Issuer},
		{"sub", &c.Subject},
		{"aud", &c.Audience},
		{"exp", &c.ExpiresAt},
		{"nbf", &c.NotBefore},
		{"iat", &c.IssuedAt},
	})
}

// target is where the value of a member goes.
type target struct {
	name string
	to   any
}

// get decodes those members that the token has.
func (c *claims) get(wanted []target) error {
	for _, m := range wanted {
		if text, ok := c.members[m.name]; ok && json.Unmarshal(text, m.to) != nil {
			return refuse(Malformed, "the token's %q has a wrong type", m.name)
		}
	}
	return nil
}

// text returns a member that is a string, and "" for any other.
func (c *claims) text(name string) (value string) {
	if c.get([]target{{name, &value}}) != nil {
		return ""
	}
	return value
}

// identity reads our own format.
func (c *claims) identity(k *key, now time.Time) (*Identity, error) {
	id := &Identity{}
	var rooms oneOrMore
	maps.DeleteFunc(c.members, func(name string, _ json.RawMessage) bool { return k.ignores(name) })
	err := c.get([]target{
		{"room", &rooms},
		{"role", &id.Who.Role},
		{"vars", &id.Who.Vars},
		{"peer", &id.Who.Peer},
		{"name", &id.Name},
		{"ref", &id.Ref},
		{"profile", &id.Profile},
	})
	if err != nil {
		return nil, err
	}
	id.Who.User, id.rooms = c.Subject, rooms
	switch {
	case !isName(c.Subject):
		return nil, refuse(Malformed,
			`the token's "sub" (the user) must have 1 to 256 bytes, without control characters`)
	case c.ExpiresAt.Sub(now) > maxLifetime+leeway:
		return nil, refuse(Malformed, `the token's "exp" is more than 24 hours ahead; it counts seconds, not milliseconds`)
	case len(rooms) > maxRooms:
		return nil, refuse(Malformed, `the token's "room" has %d rooms, more than %d`, len(rooms), maxRooms)
	case !areRooms(rooms):
		return nil, refuse(Malformed, `the token's "room" must be a room, a prefix with "*", or a list of them`)
	case id.Who.Role != "" && !access.IsRole(id.Who.Role):
		return nil, refuse(Malformed, `the token's "role" must have 1 to 64 letters, digits and ._~-`)
	case max(len(id.Who.Peer), len(id.Name), len(id.Ref), len(id.Profile)) > maxText:
		return nil, refuse(Malformed, `the token's "peer", "name", "ref" and "profile" must have at most %d bytes`,
			maxText)
	}
	// A backend's token that names no room gets those of its key, and so does that of a login service, which knows
	// none. Any other may only have misspelt the claim.
	if _, ok := c.members["room"]; !ok {
		switch {
		case id.Who.Role == access.Operator:
			id.rooms = k.bounds()
		case id.Who.Role == access.Server, k.JWKS != "":
			id.rooms = k.Rooms
		}
	}
	if id.Who.Role == "" {
		id.Who.Role = k.defaultRole()
	}
	if !k.allows(id.Who.Role) {
		hint := ""
		if k.JWKS != "" {
			hint = `; if this is the login service's own role, add claims: {role: ""} to its entry`
		}
		return nil, refuse(Role, "the key %s must not sign tokens with the role %q%s", k.name(), id.Who.Role, hint)
	}
	id.Lists = id.Who.Role == access.Server || id.Who.Role == access.Operator
	return id, checkVars(id.Who.Vars)
}

// oneOrMore is a string or a list of strings.
type oneOrMore []string

func (s *oneOrMore) UnmarshalJSON(text []byte) error {
	if len(text) > 0 && text[0] == '[' {
		return json.Unmarshal(text, (*[]string)(s))
	}
	*s = make([]string, 1)
	return json.Unmarshal(text, &(*s)[0])
}

func checkVars(vars map[string]string) error {
	if len(vars) > maxVars {
		return refuse(Malformed, "the token has %d variables, more than %d", len(vars), maxVars)
	}
	for name, value := range vars {
		switch {
		case !access.IsVariable(name) || name == "user" || name == "peer":
			return refuse(Malformed, "the token's variable %q cannot have this name", name)
		case value != "" && !isName(value):
			return refuse(Malformed, "the token's variable %q must have at most 256 bytes, without control characters",
				name)
		}
	}
	return nil
}

// isName reports whether a text could be a user or a room.
func isName(text string) bool {
	return text != "" && len(text) <= maxText && utf8.ValidString(text) &&
		strings.IndexFunc(text, unicode.IsControl) < 0
}

func areRooms(patterns []string) bool {
	return !slices.ContainsFunc(patterns, func(pattern string) bool {
		return !isName(pattern) || strings.Contains(strings.TrimSuffix(pattern, "*"), "*")
	})
}
