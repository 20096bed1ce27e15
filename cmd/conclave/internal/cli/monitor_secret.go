package cli

import (
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/internal/usertext"
)

const MonitorSecretFlag = "monitor-secret-file"

// monitorSecretForm is that of a bearer token (RFC 6750) that is too long to guess.
var monitorSecretForm = regexp.MustCompile(`^[\w.~+/-]{32,512}=*$`)

// ReadMonitorSecrets reads a file with one secret on each line. There are two while one replaces the other.
func ReadMonitorSecrets(file string) (secrets []string, err error) {
	text, err := usertext.ReadFile(file)
	if err != nil {
		return nil, Usagef("--%s: %w", MonitorSecretFlag, err)
	}
	for line := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n") {
		secret := usertext.Unquote(strings.TrimSpace(line))
		if !monitorSecretForm.MatchString(secret) {
			return nil, Usagef("--%s: line %d of %s: want 32 to 512 letters and digits, as from: openssl rand -hex 32",
				MonitorSecretFlag, len(secrets)+1, file)
		}
		secrets = append(secrets, secret)
	}
	return secrets, nil
}

// TakesMonitorSecret lets a command use the secret for monitoring if the caller has no token.
func (c *Connection) TakesMonitorSecret(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.monitorFile, MonitorSecretFlag, "",
		"a `file` with the nodes' monitoring secret, if you have no token")
}

// monitorSecret returns the first secret of that file as a token.
func (c *Connection) monitorSecret() (client.TokenSource, error) {
	secrets, err := ReadMonitorSecrets(c.monitorFile)
	if err != nil {
		return nil, err
	}
	return client.StaticToken(secrets[0]), nil
}
