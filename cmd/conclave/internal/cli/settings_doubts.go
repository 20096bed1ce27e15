package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"conclave/internal/usertext"
)

// sourceNote is the annotation of a flag that names the variable or the config file from which it has its value.
const sourceNote = "source"

// ignoredNote is the annotation of a flag that names the variable or the config file whose value it has not taken.
const ignoredNote = "ignored"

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

// noteIgnored marks a flag that has ignored a value because serve has a flag of the same name. Earlier releases took
// such values, so a script may rely on one.
func noteIgnored(cmd *cobra.Command, f *pflag.Flag, value, source string) {
	value = usertext.Unquote(value)
	isOtherKind := slices.Contains(otherKinds, settingName(cmd, f))
	if !f.Changed && !isOtherKind && nodeFlag(cmd, f.Name) != nil && value != "" && value != f.DefValue {
		_ = cmd.Flags().SetAnnotation(f.Name, ignoredNote, []string{source}) // the flag exists
	}
}

// otherKinds are flags that take every value they can use, and ignore only those that must be meant for serve.
var otherKinds = []string{"dev --auth", "bench cas --keys"}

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
		case f.Annotations[ignoredNote] != nil:
			PrintLine(cmd.ErrOrStderr(), "warning: %s sets --%s only for serve, so this command ran without it; "+
				"if you meant it, pass --%[2]s on the command line", f.Annotations[ignoredNote][0], f.Name)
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
