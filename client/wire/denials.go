package wire

// Revocations lists the revocations that are in force.
type Revocations struct {
	Revocations []Revocation `json:"revocations"`
}

// Revocation refuses the tokens of a user, or those that a key has signed. With both, it refuses only the
// tokens that the key has signed for the user.
type Revocation struct {
	User   string `json:"user,omitempty"`
	Key    string `json:"key,omitempty"`
	At     string `json:"at,omitempty"`     // tokens that were issued later are accepted
	Until  string `json:"until,omitempty"`  // when it ends
	Leaked bool   `json:"leaked,omitempty"` // all tokens of the key are refused for good, so it has neither time
}

// Revoke asks to refuse the tokens of a user, of a signing key, or with both, of that key's user.
type Revoke struct {
	User   string `json:"user,omitempty"`
	Key    string `json:"key,omitempty"`
	ForMs  int64  `json:"for_ms,omitempty"` // 0 means 24 hours
	Leaked bool   `json:"leaked,omitempty"` // with Key alone, and in place of ForMs: also its later tokens, for good
	Force  bool   `json:"force,omitempty"`  // with Key: although the node's keys file lacks it
}

// Revoked is the response to Revoke.
type Revoked struct {
	Rev uint64 `json:"rev"`
	// Until is the end that applies, which an earlier revocation may have made later. It is empty if Leaked is set.
	Until  string `json:"until,omitempty"`
	Leaked bool   `json:"leaked,omitempty"`
}

// Bans lists the users who are banned from a session.
type Bans struct {
	Barred []Ban `json:"barred"`
}

// Ban keeps a user out of a session.
type Ban struct {
	User  string `json:"user"`
	Until string `json:"until,omitempty"` // only in a persistent room; other bans end with the session
}
