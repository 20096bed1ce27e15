package cli

import (
	"log/slog"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// CheckVariables refuses a variable that is one edit away from a setting of serve which has no value otherwise,
// unless it is among the secrets. It only warns of other unknown ones, which may be those of an app.
func CheckVariables(serve *cobra.Command, environment, secrets []string, logger *slog.Logger) error {
	// conclave lock sets the first three.
	known := map[string]bool{
		"CONCLAVE_LOCK_FENCE": true, "CONCLAVE_LOCK_OWNER": true, HeldVariable: true, TokenVariable: true,
		secretVariable: true,
	}
	for name := range FlagNames(serve.Root()) { // one environment may serve several commands
		known[Variable(name)] = true
	}
	delete(known, Variable(Development))
	var names []string
	isGiven := map[string]bool{}
	for name, f := range FlagNames(serve) {
		if name != Development {
			names = append(names, Variable(name))
			isEmpty := f.Value.String() == "" || f.Value.String() == "[]" // as from ${X:-}
			isGiven[Variable(name)] = onCommandLine(f) || f.Changed && !isEmpty
		}
	}
	slices.Sort(names)
	for _, entry := range environment {
		name, value, _ := strings.Cut(entry, "=")
		ofService := strings.Contains(name, "_SERVICE_") || strings.Contains(name, "_PORT") &&
			(strings.Contains(value, "://") || strings.Contains(name, "_TCP") || strings.Contains(name, "_UDP"))
		if !strings.HasPrefix(name, "CONCLAVE_") || known[name] || ofService || slices.Contains(secrets, name) {
			continue
		}
		nearest := slices.MinFunc(names, func(a, b string) int { return distance(name, a) - distance(name, b) })
		switch edits := distance(name, nearest); {
		case (edits == 1 || isSwapped(name, nearest)) && !isGiven[nearest]:
			return Usagef("%s is no setting: write %s, or unset it", name, nearest)
		case edits <= 4:
			logger.Warn("an environment variable is no setting, and is ignored", "variable", name, "did_you_mean", nearest)
		default:
			logger.Warn("an environment variable is no setting, and is ignored", "variable", name)
		}
	}
	return nil
}

// isSwapped reports whether b is a with two neighbouring letters exchanged.
func isSwapped(a, b string) bool {
	for i := 1; i < len(a); i++ {
		if a[:i-1]+a[i:i+1]+a[i-1:i]+a[i+1:] == b {
			return true
		}
	}
	return false
}

// distance is how many letters must be added, removed or changed to make b out of a.
func distance(a, b string) int {
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0] = i + 1
		for j := range len(b) {
			change := diagonal
			if a[i] != b[j] {
				change++
			}
			diagonal = row[j+1]
			row[j+1] = min(change, row[j]+1, diagonal+1)
		}
	}
	return row[len(b)]
}

// HeldVariable has the fence and owner of each lock under which a command runs, in the form of a URL's query. There are
// several if lock runs lock. The owner is a secret, so it should not be an argument, which everybody can read.
const HeldVariable = "CONCLAVE_LOCK_HELD"
