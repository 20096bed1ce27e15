package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"conclave/client"
)

// conclaveRooms is how many rooms the clients of a workload share, unless the workload uses only one.
const conclaveRooms = 64

// longLife keeps rooms and their entries while there are no clients.
var longLife = time.Hour

// conclaveShape describes a cluster of Conclave.
type conclaveShape struct {
	voters, replicas int
	rooms            int // opened at the start, for the clients that dial
	flags            []string
	token            client.TokenSource // of an operator, if the flags ask for tokens
	secure           bool               // like defaults, and with TLS
	defaults         bool               // with tokens, and no lifted limits; only for dialApp
}

// newConclave builds Conclave from the source around this module.
func newConclave(bin string, flags ...string) (*system, error) {
	path, err := buildConclave(bin)
	if err != nil {
		return nil, err
	}
	return conclaveSystem(path, conclaveShape{voters: nodes, rooms: conclaveRooms, flags: flags}), nil
}

// buildConclave builds the program in its own module. This one lacks some of its dependencies, and has others in
// other versions.
func buildConclave(bin string) (path string, err error) {
	path = filepath.Join(bin, "conclave")
	build := exec.Command("go", "build", "-C", "..", "-o", path, "./cmd/conclave")
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build conclave: %w\n%s", err, out)
	}
	return path, nil
}

// conclaveSystem returns the system that runs the program at path.
func conclaveSystem(path string, shape conclaveShape) *system {
	s := &system{name: "Conclave", version: gitVersion(), nodes: shape.voters + shape.replicas}
	s.learnsDistance = 4500 * time.Millisecond // the least of eight heartbeats
	if !shape.defaults {
		defaults := conclaveShape{voters: shape.voters, flags: shape.flags, defaults: true}
		s.defaults = conclaveSystem(path, defaults)
		defaults.secure = true
		s.secure = conclaveSystem(path, defaults)
	}
	s.plan = func(dir string, clients, peers []int) (*running, error) {
		r := &running{}
		r.fill = r.fillRooms
		scheme, cfg := "http", client.Config{Token: shape.token}
		var certErr, keyErr error
		if shape.secure {
			scheme = "https"
			cfg.TLS, certErr = writeCertificates(dir)
		}
		if shape.defaults {
			cfg.Token, keyErr = writeKeys(dir)
		}
		if err := errors.Join(certErr, keyErr); err != nil {
			return nil, err
		}
		var join []string
		for i := range s.nodes {
			r.servers = append(r.servers, fmt.Sprintf("%s://127.0.0.1:%d", scheme, clients[i]))
			join = append(join, fmt.Sprintf("127.0.0.1:%d", peers[i]))
		}
		for i := range s.nodes {
			id := fmt.Sprintf("n%d", i)
			p := &process{path: path, log: filepath.Join(dir, id+".log"), data: filepath.Join(dir, id), args: []string{
				"serve", "--id", id, "--data", filepath.Join(dir, id), "--auth", "none", // unless a later flag says jwt
				"--http", strings.TrimPrefix(r.servers[i], scheme+"://"), "--peer", join[i],
			}}
			if !shape.defaults {
				p.args = append(p.args, "--log-level", "warn", "--profiles", unlimited, "--address-share", "100")
			}
			if i < shape.voters {
				voters := strings.Join(join[:shape.voters], ",")
				p.args = append(p.args, "--bootstrap-expect", strconv.Itoa(shape.voters), "--join", voters)
			} else {
				p.args = append(p.args, "--replica", "--join", strings.Join(join, ","))
			}
			if shape.secure {
				p.args = append(p.args, "--cert", certFile(dir, i))
			}
			if shape.defaults {
				p.args = append(p.args, "--auth", "jwt", "--keys", keysFile(dir))
			}
			p.args = append(p.args, shape.flags...)
			r.procs = append(r.procs, p)
		}
		cfg.Servers = r.servers
		admin, err := client.NewHTTP(cfg)
		if err != nil {
			return nil, err
		}
		shared := &conclavePool{conns: map[int]*conclaveConn{}}
		r.close = func() {
			shared.close()
			_ = admin.Close()
		}
		r.dial = func(ctx context.Context, i int) (session, error) {
			c, err := shared.get(i%r.share, func() (*conclaveConn, error) { return openConclave(ctx, r.servers, i) })
			if err != nil {
				return nil, err
			}
			return &conclaveSession{conn: c, name: roomName(i % r.share), seen: map[string]uint64{}}, nil
		}
		r.dialBackend = func(_ context.Context, i int) (session, error) { return dialConclaveHTTP(cfg, i) }
		r.dialApp = func(ctx context.Context, i int, c appClient) (app, error) { return dialConclaveApp(ctx, cfg, i, c) }
		r.ready = func(ctx context.Context) error {
			for i := range r.servers {
				if err := serves(ctx, r.servers[i], cfg.TLS); err != nil {
					return err
				}
			}
			for i := range shape.rooms {
				_, err := admin.OpenRoom(ctx, roomName(i),
					client.Profile("large"), client.IdleTimeout(longLife), client.Linger(longLife))
				if err != nil {
					return err
				}
			}
			return nil
		}
		r.leader = func(ctx context.Context) (int, error) {
			c, err := admin.Cluster(ctx)
			if err != nil {
				return 0, err
			}
			if c.Leader == nil {
				return 0, errors.New("no leader")
			}
			return strconv.Atoi(strings.TrimPrefix(*c.Leader, "n"))
		}
		return r, nil
	}
	return s
}

// unlimited lifts the rates of the rooms' profile. The load comes from 12 peers, and would measure their rate limit.
const unlimited = `{"large":{"writes_per_s":10000,"writes_burst":100000}}`

// serves returns an error unless the node is ready.
func serves(ctx context.Context, server string, trust *tls.Config) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, server+"/readyz", nil)
	if err != nil {
		return err
	}
	web := http.Client{Transport: &http.Transport{TLSClientConfig: trust, DisableKeepAlives: true}}
	resp, err := web.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s is not ready: %s", server, resp.Status)
	}
	return nil
}

func roomName(i int) string { return fmt.Sprintf("bench-%d", i%conclaveRooms) }

// conclaveConn is a client that joins a room when it first reads or writes there. In each room it is a peer with its
// own socket.
type conclaveConn struct {
	client *client.Client

	mu    sync.Mutex
	rooms map[string]*client.Room
}

// openConclave makes connection i. It knows only one node, because the client would choose among several at random.
func openConclave(ctx context.Context, servers []string, i int) (*conclaveConn, error) {
	at := i % len(servers)
	c, err := client.Dial(ctx, client.Config{Servers: servers[at : at+1]})
	if err != nil {
		return nil, err
	}
	return &conclaveConn{client: c, rooms: map[string]*client.Room{}}, nil
}

func (c *conclaveConn) room(ctx context.Context, name string) (*client.Room, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rooms[name] == nil {
		r, err := c.client.Join(ctx, name, client.JoinOptions{})
		if err != nil {
			return nil, err
		}
		c.rooms[name] = r
	}
	return c.rooms[name], nil
}

// conclavePool has the connections that clients share.
type conclavePool struct {
	mu    sync.Mutex
	conns map[int]*conclaveConn
}

func (p *conclavePool) get(i int, open func() (*conclaveConn, error)) (*conclaveConn, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conns[i] == nil {
		c, err := open()
		if err != nil {
			return nil, err
		}
		p.conns[i] = c
	}
	return p.conns[i], nil
}

func (p *conclavePool) close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	var wg sync.WaitGroup
	for _, c := range p.conns {
		wg.Go(func() { _ = c.client.Close() })
	}
	wg.Wait()
}

// conclaveSession is one client. The keys that all clients share ("hot…") are in room 0, the others in its own room.
type conclaveSession struct {
	conn *conclaveConn
	own  bool   // the connection is not shared
	name string // of its room
	seen map[string]uint64
}

// dialConclave makes a client with its own connection.
func dialConclave(ctx context.Context, servers []string, i int, room string) (*conclaveSession, error) {
	c, err := openConclave(ctx, servers, i)
	if err != nil {
		return nil, err
	}
	return &conclaveSession{conn: c, own: true, name: room, seen: map[string]uint64{}}, nil
}

func (s *conclaveSession) of(ctx context.Context, key string) (*client.Room, error) {
	if strings.HasPrefix(key, "hot") {
		return s.conn.room(ctx, roomName(0))
	}
	return s.conn.room(ctx, s.name)
}

func (s *conclaveSession) put(ctx context.Context, key string, value []byte) error {
	r, err := s.of(ctx, key)
	if err == nil {
		_, err = r.Put(ctx, key, string(value))
	}
	return err
}

func (s *conclaveSession) get(ctx context.Context, key string) error {
	r, err := s.of(ctx, key)
	if err == nil {
		_, err = r.Get(ctx, key)
	}
	if errors.Is(err, client.ErrNotFound) {
		return nil
	}
	return err
}

// list reads a page of the room's store. It is an error if the page does not have the wanted number of entries.
func (s *conclaveSession) list(ctx context.Context, after string, limit, want int) error {
	r, err := s.of(ctx, after)
	if err != nil {
		return err
	}
	page, err := r.List(ctx, client.After(after), client.Limit(limit))
	if err == nil && len(page.Entries) != want {
		err = fmt.Errorf("a list of %s after %s has %d entries, want %d", s.name, after, len(page.Entries), want)
	}
	return err
}

func (s *conclaveSession) cas(ctx context.Context, key string, value []byte) (bool, error) {
	r, err := s.of(ctx, key)
	if err != nil {
		return false, err
	}
	w, err := r.Put(ctx, key, string(value), client.IfRev(s.seen[key]))
	var now *client.ConflictError
	if errors.As(err, &now) {
		s.seen[key] = now.Rev
		return false, nil
	}
	if err != nil {
		return false, err
	}
	s.seen[key] = w.Rev
	return true, nil
}

func (s *conclaveSession) lock(ctx context.Context, key string) (func() error, error) {
	r, err := s.of(ctx, key)
	if err != nil {
		return nil, err
	}
	l, err := r.Lock(ctx, key, client.TTL(60*time.Second))
	if err != nil {
		return nil, err
	}
	return func() error { return l.Unlock(ctx) }, nil
}

func (s *conclaveSession) watch(ctx context.Context, key string, f func([]byte), gap func()) error {
	// Subscribers observe the room. They are no peers.
	r, err := s.conn.client.Observe(ctx, roomName(0), nil)
	if err != nil {
		return err
	}
	w, err := r.Watch(ctx, client.Keys(key))
	if err != nil {
		_ = r.Close()
		return err
	}
	started := make(chan struct{})
	go func() {
		defer r.Close() // not the client, which may be shared
		begun := false
		for {
			u, err := w.Next(ctx)
			if err != nil {
				return
			}
			if u.Reset != "" && begun {
				gap()
			}
			if !begun {
				begun = true
				close(started)
			}
			for i := range u.Events {
				if u.Events[i].Type == "put" {
					v := u.Events[i].Value
					f(v[1 : len(v)-1]) // of a JSON string without escapes
				}
			}
		}
	}()
	select {
	case <-started:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (s *conclaveSession) close() {
	if s.own {
		_ = s.conn.client.Close()
	}
}

// gitVersion returns the commit that is measured.
func gitVersion() string {
	out, err := exec.Command("git", "rev-parse", "--short", "HEAD").Output()
	if err != nil {
		return "unknown"
	}
	return strings.TrimSpace(string(out))
}
