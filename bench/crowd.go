package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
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
}

func benchCrowd(ctx context.Context, args []string) (err error) {
	var b crowdBench
	f := flag.NewFlagSet("crowd", flag.ExitOnError)
	systems := f.String("systems", "conclave", "comma-separated `systems`: conclave, nats, etcd")
	sizes := f.String("people", "1000", "comma-separated `numbers` of people; a system stops at the first that fails")
	f.StringVar(&b.binary, "conclave", "", "`path` of the binary; empty: build it")
	f.StringVar(&b.crowd.Load, "load", "tally", "for Conclave: tally, object or lock")
	f.BoolVar(&b.crowd.Plain, "plain", false, "for Conclave: watch everything, with whole values")
	f.DurationVar(&b.crowd.Over, "over", 10*time.Second, "time over which the votes are spread")
	f.BoolVar(&b.crowd.QuietRoom, "quiet-room", false, "also time writes that have nothing to do with the poll")
	f.BoolVar(&b.kill, "kill", false, "for Conclave: kill the leader half way")
	_ = f.Parse(args) // it exits
	if b.work, err = os.MkdirTemp("", "conclave-bench-"); err != nil {
		return err
	}
	defer os.RemoveAll(b.work)
	fmt.Println("| system | people | joined | result after | kB each: join, vote, most | CPU | memory |",
		"quiet p99 in ms: before, join, vote |")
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
	shape := conclaveShape{voters: nodes, flags: []string{"--auth", "jwt", "--keys", keys}}
	shape.token = func(context.Context) (string, error) { return operator, nil }
	b.crowd.Token = func(person int) (string, error) { return sign(load.UserOf(person), "guest") }
	return conclaveSystem(b.binary, shape), func(ctx context.Context, r *running) (*load.PollReport, error) {
		if b.crowd.Load == "tally" && !b.crowd.Plain { // the other loads have the default policy
			if err := setSecretBallot(ctx, client.Config{Servers: r.servers, Token: shape.token}); err != nil {
				return nil, err
			}
		}
		if b.kill {
			b.crowd.HalfWay = r.killLeader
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
