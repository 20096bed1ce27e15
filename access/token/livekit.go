package token

import (
	"encoding/json"
	"strings"
	"unicode/utf8"

	"conclave/access"
)

// videoGrant is what we read of the grants in LiveKit's access tokens
// (https://docs.livekit.io/home/get-started/authentication/). Other grants give no rights here.
type videoGrant struct {
	RoomJoin, RoomAdmin, RoomCreate, RoomList bool
	Room                                      string
	CanPublish, CanPublishData                *bool
	Hidden                                    bool
	CanUpdateOwnMetadata                      bool
}

// UnmarshalJSON looks up the members by their exact names, as those of claims.
func (v *videoGrant) UnmarshalJSON(text []byte) error {
	var grant claims
	if err := json.Unmarshal(text, &grant.members); err != nil {
		return err
	}
	return grant.get([]target{
		{"roomJoin", &v.RoomJoin},
		{"roomAdmin", &v.RoomAdmin},
		{"roomCreate", &v.RoomCreate},
		{"roomList", &v.RoomList},
		{"room", &v.Room},
		{"canPublish", &v.CanPublish},
		{"canPublishData", &v.CanPublishData},
		{"hidden", &v.Hidden},
		{"canUpdateOwnMetadata", &v.CanUpdateOwnMetadata},
	})
}

// attributePrefix begins the attributes of a participant that are for us: "conclave.role", and "conclave.x" for the
// variable $x.
const attributePrefix = "conclave."

// livekit reads one of LiveKit's access tokens. Tokens without a video grant, such as those of webhooks, are valid, and
// give no right at all.
func (c *claims) livekit(k *key) (*Identity, error) {
	var video videoGrant
	var name string
	var attributes map[string]string
	if err := c.get([]target{{"video", &video}, {"name", &name}, {"attributes", &attributes}}); err != nil {
		return nil, err
	}
	id := &Identity{Name: cut(name, maxText), renewable: true}
	id.Who.User = c.Subject
	// Here a name with "*" would be a pattern, and with "*" alone a token for all rooms.
	if isName(video.Room) && !strings.Contains(video.Room, "*") {
		id.rooms = []string{video.Room}
	}
	if video.RoomJoin && len(id.rooms) > 0 {
		if !isName(c.Subject) {
			return nil, refuse(Malformed,
				`the token's "sub" (the identity) must have 1 to 256 bytes, without control characters`)
		}
		id.Ref, id.Hidden, id.Who.Role = c.Subject, video.Hidden, video.role()
		// Otherwise participants could choose their own role: LiveKit signs it for them.
		if !video.CanUpdateOwnMetadata {
			if err := id.setAttributes(attributes); err != nil {
				return nil, err
			}
		}
	} else if video.RoomAdmin && len(id.rooms) > 0 {
		id.Who.Role = access.Server
	}
	if !k.allows(id.Who.Role) {
		return nil, refuse(Role, "the key %s must not sign tokens with the role %q", k.name(), id.Who.Role)
	}
	// Backends have tokens that open, end or list rooms, without naming one.
	if k.allows(access.Server) {
		id.Who.Opens, id.Lists = video.RoomCreate, video.RoomList || id.Who.Role == access.Server
		if video.Room == "" && (id.Who.Opens || id.Lists) {
			id.rooms = []string{"*"}
		}
	}
	return id, nil
}

// role is the role of a participant whose attributes name none.
func (v *videoGrant) role() string {
	data := v.CanPublish == nil || *v.CanPublish
	if v.CanPublishData != nil {
		data = *v.CanPublishData
	}
	switch {
	case v.Hidden:
		return "viewer"
	case v.RoomAdmin:
		return "host"
	case !data:
		return "viewer"
	}
	return "guest"
}

// setAttributes takes role and variables from a participant's attributes. They never make a server or an operator: a
// participant with roomAdmin can change the attributes of all others.
func (id *Identity) setAttributes(attributes map[string]string) error {
	vars := map[string]string{}
	for name, value := range attributes {
		switch name, ours := strings.CutPrefix(name, attributePrefix); {
		case !ours:
		case name != "role":
			vars[name] = value
		case !access.IsRole(value):
			return refuse(Malformed, `the attribute "conclave.role" must have 1 to 64 letters, digits and ._~-`)
		case value == access.Server || value == access.Operator:
			return refuse(Role, `the attribute "conclave.role" cannot be %q`, value)
		default:
			id.Who.Role = value
		}
	}
	if len(vars) > 0 {
		id.Who.Vars = vars
	}
	return checkVars(vars)
}

// cut shortens a text to a number of bytes, without breaking a character.
func cut(text string, max int) string {
	if len(text) <= max {
		return text
	}
	for max > 0 && !utf8.RuneStart(text[max]) {
		max--
	}
	return text[:max]
}
