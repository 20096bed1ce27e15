package cli

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/access"
	"conclave/access/token"
	"conclave/client"
)

// The layout of a directory that `conclave init` writes.
const (
	OperatorFile = "conclave-operator.yaml" // the settings of the operator's commands
	NodeDir      = "node"                   // all that the node itself may read
	// LeakedKeysFile, beside a keys file, has the ids of keys that stay revoked after a restore, one on each line.
	LeakedKeysFile = "leaked-keys"
)

// defaultConfig returns the config file of a command that names none: OperatorFile, if the current directory has it.
// A caller who has a token does not get it, because a directory must not decide where that token is sent.
func defaultConfig(cmd *cobra.Command) string {
	flags := cmd.Flags()
	hasToken := flags.Changed("token") || flags.Changed("token-file") || flags.Changed(MonitorSecretFlag) ||
		os.Getenv(TokenVariable)+os.Getenv(Variable("token-file"))+os.Getenv(Variable(MonitorSecretFlag)) != ""
	if flags.Changed("config") || hasToken || !Exists(OperatorFile) {
		return ""
	}
	if flags.Lookup("operator-key") == nil && cmd.CommandPath() != "conclave token new" {
		return ""
	}
	return OperatorFile
}

// operatorToken returns a source of operator tokens, signed with --operator-key. They last an hour, because
// `conclave console` hands one to the browser.
func (c *Connection) operatorToken() (client.TokenSource, error) {
	claims := token.Claims{User: os.Getenv("SUDO_USER"), Role: access.Operator, Lifetime: time.Hour}
	if claims.User == "" {
		claims.User = access.Operator // a container may have no user database
		if self, err := user.Current(); err == nil {
			claims.User = self.Username
		}
	}
	id := strings.TrimSuffix(filepath.Base(c.operatorKey), filepath.Ext(c.operatorKey))
	sign := func(context.Context) (string, error) { return token.SignWithPrivateKey(id, c.operatorKey, claims) }
	if _, err := sign(context.Background()); err != nil {
		return nil, Usagef("--operator-key: %w", err)
	}
	return sign, nil
}
