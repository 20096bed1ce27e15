package cli

import (
	"cmp"
	"os"

	"conclave/internal/usertext"
)

// checkEmptyCredentials refuses a credential that is set but empty, as it is when a script's variable is not set, if the
// command would use other rights in its place. Those are the rights of a signing key, or of a token that the empty flag
// was meant to override.
func (c *Connection) checkEmptyCredentials() error {
	hasToken := c.TokenFile != "" || usertext.Unquote(c.tokenText+os.Getenv(TokenVariable)) != ""
	signs := !hasToken && (c.operatorKey != "" || c.monitorFile == "" && c.AppKey().ID != "")
	const advice = ": give it a value, or leave it out"
	if _, isSet := os.LookupEnv(TokenVariable); isSet && signs {
		return Usagef("%s is empty, so the command would sign a token with all rights"+advice, TokenVariable)
	}
	if c.cmd == nil {
		return nil
	}
	var emptyFlag string
	var hasFlag bool // a credential is on the command line
	for _, name := range []string{"token", "token-file", "operator-key"} {
		switch f := c.cmd.Flag(name); {
		case !f.Changed:
		case f.Value.String() != "":
			hasFlag = hasFlag || onCommandLine(f)
		case onCommandLine(f):
			emptyFlag = cmp.Or(emptyFlag, "--"+name)
		case signs:
			return Usagef("--%s is empty in %s, so the command would sign a token with all rights"+advice,
				name, f.Annotations[sourceNote][0])
		}
	}
	if emptyFlag != "" && (signs || hasToken && !hasFlag) {
		return Usagef("%s is empty, so the command would use another credential"+advice, emptyFlag)
	}
	return nil
}
