package commands

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

// newStatus makes `cluster status`.
func newStatus(conn *cli.Connection) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the members, the leader, and which nodes are down or safe to stop",
		Long: `Show the members and the leader, how far each member lags, and whether it is safe to
stop now. Without a leader, the command reports which nodes are down and what to do, and
exits with 3. It warns if the servers in --server belong to different clusters.`,
		Example: `  conclave cluster status --server n1.internal,n2.internal`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			defer checkCells(cmd.Context(), conn, cellsLimit)(cmd.ErrOrStderr())
			status, err := askCluster(cmd.Context(), conn)
			if err != nil {
				return err
			}
			if err := conn.Print(cmd.OutOrStdout(), status, func(w io.Writer) { printStatus(w, status) }); err != nil {
				return err
			}
			if !conn.AsJSON {
				explain(cmd.OutOrStdout(), status)
			}
			if status.Leader == nil {
				return &exitcode.Error{Code: cli.ExitUnavailable}
			}
			return nil
		},
	}
	conn.TakesMonitorSecret(cmd)
	return cmd
}

// askLimit is how long a server that hangs can delay the answers of the others.
const askLimit = 4 * time.Second

// askCluster asks all servers at once, until one knows a leader. If none does, the node that knows most counts: one
// that has lost its data folder does not know who else is missing.
func askCluster(ctx context.Context, c *cli.Connection) (*wire.Cluster, error) {
	servers, err := c.Each()
	if err != nil {
		return nil, err
	}
	limited, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	answers := make(chan *wire.Cluster, len(servers))
	for _, h := range servers {
		defer h.Close()
		go func() {
			answer, _ := h.Cluster(limited) // nil if there is none
			answers <- answer
		}()
	}
	var status *wire.Cluster
	for range servers {
		answer := <-answers
		switch {
		case answer == nil:
		case answer.Leader != nil:
			return answer, nil
		case status == nil || knowsMore(answer, status):
			status = answer
		}
	}
	if status != nil {
		return status, nil
	}
	h, err := c.Open()
	if err != nil {
		return nil, err
	}
	defer h.Close()
	return h.Cluster(ctx) // for as long as --patience says
}

func knowsMore(a, b *wire.Cluster) bool {
	return cmp.Or(cmp.Compare(a.ConfigIndex, b.ConfigIndex), cmp.Compare(a.Rev, b.Rev)) > 0
}

// printStatus prints the cluster as one node sees it, with a line for each member. What the node does not know is "-".
func printStatus(w io.Writer, s *wire.Cluster) {
	leader := "none"
	if s.Leader != nil {
		leader = *s.Leader
	}
	cli.Row(w, "cluster", known(s.Cluster != "", s.Cluster))
	cli.Row(w, "leader", leader)
	cli.Row(w, "may fail", tolerance(s.FailureTolerance))
	cli.Row(w, "term", s.Term)
	cli.Row(w, "rev", s.Rev)
	cli.Row(w, "config", s.ConfigIndex)
	if at, node := lastBackup(s); node != "" {
		cli.Row(w, "backup", fmt.Sprintf("%v ago, by %s", max(0, time.Since(at)).Round(time.Second), node))
	}
	cli.Row(w)
	cli.Row(w, "ID", "ROLE", "STATE", "CAN STOP", "PEER", "HTTP", "APPLIED", "LAG", "CONTACT", "DISK", "VERSION")
	for _, m := range s.Members {
		led := s.Leader != nil
		own := m.ID == s.ID
		cli.Row(w, m.ID, cli.MemberRole(m), state(m), canStop(m), m.PeerAddr,
			known(m.HTTPAddr != "", m.HTTPAddr), known(led || own, m.Applied),
			known(led, m.Lag), known(led, contact(m)),
			known(m.DiskMs > 0, fmt.Sprintf("%.1f ms", m.DiskMs)), known(m.Version != "", m.Version))
	}
}

// contact is the time since a member's last report. A leader that has had none counts from its own election.
func contact(m wire.Member) string {
	if !m.Healthy && m.Applied == 0 {
		return fmt.Sprintf(">%d ms", m.LastContactMs)
	}
	return fmt.Sprintf("%d ms", m.LastContactMs)
}

// lastBackup returns the newest scheduled backup of any member.
func lastBackup(s *wire.Cluster) (newest time.Time, node string) {
	for _, m := range s.Members {
		if at, err := time.Parse(time.RFC3339, m.LastBackup); err == nil && at.After(newest) {
			newest, node = at, m.ID
		}
	}
	return newest, node
}

func known(is bool, value any) any {
	if !is {
		return "-"
	}
	return value
}

func tolerance(n *int) string {
	switch {
	case n == nil:
		return "-"
	case *n == 1:
		return "1 more voter"
	}
	return fmt.Sprintf("%d more voters", *n)
}

func canStop(m wire.Member) string {
	switch {
	case m.SafeToStop == nil:
		return "-"
	case *m.SafeToStop:
		return "yes"
	}
	return "no"
}

// state says how a member is, or how the node that answers reaches it.
func state(m wire.Member) string {
	switch {
	case m.Stopping:
		return "stopping"
	case m.Healthy && m.SlowMs > 0:
		return "slow"
	case m.Healthy && m.Reach != cluster.ReachCatchingUp:
		return "healthy"
	case m.Reach == "":
		return "unhealthy" // a server before this column
	}
	return m.Reach
}

// explain tells what is wrong, and what to do.
func explain(w io.Writer, s *wire.Cluster) {
	for _, paragraph := range s.Explain() {
		fmt.Fprintln(w)
		for _, line := range paragraph {
			cli.PrintLine(w, "%s", line)
		}
	}
}
