package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"conclave/access/token"
	"conclave/client"
	"conclave/cmd/conclave/load"
)

// secretBallot is the policy of the poll: guests can vote once, and see the counts but no vote.
const secretBallot = `{"roles":{"guest":{
	"join":true, "peers":true, "read":"question", "create":"vote/$user", "tally":"vote/*"}}}`

// crowdBench is "bench crowd". Every run has a fresh cluster.
type crowdBench struct {
	work, binary string
	crowd        load.Crowd
	kill         bool
	oneRow       bool
	args         []string
}

func benchCrowd(ctx context.Context, args []string) (err error) {
	b := crowdBench{args: args}
	f := flag.NewFlagSet("crowd", flag.ExitOnError)
	systems := f.String("systems", "conclave", "comma-separated `systems`: conclave, nats, etcd")
	sizes := f.String("people", "1000", "comma-separated `numbers` of people; a system stops at the first that fails")
	f.StringVar(&b.binary, "conclave", "", "`path` of the binary; empty: build it")
	f.StringVar(&b.crowd.Load, "load", "tally", "for Conclave: tally, object, lock or qa")
	f.BoolVar(&b.crowd.Plain, "plain", false, "for Conclave: watch everything, with whole values")
	f.DurationVar(&b.crowd.Over, "over", 10*time.Second, "time over which the votes are spread")
	f.BoolVar(&b.crowd.QuietRoom, "quiet-room", false, "also time writes that have nothing to do with the poll")
	f.BoolVar(&b.kill, "kill", false, "for Conclave: kill the leader half way")
	f.BoolVar(&b.oneRow, "one-row", false, "play one size in this process, and print no heading")
	_ = f.Parse(args) // it exits
	if b.work, err = os.MkdirTemp("", "conclave-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.work)
	if !b.oneRow {
		fmt.Println("| system | people | joined | result after | kB each: join, vote, most | CPU | memory |",
			"quiet p99 in ms: before, join, vote |")
	}
	for name := range strings.SplitSeq(*systems, ",") {
		if err := b.runSizes(ctx, name, *sizes); err != nil {
			return err
		}
	}
	return nil
}

// runSizes prints a row for each size. Only a failure of Conclave is an error.
func (b *crowdBench) runSizes(ctx context.Context, name, sizes string) error {
	s, play, err := b.system(name)
	if err != nil {
		return err
	}
	for size := range strings.SplitSeq(sizes, ",") {
		if b.crowd.People, err = strconv.Atoi(size); err != nil || b.crowd.People < 1 {
			return fmt.Errorf("-people: %q is no number of people", size)
		}
		if b.crowd.QuietRoom && s.name == product && !b.oneRow {
			if err := b.inOwnProcess(ctx, size); err != nil {
				return err
			}
			continue
		}
		var r *load.PollReport
		err := once(ctx, b.work, s, 5*time.Minute, func(ctx context.Context, cluster *running) (err error) {
			b.crowd.Nodes = cluster.usage()
			r, err = play(ctx, cluster)
			return err
		})
		if err != nil && s.name == product {
			return err
		} else if err != nil {
			fmt.Printf("| %s | %s | failed: %s |\n", s.name, size, strings.SplitN(err.Error(), "\n", 2)[0])
			return nil
		}
		quiet := "-"
		if b.crowd.QuietRoom {
			quiet = fmt.Sprintf("%.1f, %.1f, %.1f", r.QuietP99BeforeMs, r.QuietP99JoiningMs, r.QuietP99VotingMs)
		}
		fmt.Printf("| %s | %s | %.1f s | %.2f s | %.1f, %.1f, %.1f | %.2f s | %.0f MB | %s |\n",
			s.name, size, r.JoinSeconds, r.ResultSeconds,
			float64(r.JoinBytes)/1e3, float64(r.VoteBytes)/1e3, float64(r.MostBytes)/1e3,
			r.Nodes.CPUSeconds, r.Nodes.MemoryBytes/1e6, quiet)
	}
	return nil
}

// inOwnProcess prints a row of Conclave. The crowd lowers its priority for good, and later nodes must not inherit that.
func (b *crowdBench) inOwnProcess(ctx context.Context, size string) error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	own := []string{"-one-row", "-systems", "conclave", "-people", size, "-conclave", b.binary}
	row := exec.CommandContext(ctx, program, slices.Concat([]string{"crowd"}, b.args, own)...)
	row.Stdout, row.Stderr = os.Stdout, os.Stderr
	row.Cancel = func() error { return row.Process.Signal(os.Interrupt) } // so that it stops its nodes
	return row.Run()
}

// playPoll plays the poll on a running cluster.
type playPoll func(context.Context, *running) (*load.PollReport, error)

func (b *crowdBench) system(name string) (s *system, play playPoll, err error) {
	switch name {
	case "conclave":
		return b.conclave()
	case "nats":
		s, err = newNATS(b.work)
		return s, b.onPeer(joinNATS), err
	case "etcd":
		s, err = newEtcd(b.work)
		return s, b.onPeer(joinEtcd), err
	}
	return nil, nil, fmt.Errorf("-systems: there is no %q; want conclave, etcd, nats", name)
}

// conclave runs the nodes with tokens, and gives each person a user of its own.
func (b *crowdBench) conclave() (s *system, play playPoll, err error) {
	if b.binary == "" {
		if b.binary, err = buildConclave(b.work); err != nil {
			return nil, nil, err
		}
	}
	writer := b.binary
	if b.crowd.QuietRoom && b.oneRow { // the binary under test may be too old for that
		if writer, err = buildConclave(b.work); err != nil {
			return nil, nil, err
		}
	}
	keys, backend := filepath.Join(b.work, "keys.yaml"), filepath.Join(b.work, "operator.token")
	for path, text := range map[string]string{
		keys:                            "keys: [{id: bench, secret_file: secret, roles: [operator, guest]}]",
		filepath.Join(b.work, "secret"): rand.Text() + rand.Text(),
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return nil, nil, err
		}
	}
	sign := func(user, role string) (string, error) {
		claims := token.Claims{User: user, Role: role, Rooms: []string{"*"}, Lifetime: time.Hour}
		return token.Sign(keys, "bench", "", claims, token.Options{})
	}
	operator, err := sign("operator", "operator")
	if err == nil {
		err = os.WriteFile(backend, []byte(operator), 0o600)
	}
	if err == nil && b.crowd.Load == "qa" {
		err = b.prepareQA(keys, sign)
	}
	shape := conclaveShape{voters: nodes, flags: []string{"--auth", "jwt", "--keys", keys, "--development"}}
	shape.token = func(context.Context) (string, error) { return operator, nil }
	b.crowd.Token = func(person int) (string, error) { return sign(load.UserOf(person), "guest") }
	return conclaveSystem(b.binary, shape), func(ctx context.Context, r *running) (*load.PollReport, error) {
		if b.crowd.Load == "tally" && !b.crowd.Plain { // the other loads have the built-in roles
			if err := setSecretBallot(ctx, client.Config{Servers: r.servers, Token: shape.token}); err != nil {
				return nil, err
			}
		}
		if b.kill {
			b.crowd.HalfWay = r.killLeader
		}
		b.crowd.QuietCommand = []string{
			writer, "bench", "crowd", "--server", strings.Join(r.servers, ","), "--token-file", backend,
		}
		return b.crowd.Run(ctx, r.servers, backend)
	}, err
}

func setSecretBallot(ctx context.Context, cfg client.Config) error {
	h, err := client.NewHTTP(cfg)
	if err != nil {
		return err
	}
	defer h.Close()
	// The rules that know the right tally may not have begun yet.
	return eventually(ctx, "set the policy", func(ctx context.Context) error {
		_, err := h.SetPolicy(ctx, "*", json.RawMessage(secretBallot), nil)
		return err
	})
}

func (r *running) killLeader(ctx context.Context) error {
	leader, err := r.leader(ctx)
	if err == nil {
		r.procs[leader].kill()
	}
	return err
}

// usage returns a function for each node that reads its CPU time and peak memory.
func (r *running) usage() (nodes []func() (load.Usage, error)) {
	for _, p := range r.procs {
		nodes = append(nodes, func() (load.Usage, error) {
			cpu, err := p.cpu()
			if err != nil {
				return load.Usage{}, err
			}
			_, most, err := p.memory()
			return load.Usage{CPUSeconds: cpu.Seconds(), MemoryBytes: most}, err
		})
	}
	return nodes
}
