package wire

// Revocations lists the revocations that are in force.
type Revocations struct {
	Revocations []Revocation `json:"revocations"`
}

// Revocation refuses the tokens of a user, or those that a key has signed.
type Revocation struct {
	User   string `json:"user,omitempty"`
	Key    string `json:"key,omitempty"`
	At     string `json:"at,omitempty"`     // tokens that were issued later are accepted
	Until  string `json:"until,omitempty"`  // when it ends
	Leaked bool   `json:"leaked,omitempty"` // all tokens of the key are refused for good, so it has neither time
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
