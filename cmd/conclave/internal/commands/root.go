// Package commands has the command line: the tree of commands, and those that are clients of a cluster. They use only
// the public API. Package main calls it, and so do the system tests in e2e, for which a few functions are exported.
package commands

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/dev"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/cmd/conclave/internal/node"
	"conclave/cmd/conclave/internal/setup"
	"conclave/cmd/conclave/load"
)

// Run executes one command line and returns the exit code.
func Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	root, started := NewRoot()
	root.SetArgs(args)
	root.SetIn(stdin)
	root.SetOut(stdout)
	root.SetErr(stderr)

	// cobra prints no errors (SilenceErrors). report does, with the code first.
	cmd, err := root.ExecuteContextC(ctx)
	defer node.FlushLog(cmd)
	stderr = node.AsLog(cmd, cmd.ErrOrStderr(), slog.LevelError)
	if err != nil && !*started {
		// An error before the command runs is one of the command line, such as an unknown flag.
		err = &cli.UsageError{Err: explainUsage(cmd, err)}
	}
	if cmd.Name() == "serve" {
		err = exitcode.OfServe(err)
	}
	if err != nil {
		asJSON, _ := cmd.Flags().GetBool("json")
		report(stderr, err, asJSON)
	}
	if code := exitcode.Of(err); code != cli.ExitUsage {
		return code
	}
	_, _ = io.WriteString(stderr, "see "+strings.TrimSpace(cmd.CommandPath())+" --help\n")
	return cli.ExitUsage
}

// NewRoot makes the tree of commands. started becomes true when a command runs.
func NewRoot() (root *cobra.Command, started *bool) {
	started = new(bool)
	root = &cobra.Command{
		Use:   "conclave",
		Short: "A replicated, strongly consistent session store for realtime rooms",
		Long: `Conclave keeps the shared state of realtime rooms on a cluster of nodes replicated with
Raft. It offers compare-and-set, locks with fencing tokens, and resumable watches.

Every flag can also be set as an environment variable (--if-rev is CONCLAVE_IF_REV), or
in the YAML file given by --config. The command line takes precedence over the
environment, and the environment over the file. Other commands can share a node's
environment or file: each ignores the settings that would mean something else to it.

Exit codes:
    0  success
    1  the cluster refused the request; stderr begins with the error code
    2  the command line, the environment or a local file is invalid
    3  no node could serve the request, or its outcome is unknown
    4  serve: the data directory cannot be used as it is
  124  a wait timed out`,
		Example: `  conclave dev                                     # three nodes on this machine
  conclave put demo seat '"ada"' --lasting         # write to a persistent room
  conclave lock jobs report --lasting -- ./report  # run a command under a lock`,
		SilenceErrors: true,
		SilenceUsage:  true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := cli.ApplySettings(cmd); err != nil {
				return err
			}
			// cobra checks this again later. Here a conflict still counts as an error of the command line.
			if err := cmd.ValidateFlagGroups(); err != nil {
				return err
			}
			*started = true
			return nil
		},
	}
	root.PersistentFlags().String("config", "", "a YAML `file` that sets flags by name")
	groupHelp(root)
	addVersionFlag(root)
	root.AddCommand(
		newNew(), dev.Command(), setup.Command(), node.ServeCommand(), node.RecoverCommand(), node.DrillCommand(),
		newGet(), newPut(), newUpdate(), newAdd(), newDelete(), newWatch(), newLock(),
		newRoom(), newPeers(), newSend(), newHistory(), newLocks(), newTop(), newConsole(), newDocs(),
		newCluster(), newHealth(), newLogLevel(), newDebug(), newSnapshot(),
		newToken(), newPolicy(), newApply(), newWebhook(), newCert(), load.Command(), newVersion(),
	)
	cli.ForgiveFlags(root)
	root.SetFlagErrorFunc(explainFlag)
	return root, started
}

// addVersionFlag adds --version. Cobra's own flag needs a template for this wording, and with text/template the linker
// keeps every exported method. The root cannot run, so cobra calls its help function.
func addVersionFlag(root *cobra.Command) {
	wanted := root.Flags().BoolP("version", "v", false, "version for conclave")
	help := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if *wanted && !cmd.Flags().Changed("help") {
			fmt.Fprintln(cmd.OutOrStdout(), "conclave", versionLine())
			return
		}
		help(cmd, args)
	})
}
