package commands

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// task is a heading in the help, with the names of its commands or flags in the order in which they are shown.
type task struct{ title, names string }

var commandTasks = []task{
	{"Get started", "dev new docs"},
	{"Read, write and lock", "get put update add delete watch lock send"},
	{"Inspect rooms", "room peers locks history top console"},
	{"Control access and webhooks", "token policy webhook apply"},
	{"Run a cluster", "init serve cert cluster health"},
	{"Back up and recover", "snapshot drill recover"},
	{"Diagnose", "debug log-level bench version"},
	{"Use the shell", "completion help"},
}

var serveTasks = []task{
	{"Identity and addresses", "id data config http peer admin http-advertise peer-advertise"},
	{"Membership", "bootstrap-expect join replica keep-voters accept-copy"},
	{"Access", "auth keys policy webhooks cors-origin cors-localhost monitor-secret-file no-sdk no-docs"},
	{"TLS", "cert cluster tls tls-cert tls-key tls-min peer-tls peer-ca"},
	{"Automatic certificates", "acme-domain acme-email acme-url acme-ca acme-dir acme-eab-file"},
	{"Proxies and connections", "trusted-proxies proxy-protocol idle-timeout ping-interval"},
	{"Backups", "backup-dir backup-every backup-keep backup-keep-daily backup-keep-weekly restore"},
	{"Limits", `profile profiles max-connections request-memory address-share bytes-out-per-s token-writes-per-s
		token-writes-burst`},
	{"Raft and the disk", "timeout deadline disk-limit snapshot-threshold trailing-logs compare-interval"},
	{"Shutdown", "stop-timeout stop-wait drain-delay until-stdin-ends"},
	{"Logging", "log-level log-format log-refusals"},
}

// groupHelp gives the two longest help texts an example first, then their items by task, and the details last.
func groupHelp(root *cobra.Command) {
	ordinary := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		cmd.Flags().VisitAll(showAsSwitch)
		tasks, describe, usage := commandTasks, describeCommands, "conclave COMMAND [--help]\n  conclave --version"
		if cmd.CommandPath() == "conclave serve" {
			tasks, describe, usage = serveTasks, describeFlags, cmd.UseLine()
		} else if cmd != root {
			ordinary(cmd, args)
			return
		}
		out := cmd.OutOrStdout()
		summary, details, _ := strings.Cut(cmd.Long, "\n\n")
		fmt.Fprintf(out, "%s\n\nExamples:\n%s\n\nUsage:\n  %s\n\n", summary, cmd.Example, usage)
		for _, t := range tasks {
			fmt.Fprintf(out, "%s:\n%s\n", t.title, describe(cmd, strings.Fields(t.names)))
		}
		fmt.Fprintln(out, details)
	})
}

// showAsSwitch keeps pflag from printing [=true|false] after a flag, which it does if the value has IsBoolFlag.
func showAsSwitch(f *pflag.Flag) {
	if f.Value.Type() == "bool" {
		f.Value = struct{ pflag.Value }{f.Value}
	}
}

func describeCommands(root *cobra.Command, names []string) string {
	var lines strings.Builder
	for _, name := range names {
		if cmd, _, err := root.Find([]string{name}); err == nil {
			fmt.Fprintf(&lines, "  %-11s %s\n", name, cmd.Short)
		}
	}
	return lines.String()
}

func describeFlags(cmd *cobra.Command, names []string) string {
	var flags pflag.FlagSet
	for _, name := range names {
		flags.AddFlag(cmd.Flag(name))
	}
	return flags.FlagUsagesWrapped(120)
}
