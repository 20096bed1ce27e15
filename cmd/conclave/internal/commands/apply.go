package commands

import (
	"errors"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/declared"
)

// newApply makes `conclave apply`.
func newApply() *cobra.Command {
	var (
		conn        cli.Connection
		yes, dryRun bool
	)
	cmd := &cobra.Command{
		Use:   "apply [DIR]",
		Short: "Apply the policy and webhooks in a directory, after showing what would change",
		Long: `Compare DIR/policy.yaml and DIR/webhooks/NAME.yaml with the cluster, show the difference,
and ask before applying it. DIR defaults to the current directory, or to its subdirectory
node in a directory that conclave init has written.

The policy is that of all rooms (*). Nothing is deleted: policies of other patterns and
webhooks without a file stay as they are, and are listed. The changes are applied
one at a time, the policy first. If the cluster refuses one, the earlier ones remain: fix the
file and run apply again.

A node can read the same files, with serve --policy and --webhooks. At startup, it sets
whatever the cluster does not have yet, except webhooks that were deleted. It also applies
a changed policy file, unless somebody has changed the cluster's policy too. It overwrites
nothing else, and conclave cluster status reports the difference.`,
		Example: `  conclave apply
  conclave apply config --yes`,
		Args: cobra.MaximumNArgs(1),
		RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, args []string) error {
			files, err := ReadDeclared(args, cmd.ErrOrStderr())
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			changes, err := files.Compare(cmd.Context(), h)
			if err != nil {
				return err
			}
			undeclared, err := files.Undeclared(cmd.Context(), h)
			if err != nil {
				return err
			}
			overriding := []string{}
			if files.Policy != nil {
				if overriding, err = overridingPatterns(cmd.Context(), h, "*"); err != nil {
					return err
				}
			}
			out := cmd.OutOrStdout()
			result := map[string]any{
				"changes": append([]declared.Change{}, changes...), "webhooks_without_file": undeclared,
				"overridden_by": overriding,
			}
			err = conn.Print(out, result, func(w io.Writer) {
				for _, name := range undeclared {
					cli.PrintLine(w, "The webhook %s has no file, and stays. To delete it: conclave webhook delete %[1]s", name)
				}
				for _, rooms := range overriding {
					cli.PrintLine(w, "The rooms %s have a policy of their own, so this one does not apply to them.", rooms)
				}
				if changes == nil && len(undeclared) == 0 {
					cli.PrintLine(w, "The cluster already matches the files.")
				}
				for _, c := range changes {
					cli.PrintLines(w, c.Diff)
				}
			})
			if err != nil || changes == nil || dryRun {
				return err
			}
			if !yes && !confirm(cmd, "Apply these changes?") {
				return cli.Usagef("nothing was changed; pass --yes to apply the changes without being asked")
			}
			for _, c := range changes {
				if err := c.Apply(cmd.Context()); err != nil {
					return namingFile(err, c.Path)
				}
				if !conn.AsJSON {
					cli.PrintLine(out, "Applied %s.", c.What)
				}
			}
			return nil
		}),
	}
	conn.Flags(cmd)
	cmd.Flags().BoolVar(&yes, "yes", false, "apply the changes without asking")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "only show the changes")
	return cmd
}

// namingFile adds a file's path to the message of a server's error. It does not wrap the error, because report
// prints only that message.
func namingFile(err error, path string) error {
	var refused *wire.Error
	if !errors.As(err, &refused) {
		return err
	}
	named := *refused
	named.Message = path + ": " + named.Message
	return &named
}

// ReadDeclared reads the directory that the arguments of apply name.
func ReadDeclared(args []string, warnings io.Writer) (declared.Files, error) {
	dir := "."
	if len(args) > 0 {
		dir = args[0]
	}
	if cli.Exists(filepath.Join(dir, cli.OperatorFile)) {
		dir = filepath.Join(dir, cli.NodeDir)
	}
	existing := func(name string) string {
		if path := filepath.Join(dir, name); cli.Exists(path) {
			return path
		}
		return ""
	}
	policy, webhooks := existing(declared.PolicyFile), existing(declared.WebhooksDir)
	if policy == "" && webhooks == "" {
		return declared.Files{}, cli.Usagef("the directory %q has neither %s nor %s/", dir, declared.PolicyFile,
			declared.WebhooksDir)
	}
	return declared.Read(policy, webhooks, warnings)
}
