package node

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"conclave/internal/usertext"
)

// recentLog keeps the latest lines of the log, at least half a megabyte of them and at most one. Each Write is a line.
type recentLog struct {
	mu          sync.Mutex
	older, last []byte
}

// recentHalf is the size of each of recentLog's two parts.
const recentHalf = 512 << 10

func (r *recentLog) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.last)+len(line) > recentHalf {
		r.older, r.last = r.last, r.older[:0]
	}
	r.last = append(r.last, line[:min(len(line), recentHalf)]...)
	return len(line), nil
}

func (r *recentLog) text() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Concat(r.older, r.last)
}

// shownVariables are the variables of the environment that a debug report has with their values. Of the others it has
// at most the names, because they may be secrets.
var shownVariables = []string{"GODEBUG", "GOGC", "GOMAXPROCS", "GOMEMLIMIT"}

// describeSettings returns the settings of a command for debug reports: its flags, wherever they were set, and what
// counts of the environment. No flag of serve has a secret as its value: those for keys and certificates name files.
func describeSettings(cmd *cobra.Command, environment []string) []byte {
	var set, defaults, variables bytes.Buffer
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		to := &defaults
		if f.Changed {
			to = &set
		}
		fmt.Fprintf(to, "--%s=%s\n", f.Name, shownValue(f))
	})
	slices.Sort(environment)
	for _, entry := range environment {
		switch name, _, _ := strings.Cut(entry, "="); {
		case slices.Contains(shownVariables, name):
			fmt.Fprintln(&variables, entry)
		case strings.HasPrefix(name, "CONCLAVE_"), strings.HasPrefix(name, "OTEL_"):
			fmt.Fprintf(&variables, "%s is set\n", name)
		}
	}
	return fmt.Appendf(nil, "# Settings\n%s\n# Defaults\n%s\n# Environment\n%s", &set, &defaults, &variables)
}

// shownValue returns the value of a flag without the passwords of URLs in it.
func shownValue(f *pflag.Flag) string {
	list, ok := f.Value.(pflag.SliceValue)
	if !ok {
		return usertext.URLsIn(f.Value.String())
	}
	var parts []string
	for _, part := range list.GetSlice() {
		shown := usertext.URL(part)
		if strings.Contains(part, "@") { // it may be why the setting does not work
			shown = strings.Replace(shown, "://", "://…@", 1)
		}
		parts = append(parts, shown)
	}
	return "[" + strings.Join(parts, ",") + "]"
}
