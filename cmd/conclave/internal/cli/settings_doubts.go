package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// sourceNote is the annotation of a flag that names the variable or the config file from which it has its value.
const sourceNote = "source"

// twoMeanings are flags that change data, and whose names mean something else to another command. A variable that was
// set for that one reaches these, too, so they must be on the command line.
var twoMeanings = []string{
	"put --ttl", "update --ttl", "add --ttl", "delete --prefix", "room open --grace",
	"cluster limits --rooms",
	"cluster limits --peers", "cluster join --replace", "snapshot restore --replace",
	"policy revoke --user", "policy unrevoke --user", "policy set --yes",
	"apply --yes", "policy revoke --force", "policy delete --rooms", "snapshot restore --other-cluster",
}

// guards are flags that would have no effect if they were empty, as they are when a script's variable is not set.
var guards = []string{"session", "bind", "idempotency-key", "store"}

func settingName(cmd *cobra.Command, f *pflag.Flag) string {
	return strings.TrimPrefix(cmd.CommandPath(), "conclave ") + " --" + f.Name
}

// onCommandLine reports whether a flag was among the arguments.
func onCommandLine(f *pflag.Flag) bool { return f.Changed && f.Annotations[sourceNote] == nil }

// CheckRoomPattern refuses a pattern of rooms that looks like a list.
func CheckRoomPattern(pattern string) error {
	if strings.Contains(pattern, ",") {
		return Usagef("rooms: %q would be the name of one room, not a list: for several rooms, use a prefix followed by *, "+
			"or name each room by itself", pattern)
	}
	return nil
}

// checkMeant refuses a setting that was probably not meant for this command, or not meant to be empty.
func checkMeant(cmd *cobra.Command, f *pflag.Flag) error {
	source, from := "", ""
	if !onCommandLine(f) && f.Changed {
		source = f.Annotations[sourceNote][0]
		from = " in " + source
	}
	switch value := f.Value.String(); {
	case !f.Changed:
	case value == "" && slices.Contains(guards, f.Name):
		return Usagef("--%s is empty%s, so the command would run without it: give it a value, or leave it out",
			f.Name, from)
	case !onCommandLine(f) && value != f.DefValue && slices.Contains(twoMeanings, settingName(cmd, f)):
		return Usagef("%s sets --%s=%s, which means something else to other commands: if you mean it, write it on the "+
			"command line, and otherwise unset it", source, f.Name, value)
	}
	return nil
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
