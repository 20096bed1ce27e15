package commands

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"conclave/cmd/conclave/internal/cli"
)

// otherNames are the commands that people know from other tools, with ours.
var otherNames = map[string]string{
	"del": "delete ROOM KEY", "rm": "delete ROOM KEY", "set": "put ROOM KEY VALUE", "incr": "add ROOM KEY 1",
	"ls": listCommands, "list": listCommands, "keys": "get ROOM", "rooms": "room list", "unlock": "locks ROOM KEY --break",
	"status": "cluster status", "member": "cluster status", "members": "cluster status",
	"export": "room export ROOM", "import": "room import ROOM FILE", "backup": "snapshot save FILE",
	"room ls": "room list", "room create": "room open ROOM", "room delete": "room end ROOM", "room rm": "room end ROOM",
}

const listCommands = "room list, or for the keys of a room: conclave get ROOM"

// cobra's errors have no types.
var (
	unknownCommand = regexp.MustCompile(`^unknown command "(\w+)" for "conclave ?(.*?)"`)
	argumentCount  = regexp.MustCompile(`^(accepts|requires) .* arg\(s\)`)
)

// explainUsage shows the right form in place of an unknown command, or of a wrong number of arguments.
func explainUsage(cmd *cobra.Command, err error) error {
	if typed := unknownCommand.FindStringSubmatch(err.Error()); typed != nil {
		if ours := otherNames[strings.TrimSpace(typed[2]+" "+typed[1])]; ours != "" {
			return fmt.Errorf("%s; use: conclave %s", typed[0], ours)
		}
	}
	if !argumentCount.MatchString(err.Error()) {
		return err
	}
	form := "want " + strings.TrimSuffix(cmd.UseLine(), " [flags]")
	if example, _, _ := strings.Cut(cmd.Example, "\n"); example != "" {
		form += ", as in:\n" + example
	}
	return errors.New(form)
}

// explainFlag adds to cli.ExplainFlag what only single commands need.
func explainFlag(cmd *cobra.Command, err error) error {
	if unknown, ok := errors.AsType[*pflag.NotExistError](err); ok {
		before, short := cmd.Flags().Args(), unknown.GetSpecifiedShortnames()
		if cmd.Name() == "lock" && short == "c" {
			return fmt.Errorf("%w; a shell line goes after --, as in: conclave lock jobs nightly --lasting -- sh -c 'a | b'", err)
		}
		if _, notNumber := strconv.ParseFloat(short, 64); notNumber == nil && len(before) > 0 && cmd.Name() != "lock" {
			return fmt.Errorf("a negative number goes after all flags and --, as in: %s %s -- -%s",
				cmd.CommandPath(), cli.ShellWords(before...), short)
		}
	}
	return cli.ExplainFlag(cmd, err)
}
