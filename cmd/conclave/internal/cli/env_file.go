package cli

import (
	"regexp"
	"strings"

	"conclave/internal/usertext"
)

// ourVariables matches the environment variables that commands read, and that may come from a file with secrets.
var ourVariables = regexp.MustCompile(`^(CONCLAVE|AWS|LIVEKIT|OTEL)_`)

// checkEnvFile refuses what a shell makes of an env file whose lines end in CR alone: its first variable has all later
// lines too. Any other error would quote that value, with the secrets in it.
func checkEnvFile(environment []string) error {
	for _, variable := range environment {
		name, value, _ := strings.Cut(variable, "=")
		if ourVariables.MatchString(name) && strings.Contains(strings.ReplaceAll(usertext.Trim(value), "\r\n", "\n"), "\r") {
			return Usagef("%s has several lines, probably because those of its env file end in CR: "+
				"save that file with LF", name)
		}
	}
	return nil
}
