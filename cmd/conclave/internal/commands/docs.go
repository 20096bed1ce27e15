package commands

import (
	"context"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/node"
	"conclave/docs/site"
)

// newDocs makes `conclave docs`.
func newDocs() *cobra.Command {
	var listen string
	var printOnly bool
	cmd := &cobra.Command{
		Use:   "docs [SEARCH]...",
		Short: "Open the manual in a browser, with full-text search",
		Long: `Serve the manual of this version on this machine, and open it in a browser. It needs
neither a cluster nor a network connection, and runs until you press Ctrl-C. Every node
also serves the manual at /docs/.`,
		Example: "  conclave docs\n  conclave docs rate limits",
		RunE: func(cmd *cobra.Command, args []string) error {
			l, err := new(net.ListenConfig).Listen(cmd.Context(), "tcp", listen)
			if err != nil {
				return cli.Usagef("--listen: %w", err)
			}
			server := &http.Server{Handler: site.Handler(conclave.Manual(), conclave.Version()), ReadHeaderTimeout: time.Minute}
			defer node.InBackground(func(context.Context) { _ = server.Serve(l) })()
			defer server.Close()
			address := "http://" + l.Addr().String() + "/"
			if len(args) > 0 {
				address += "?search=" + url.QueryEscape(strings.Join(args, " "))
			}
			cli.PrintLine(cmd.OutOrStdout(), "%s", address)
			if !printOnly {
				if err := openInBrowser(cmd.Context(), address); err != nil && cmd.Context().Err() == nil {
					cli.PrintLine(cmd.ErrOrStderr(), "No browser has opened (%v). Open the address above.", err)
				}
			}
			cli.PrintLine(cmd.ErrOrStderr(), "Press Ctrl-C to stop.")
			<-cmd.Context().Done()
			return nil
		},
	}
	cmd.Flags().StringVar(&listen, "listen", "127.0.0.1:0", "the `address` to serve the manual on; port 0 picks a free one")
	cmd.Flags().BoolVar(&printOnly, "print", false, "print the URL instead of opening a browser")
	return cmd
}
