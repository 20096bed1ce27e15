package load

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
)

// PollReport is what `conclave bench crowd` prints. Bytes are those that one person has received, including the
// handshakes and frame headers, but not the headers of TCP and IP.
type PollReport struct {
	People        int     `json:"people"`
	JoinSeconds   float64 `json:"join_seconds"`
	VoteSeconds   float64 `json:"vote_seconds"`
	ResultSeconds float64 `json:"result_seconds"` // from the response to the last vote until all have the result
	JoinBytes     int64   `json:"join_bytes"`     // on average, while all join
	VoteBytes     int64   `json:"vote_bytes"`     // on average, from the first vote to the result
	MostBytes     int64   `json:"most_bytes"`     // of the person who received the most, in both phases
	mostVoteBytes int64   // likewise, from the first vote to the result

	QuietP99BeforeMs  float64 `json:"quiet_p99_before_ms,omitempty"`
	QuietP99JoiningMs float64 `json:"quiet_p99_joining_ms,omitempty"`
	QuietP99VotingMs  float64 `json:"quiet_p99_voting_ms,omitempty"`

	// Nodes has the CPU time of all nodes together, and the peak memory of the largest. It is nil if a node cannot be
	// asked.
	Nodes *Usage `json:"nodes,omitempty"`
}

// Usage is what processes have used.
type Usage struct {
	CPUSeconds  float64 `json:"cpu_seconds"`
	MemoryBytes float64 `json:"memory_bytes"` // resident
}

func (r *PollReport) table(w io.Writer) {
	cli.Row(w, "people", r.People)
	cli.Row(w, "all have joined after", rounded(r.JoinSeconds*1e6))
	cli.Row(w, "all have voted after", rounded(r.VoteSeconds*1e6))
	cli.Row(w, "all have the result", fmt.Sprintf("%v after the last vote", rounded(r.ResultSeconds*1e6)))
	cli.Row(w, "received by each", fmt.Sprintf("%.1f kB while all join, %.1f kB while all vote; at most %.1f kB in all",
		float64(r.JoinBytes)/1e3, float64(r.VoteBytes)/1e3, float64(r.MostBytes)/1e3))
	if r.QuietP99BeforeMs > 0 {
		cli.Row(w, "p99 of a quiet room", fmt.Sprintf("%v before, %v while all join, %v while all vote",
			rounded(r.QuietP99BeforeMs*1e3), rounded(r.QuietP99JoiningMs*1e3), rounded(r.QuietP99VotingMs*1e3)))
	}
	if r.Nodes == nil {
		cli.Row(w, "nodes", "unknown: this caller cannot read /metrics of every server")
		return
	}
	cli.Row(w, "CPU time of all nodes", rounded(r.Nodes.CPUSeconds*1e6))
	cli.Row(w, "peak memory of a node", fmt.Sprintf("%.0f MB", r.Nodes.MemoryBytes/1e6))
}

// watchUsage reads the nodes' usage every second, so that a node that dies counts with its last figures. stop returns
// what they have used since, or nil if one of them could not be read at the start.
func watchUsage(nodes []func() (Usage, error)) (stop func() *Usage) {
	last := make([]float64, len(nodes))
	for i, read := range nodes {
		first, err := read()
		if err != nil {
			return func() *Usage { return nil }
		}
		last[i] = first.CPUSeconds
	}
	used := new(Usage)
	ctx, cancel := context.WithCancel(context.Background())
	var reading sync.WaitGroup
	reading.Go(func() {
		for more := true; more; {
			more = wait(ctx, time.Now().Add(time.Second))
			for i, read := range nodes {
				if now, err := read(); err == nil {
					used.CPUSeconds += max(0, now.CPUSeconds-last[i]) // a restarted node begins at 0
					used.MemoryBytes, last[i] = max(used.MemoryBytes, now.MemoryBytes), now.CPUSeconds
				}
			}
		}
	})
	return func() *Usage {
		cancel()
		reading.Wait()
		return used
	}
}

// usageFromMetrics returns a function for each server that reads its usage from /metrics.
func usageFromMetrics(ctx context.Context, cfg client.Config) (nodes []func() (Usage, error)) {
	web := &http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		TLSClientConfig: cfg.TLS.Clone(), Proxy: http.ProxyFromEnvironment, DisableKeepAlives: true,
	}}
	for _, server := range cfg.Servers {
		nodes = append(nodes, func() (Usage, error) {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, strings.TrimSuffix(server, "/")+"/metrics", nil)
			if err != nil {
				return Usage{}, err
			}
			if token, err := tokenOf(ctx, cfg); err == nil && token != "" {
				req.Header.Set("Authorization", "Bearer "+token)
			}
			resp, err := web.Do(req)
			if err != nil {
				return Usage{}, err
			}
			defer resp.Body.Close()
			return parseUsage(resp.Body)
		})
	}
	return nodes
}

func tokenOf(ctx context.Context, cfg client.Config) (string, error) {
	if cfg.Token == nil {
		return "", nil
	}
	return cfg.Token(ctx)
}

func parseUsage(metrics io.Reader) (u Usage, err error) {
	wanted := map[string]*float64{
		"process_cpu_seconds_total": &u.CPUSeconds, "process_resident_memory_bytes": &u.MemoryBytes,
	}
	for lines := bufio.NewScanner(metrics); lines.Scan() && err == nil; {
		if name, value, _ := strings.Cut(lines.Text(), " "); wanted[name] != nil {
			*wanted[name], err = strconv.ParseFloat(value, 64)
			delete(wanted, name)
		}
	}
	if len(wanted) > 0 {
		return Usage{}, errors.New("the response has no figures of the process")
	}
	return u, err
}
