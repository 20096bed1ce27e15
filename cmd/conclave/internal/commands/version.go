package commands

import (
	"encoding/json"
	"fmt"
	"runtime"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"

	"github.com/spf13/cobra"
)

func newVersion() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version of this build and of the protocol it speaks",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if asJSON {
				return json.NewEncoder(cmd.OutOrStdout()).Encode(map[string]any{
					"version": cli.Version, "protocol": wire.Version, "go": runtime.Version(),
				})
			}
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "conclave", versionLine())
			return err
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

// versionLine is what `conclave version` and `conclave --version` print after the name.
func versionLine() string {
	return fmt.Sprintf("%s, protocol %d, %s", cli.Version, wire.Version, runtime.Version())
}
