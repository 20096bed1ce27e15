package commands

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cluster"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// newDebug makes `conclave debug`.
func newDebug() *cobra.Command {
	var conn cli.Connection
	record := 5 * time.Second
	cmd := &cobra.Command{
		Use:   "debug [FILE]",
		Short: "Collect diagnostics for a bug report from all nodes",
		Long: `Collect diagnostics from all nodes in one archive (.tar.gz): status, settings, metrics,
profiles and recent log lines. The nodes keep serving in the meantime. If a node does
not respond, the archive records the reason.

Like the logs, the archive contains the names of rooms, users and machines. It contains
no entries, tokens, keys or passwords. If FILE is -, it is written to standard output.

On Kubernetes, keep kubectl port-forward -n conclave conclave-0 7600 running in a second
terminal, and use the second example.

With --json, it prints {file, bytes, nodes}, where nodes has "ok" for each id, or why there
is no report.`,
		Example: `  conclave debug --server n1.internal --ca ca.crt
  conclave debug --server localhost:7600 --ca certs/ca.crt --operator-key operator.key`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if record < time.Second || record > cluster.MaxRecording {
				return cli.Usagef("--duration: want 1s to %v, got %v", cluster.MaxRecording, record)
			}
			now := time.Now().UTC()
			name := "conclave-debug-" + now.Format("20060102T150405Z")
			file := name + ".tar.gz"
			if len(args) == 1 {
				file = args[0]
			}
			if err := cli.CheckNewFile(file); err != nil && file != "-" {
				return err
			}
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			c := &debugCollection{conn: &conn, record: record, progress: cmd.ErrOrStderr()}
			if err := c.collect(ctx); err != nil {
				return err
			}
			packed, err := c.pack(name, now)
			if err != nil {
				return err
			}
			if file == "-" {
				_, err := cmd.OutOrStdout().Write(packed)
				return err
			}
			if err := writeNew(file, packed); err != nil {
				return err
			}
			line := debugLine{file, len(packed), c.outcomes}
			return conn.Print(cmd.OutOrStdout(), line, func(w io.Writer) { fmt.Fprintln(w, file) })
		},
	}
	conn.Flags(cmd)
	cmd.Flags().DurationVar(&record, "duration", record, "how long the nodes record their CPU profiles, at most 1m")
	return cmd
}

// debugLine is what --json prints.
type debugLine struct {
	File  string            `json:"file"`
	Bytes int               `json:"bytes"`
	Nodes map[string]string `json:"nodes"` // "ok" or why there is no report
}

// writeNew writes a file that only its owner can read. An existing one is not replaced.
func writeNew(path string, content []byte) error {
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return &cli.UsageError{Err: err}
	}
	_, err = file.Write(content)
	return errors.Join(err, file.Close())
}

// debugCollection collects the reports of all nodes.
type debugCollection struct {
	conn     *cli.Connection
	record   time.Duration
	progress io.Writer

	status   *wire.Cluster
	reports  map[string][]byte // by node
	outcomes map[string]string // by node: "ok" or why there is no report
}

// collect asks all members at the same time. If one server cannot reach a member, the next one is asked.
func (c *debugCollection) collect(ctx context.Context) (err error) {
	if c.status, err = askCluster(ctx, c.conn); err != nil {
		return err
	}
	all, err := c.conn.Each()
	if err != nil {
		return err
	}
	var nodes []string
	for _, m := range c.status.Members {
		nodes = append(nodes, m.ID)
	}
	var servers []*client.HTTP // those that answer
	for _, h := range all {
		defer h.Close()
		if node := nodeAt(ctx, h); node != "" {
			servers, nodes = append(servers, h), append(nodes, node) // it may be no member yet, or any more
		}
	}
	if len(servers) == 0 {
		return wire.Errorf(wire.Unavailable, "no server responds any more")
	}
	slices.Sort(nodes)
	nodes = slices.Compact(nodes)
	fmt.Fprintf(c.progress, "asking %s; this takes %v\n", strings.Join(nodes, ", "), c.record)

	type answer struct {
		node   string
		report []byte
		err    error
	}
	answers := make(chan answer, len(nodes))
	for _, node := range nodes {
		go func() {
			report, err := c.ask(ctx, servers, node)
			answers <- answer{node, report, err}
		}()
	}
	c.reports, c.outcomes = map[string][]byte{}, map[string]string{}
	for range nodes {
		a := <-answers
		if a.err != nil {
			c.outcomes[a.node] = usertext.URLsIn(a.err.Error())
			cli.PrintLine(c.progress, "%s: no report: %v", a.node, c.outcomes[a.node])
			continue
		}
		c.reports[a.node], c.outcomes[a.node] = a.report, "ok"
		fmt.Fprintf(c.progress, "%s: %d KB\n", a.node, len(a.report)>>10)
	}
	return ctx.Err()
}

// nodeAt returns the id of a server's node, or "" if it does not answer. A node that has had no leader since its start
// refuses the request, but names itself.
func nodeAt(ctx context.Context, h *client.HTTP) (node string) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	info, err := h.Info(ctx)
	if err == nil {
		return info.Node
	}
	if refused := (*wire.Error)(nil); errors.As(err, &refused) {
		node, _ = refused.Details["node"].(string)
	}
	return node
}

// ask returns the report of one node, from the first server that has it.
func (c *debugCollection) ask(ctx context.Context, servers []*client.HTTP, node string) ([]byte, error) {
	var errs []error
	for _, h := range servers {
		asking, cancel := context.WithTimeout(ctx, c.record+2*cluster.MaxRecording)
		var report bytes.Buffer
		err := h.DebugReport(asking, node, c.record, &report)
		cancel()
		if err == nil {
			return report.Bytes(), nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// pack makes one archive of all reports, with a folder for each node.
func (c *debugCollection) pack(folder string, now time.Time) ([]byte, error) {
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	to := tar.NewWriter(zip)
	add := func(name string, content []byte) error {
		head := tar.Header{Name: folder + "/" + name, Mode: 0o600, Size: int64(len(content)), ModTime: now}
		if err := to.WriteHeader(&head); err != nil {
			return err
		}
		_, err := to.Write(content)
		return err
	}
	about, err := json.MarshalIndent(struct {
		At      time.Time         `json:"at"`
		Version string            `json:"version"` // of this program
		Nodes   map[string]string `json:"nodes"`
		Cluster *wire.Cluster     `json:"cluster"`
	}{now, cli.Version, c.outcomes, c.status}, "", "  ")
	if err != nil {
		return nil, err
	}
	if err := add("cluster.json", about); err != nil {
		return nil, err
	}
	for _, node := range slices.Sorted(maps.Keys(c.outcomes)) {
		report := c.reports[node]
		if report == nil {
			if err := add(node+"/no-report.txt", []byte(c.outcomes[node]+"\n")); err != nil {
				return nil, err
			}
			continue
		}
		if err := EachFile(report, func(name string, content []byte) error {
			return add(node+"/"+filepath.Base(name), content)
		}); err != nil {
			return nil, fmt.Errorf("the report of %s: %w", node, err)
		}
	}
	if err := errors.Join(to.Close(), zip.Close()); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}

// EachFile calls f with each file of a .tar.gz.
func EachFile(packed []byte, f func(name string, content []byte) error) error {
	zip, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return err
	}
	for from := tar.NewReader(zip); ; {
		head, err := from.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		content, err := io.ReadAll(from)
		if err != nil {
			return err
		}
		if err := f(head.Name, content); err != nil {
			return err
		}
	}
}
