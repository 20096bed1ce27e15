package commands

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
)

// newFinishUpgrade makes `cluster finish-upgrade`.
func newFinishUpgrade(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "finish-upgrade",
		Short: "Finalize an upgrade now, after which rollback is impossible",
		Long: `Activate the new version's rules and features now, instead of a day after the last
member was restarted with it. Earlier versions can then no longer read the data, so save
a backup first. The command is refused until every member has run the new version.`,
		Args: cobra.NoArgs,
	}
	return change(conn, cmd, func(ctx context.Context, h *client.HTTP, _ []string) error {
		err := h.FinishUpgrade(ctx)
		if err == nil {
			fmt.Fprintln(cmd.ErrOrStderr(), "The upgrade is finished: the cluster has the rules of its version.")
		}
		return err
	})
}
