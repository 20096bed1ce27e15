package commands

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

const commandsPage = "../../../../docs/reference/commands.md"

// The reference is the help of all commands. It is committed, so that it can be read without the binary.
func TestRoot_the_reference_has_every_command_and_flag(t *testing.T) {
	root, _ := NewRoot()
	want := commandsReference(root)
	if os.Getenv("UPDATE") != "" {
		if err := os.WriteFile(commandsPage, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(commandsPage); err != nil || strings.ReplaceAll(string(got), "\r", "") != want {
		t.Errorf("%s differs from the help (%v): run UPDATE=1 go test ./cmd/conclave/internal/commands -run Root_the_reference", commandsPage, err)
	}
}

func leafCommands(cmd *cobra.Command) (leaves []*cobra.Command) {
	if cmd.Runnable() && cmd.HasParent() && !cmd.Hidden && (!cmd.HasSubCommands() || cmd.HasAvailableLocalFlags()) {
		leaves = append(leaves, cmd)
	}
	for _, sub := range cmd.Commands() {
		leaves = append(leaves, leafCommands(sub)...)
	}
	return leaves
}

func flagRows(cmd *cobra.Command) (rows []string) {
	add := func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		argument, usage := pflag.UnquoteUsage(f)
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			items := strings.Split(strings.Trim(f.DefValue, "[]"), ",")
			slices.Sort(items) // a map prints its items in random order
			usage += "; default: `" + strings.Join(items, ",") + "`"
		}
		escape := strings.NewReplacer("|", `\|`, "<", "&lt;", "*", `\*`, "\n", " ")
		usage, value, _ := strings.Cut(usage, "`")
		if value != "" {
			value = "`" + value
		}
		name := strings.ReplaceAll(strings.TrimSpace(f.Name+" "+argument), "|", `\|`)
		rows = append(rows, fmt.Sprintf("| `--%s` | %s%s |\n", name, escape.Replace(usage), value))
	}
	cmd.LocalFlags().VisitAll(add)
	cmd.InheritedFlags().VisitAll(add)
	slices.Sort(rows)
	return rows
}

func commandsReference(root *cobra.Command) string {
	const head = "| flag | description |\n| --- | --- |\n"
	commands, uses := leafCommands(root), map[string]int{}
	for _, cmd := range commands {
		for _, row := range flagRows(cmd) {
			uses[row]++
		}
	}
	var page strings.Builder
	var common []string
	for _, cmd := range commands {
		fmt.Fprintf(&page, "\n## `%s`\n\n%s.\n\n```\n%s\n", cmd.CommandPath(), strings.TrimSuffix(cmd.Short, "."), cmd.UseLine())
		for _, part := range []string{cmd.Long, cmd.Example} {
			if part != "" {
				page.WriteString("\n" + strings.TrimRight(part, "\n") + "\n")
			}
		}
		page.WriteString("```\n")
		own := slices.DeleteFunc(flagRows(cmd), func(row string) bool {
			if uses[row] <= len(commands)/2 {
				return false
			}
			common = append(common, row)
			return true
		})
		if len(own) > 0 {
			page.WriteString("\n" + head + strings.Join(own, ""))
		}
	}
	slices.Sort(common)
	return "# Commands and flags\n\nThis page is generated from `conclave COMMAND --help`. " +
		"[The command line](../cli.md) is an overview.\n\n## Common flags\n\n" +
		"All commands take `--config`, and those that talk to a cluster take the others too.\n\n" +
		head + strings.Join(slices.Compact(common), "") + page.String()
}
