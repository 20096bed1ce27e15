package cli

import (
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/internal/usertext"
)

// The variables with the app's key, as `conclave init` writes them to app.env.
const (
	keyVariable    = "CONCLAVE_KEY"
	secretVariable = "CONCLAVE_SECRET"
)

// isCredential reports whether a flag has only its name in common with the caller's own key, which is never the target
// of a command. Only the commands that sign with --key take that key.
func isCredential(cmd *cobra.Command, flag string) bool {
	signs := cmd.Flags().Lookup("private-key") != nil
	return Variable(flag) == keyVariable && !signs
}

// appToken returns a source of server tokens, signed with the app's key. It is for a caller who has no other
// credential, and returns nil if there is no key, or if the servers must not get such a token.
func (c *Connection) appToken() client.TokenSource { return client.ServerToken(c.AppKey()) }

// AppKey returns the app's key from the environment. It is zero if there is none, or if the servers must not get tokens
// that are signed with it.
func (c *Connection) AppKey() client.SigningKey {
	key := client.SigningKey{
		ID: usertext.Unquote(os.Getenv(keyVariable)), Secret: usertext.Unquote(os.Getenv(secretVariable)),
	}
	// A token would replace the password in a URL, because both use the header Authorization.
	hasPassword := slices.ContainsFunc(c.Servers, func(server string) bool { return strings.Contains(server, "@") })
	if key.ID == "" || key.Secret == "" || hasPassword || c.directoryNamesServers() {
		return client.SigningKey{}
	}
	return key
}

// directoryNamesServers reports whether the servers come from the OperatorFile of the current directory, which the
// caller has not asked for. Anybody may have written that file.
func (c *Connection) directoryNamesServers() bool {
	if c.cmd == nil {
		return false
	}
	config := c.cmd.Flag("config")
	asked := config != nil && config.Value.String() != ""
	return !asked && slices.Contains(c.cmd.Flag("server").Annotations[sourceNote], OperatorFile)
}
