package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// sourceNote is the annotation of a flag that names the variable or the config file from which it has its value.
const sourceNote = "source"

// twoMeanings are flags that change data, and whose names mean something else to another command. A variable that was
// set for that one reaches these, too. It still counts, because a program may have meant it so.
var twoMeanings = []string{
	"put --ttl", "update --ttl", "add --ttl", "delete --prefix", "room open --grace",
	"cluster limits --rooms",
	"cluster limits --peers", "cluster join --replace", "snapshot restore --replace", "policy revoke --key",
	"policy revoke --user", "policy unrevoke --key", "policy unrevoke --user", "policy set --yes",
	"apply --yes",
}

// guards are flags that have no effect if they are empty, as they are when a script's variable is not set.
var guards = []string{"session", "bind", "idempotency-key", "store"}

func settingName(cmd *cobra.Command, f *pflag.Flag) string {
	return strings.TrimPrefix(cmd.CommandPath(), "conclave ") + " --" + f.Name
}

// onCommandLine reports whether a flag was among the arguments.
func onCommandLine(f *pflag.Flag) bool { return f.Changed && f.Annotations[sourceNote] == nil }

// WarnOfRoomList warns of a pattern of rooms that looks like a list.
func WarnOfRoomList(stderr io.Writer, pattern string) {
	if strings.Contains(pattern, ",") {
		PrintLine(stderr, "warning: rooms: %q is the name of one room, not a list; "+
			"for several rooms, use a prefix followed by *, or repeat the command for each room", pattern)
	}
}

// WarnOfDoubts names the settings that may not have been meant so. It runs after a command has succeeded, because
// after a refusal stderr must begin with the error's code.
func WarnOfDoubts(cmd *cobra.Command, _ []string) {
	if f := cmd.Flags().Lookup("rooms"); f != nil && cmd.Name() == "set" {
		WarnOfRoomList(cmd.ErrOrStderr(), f.Value.String())
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		switch value := f.Value.String(); {
		case !f.Changed:
		case onCommandLine(f):
			if value == "" && slices.Contains(guards, f.Name) {
				PrintLine(cmd.ErrOrStderr(), "warning: --%s is empty, so the command ran without it", f.Name)
			}
		case slices.Contains(twoMeanings, settingName(cmd, f)):
			PrintLine(cmd.ErrOrStderr(), "warning: %s has set --%s=%s, which means something else to other commands; "+
				"if you meant it, write it on the command line", f.Annotations[sourceNote][0], f.Name, value)
		}
	})
}

// CommandLineFlags returns the flags of a command that were among its arguments.
func CommandLineFlags(cmd *cobra.Command) (flags []*pflag.Flag) {
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if onCommandLine(f) {
			flags = append(flags, f)
		}
	})
	return flags
}
