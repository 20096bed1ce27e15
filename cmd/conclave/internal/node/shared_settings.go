package node

import (
	"crypto/sha256"
	"fmt"

	"conclave/access/token"
	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
)

// sharedSettings returns the source of the settings that nodes compare: those that decide what a caller may do, and
// which limits a room gets. Their names are those of the flags. verifier is nil without a keys file.
func (o *serveOptions) sharedSettings(verifier *token.Verifier) func() cluster.Settings {
	profiles := fmt.Sprintf("%.8x", sha256.Sum256([]byte(o.limits.Profiles.String())))
	return func() cluster.Settings {
		digests := map[string]string{"profile": o.limits.Profile, "profiles": profiles}
		if verifier != nil {
			digests["keys"] = verifier.Digest()
		}
		return cluster.Settings{
			Tokens: o.auth == cli.AuthTokens, Digests: digests,
			Warnings: o.warnings.text(false), Advice: o.warnings.text(true), LastBackup: o.backups.LastSuccess(),
		}
	}
}
