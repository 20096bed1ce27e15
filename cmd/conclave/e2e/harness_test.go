// Package e2e has the system tests: real processes under load and faults, earlier releases, the deployment files and
// the commands in the manual.
package e2e

import (
	"bytes"
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"conclave/client"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

// binary is the program under test, built once for all tests.
var binary string

func TestMain(m *testing.M) {
	if os.Getenv("HOSTILE") != "" { // this process needs no other program
		os.Exit(m.Run())
	}
	// These tests mostly wait for their nodes, so two share a core. The command line can still say otherwise.
	_ = flag.Set("test.parallel", strconv.Itoa(2*runtime.GOMAXPROCS(0)))
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "conclave-e2e-")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		if os.Getenv("TLS") != "" {
			allCertificates = filepath.Join(dir, "certs")
			http.DefaultTransport.(*http.Transport).TLSClientConfig = &tls.Config{InsecureSkipVerify: true}
		}
		// A program with the race detector sleeps for a second before it exits, and these tests start hundreds.
		os.Setenv("GORACE", "atexit_sleep_ms=0 "+os.Getenv("GORACE"))
		binary = filepath.Join(dir, "conclave")
		if runtime.GOOS == "windows" {
			binary += ".exe"
		}
		args := []string{"build", "-ldflags", "-X main.version=e2e", "-o", binary}
		if raceEnabled {
			args = append(args, "-race")
		}
		build := exec.CommandContext(context.Background(), "go", append(args, "..")...)
		build.Stdout, build.Stderr = os.Stderr, os.Stderr
		if err := build.Run(); err != nil {
			fmt.Fprintln(os.Stderr, "build the program under test:", err)
			return 1
		}
		return m.Run()
	}())
}

// allCertificates is a folder with the certificates of all nodes. With TLS=on in the environment the clusters of all
// tests use them; otherwise it is "", and only the tests of TLS have certificates.
var allCertificates string

// patience bounds every wait of these tests. It is generous, since machines are
// slow and shared: no test passes or fails by how long something took.
const patience = 60 * time.Second

// eventually waits for a condition.
func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	if !within(patience, condition) {
		t.Fatalf("%s: not within %v", what, patience)
	}
}

// within looks at a condition again and again, the more seldom the longer it takes,
// and reports whether it came true.
func within(limit time.Duration, condition func() bool) bool {
	for begun := time.Now(); ; {
		if condition() {
			return true
		}
		waited := time.Since(begun)
		if waited > limit {
			return false
		}
		time.Sleep(min(20*time.Millisecond+waited/20, 200*time.Millisecond))
	}
}

// testNode is one `conclave serve` process, and its data across restarts.
type testNode struct {
	t              *testing.T
	id, http, peer string
	args           []string
	within         []string // what the process is started by, in place of this one
	admin          string   // the URL at which the test asks, if that is not the client port
	program        string   // of another version; "" is the one under test
	data           string
	ca             string             // the file by which clients know the node, "" without TLS
	token          client.TokenSource // of the test's own requests
	log            lockedBuffer
	began          int // where the log of the last start begins

	cmd   *exec.Cmd     // nil when the process does not run
	ended chan struct{} // closed when the process has ended, of err
	err   error
}

// lockedBuffer collects the output of processes.
type lockedBuffer struct {
	mu  sync.Mutex
	buf bytes.Buffer
}

func (b *lockedBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.Write(p)
}

func (b *lockedBuffer) String() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.buf.String()
}

// testCluster is a cluster of processes on loopback.
type testCluster struct {
	t     *testing.T
	nodes []*testNode
}

// startCluster starts n nodes that found a cluster together and waits until all
// of them serve.
func startCluster(t *testing.T, n int, args ...string) *testCluster {
	t.Helper()
	c := prepareCluster(t, n)
	c.found(args...)
	return c
}

// prepareCluster makes n nodes, to be changed before they found a cluster.
func prepareCluster(t *testing.T, n int) *testCluster {
	t.Helper()
	c := &testCluster{t: t}
	for i := range n {
		c.add(fmt.Sprintf("n%d", i+1))
	}
	return c
}

// found starts all nodes, each with its own flags and these, and waits until all
// serve.
func (c *testCluster) found(args ...string) {
	c.t.Helper()
	var peers []string
	for _, node := range c.nodes {
		peers = append(peers, node.dialled())
	}
	for _, node := range c.nodes {
		node.args = slices.Concat([]string{
			"--bootstrap-expect", strconv.Itoa(len(c.nodes)), "--join", strings.Join(peers, ","),
		}, args, node.args)
		node.start()
	}
	for _, node := range c.nodes {
		node.ready()
	}
}

// dialled is the address at which other nodes find the node.
func (n *testNode) dialled() string {
	if i := slices.Index(n.args, "--peer-advertise"); i >= 0 {
		return n.args[i+1]
	}
	return n.peer
}

// add makes a node that is not started yet.
func (c *testCluster) add(id string, args ...string) *testNode {
	node := &testNode{
		t: c.t, id: id, args: args,
		http: freeAddr(c.t), peer: freeAddr(c.t),
		data: filepath.Join(c.t.TempDir(), id),
	}
	if allCertificates != "" && !slices.Contains(args, "--cert") {
		if code, _, errs := certNew(c.t, allCertificates, "--nodes", id); code != cli.ExitDone {
			c.t.Fatal(errs)
		}
		node.args = append(node.args, "--cert", filepath.Join(allCertificates, id+".pem"))
		node.ca = filepath.Join(allCertificates, trustedFile)
	}
	c.nodes = append(c.nodes, node)
	c.t.Cleanup(func() {
		node.kill()
		if c.t.Failed() {
			log := node.log.String()
			c.t.Logf("log of %s (its end):\n%s", id, log[max(0, len(log)-6000):])
		}
	})
	return node
}

// start starts the node's process.
func (n *testNode) start() {
	n.t.Helper()
	args := append([]string{"serve", "--id", n.id, "--data", n.data, "--http", n.http, "--peer", n.peer, "--log-level", "info"}, n.args...)
	command := slices.Concat(n.within, []string{cmp.Or(n.program, binary)}, args)
	n.cmd = exec.Command(command[0], command[1:]...)
	n.cmd.SysProcAttr = cli.ChildAttr()
	if !slices.Contains(args, "--auth") {
		n.cmd.Env = append(os.Environ(), cli.Variable("auth")+"=none")
	}
	n.began = len(n.log.String())
	n.cmd.Stdout, n.cmd.Stderr = &n.log, &n.log
	if err := n.cmd.Start(); err != nil {
		n.t.Fatal(err)
	}
	cmd, ended := n.cmd, make(chan struct{})
	n.ended = ended
	go func() {
		n.err = cmd.Wait()
		close(ended)
	}()
}

// ready waits until the node serves.
func (n *testNode) ready() {
	n.t.Helper()
	h := n.http1()
	defer h.Close()
	eventually(n.t, n.id+" serves", func() bool {
		select {
		case <-n.ended:
			n.t.Fatalf("%s ended: %v", n.id, n.err)
		default:
		}
		ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Second)
		defer cancel()
		_, err := h.Rooms(ctx, client.Limit(1)) // a linearizable read
		return err == nil
	})
}

// openRoom opens a persistent room, such as one for the locks of jobs.
func (n *testNode) openRoom(room string) {
	n.t.Helper()
	h := n.http1()
	defer h.Close()
	_, err := h.OpenRoom(n.t.Context(), room, client.Lasting())
	noError(n.t, err)
}

// kill ends the process as a power failure would.
func (n *testNode) kill() {
	if n.cmd == nil {
		return
	}
	n.cmd.Process.Kill()
	<-n.ended
	n.cmd = nil
}

// stop ends the process in order and returns its exit code.
func (n *testNode) stop() int {
	n.t.Helper()
	n.signal(syscall.SIGTERM)
	return n.wait()
}

// wait waits until the process has ended, and returns its exit code.
func (n *testNode) wait() int {
	n.t.Helper()
	select {
	case <-n.ended:
		n.cmd = nil
		if n.err != nil {
			return cli.ExitStatus(n.err)
		}
		return 0
	case <-time.After(patience):
		n.t.Fatalf("%s did not end within %v", n.id, patience)
		return -1
	}
}

func (n *testNode) signal(sig syscall.Signal) {
	n.t.Helper()
	if err := n.cmd.Process.Signal(sig); err != nil {
		n.t.Fatalf("%v to %s: %v", sig, n.id, err)
	}
}

// url is where the node serves clients.
func (n *testNode) url() string {
	if n.ca != "" {
		return "https://" + n.http
	}
	return "http://" + n.http
}

// http1 is a client that asks this node only, once.
func (n *testNode) http1() *client.HTTP {
	cfg := clientConfig(n.t, cmp.Or(n.admin, n.url()))
	cfg.Patience, cfg.TLS, cfg.Token = -1, n.trusted(), n.token
	return newClient(n.t, cfg)
}

// trusted has the authority of the node's certificate; nil without one.
func (n *testNode) trusted() *tls.Config {
	if n.ca == "" {
		return nil
	}
	return trusting(n.t, n.ca)
}

func newHTTP(t *testing.T, patience time.Duration, servers ...string) *client.HTTP {
	cfg := clientConfig(t, servers...)
	cfg.Patience = patience
	return newClient(t, cfg)
}

func newClient(t *testing.T, cfg client.Config) *client.HTTP {
	t.Helper()
	h, err := client.NewHTTP(cfg)
	if err != nil {
		t.Fatal(err)
	}
	return h
}

// clientConfig is how all tests reach nodes.
func clientConfig(t *testing.T, servers ...string) client.Config {
	t.Helper()
	cfg := client.Config{Servers: servers, DialContext: dialNode}
	if allCertificates != "" {
		cfg.TLS = trusting(t, filepath.Join(allCertificates, trustedFile))
	}
	return cfg
}

// trusting has the authorities of a file.
func trusting(t *testing.T, file string) *tls.Config {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	authorities := x509.NewCertPool()
	authorities.AppendCertsFromPEM(text)
	return &tls.Config{RootCAs: authorities}
}

// dialNode reaches nodes on loopback, and in namespaces of this test's own.
func dialNode(ctx context.Context, network, addr string) (net.Conn, error) {
	host, _, _ := net.SplitHostPort(addr)
	if dial, ok := elsewhere.Load(host); ok {
		return dial.(func(context.Context, string, string) (net.Conn, error))(ctx, network, addr)
	}
	d := net.Dialer{Timeout: 3 * time.Second, KeepAlive: 10 * time.Second}
	return d.DialContext(ctx, network, addr)
}

// elsewhere has, for hosts that are not on loopback, how they are dialled.
var elsewhere sync.Map

// urls are all nodes' URLs, beginning with that of the i-th.
func (c *testCluster) urls(i int) []string {
	var urls []string
	for _, n := range c.nodes {
		urls = append(urls, n.url())
	}
	return slices.Concat(urls[i:], urls[:i])
}

// http is a client that goes on at another node for as long as these tests wait,
// beginning with the i-th.
func (c *testCluster) http(i int) *client.HTTP {
	h := newHTTP(c.t, patience, c.urls(i)...)
	c.t.Cleanup(func() { h.Close() })
	return h
}

// node finds a node by its id.
func (c *testCluster) node(id string) *testNode {
	i := slices.IndexFunc(c.nodes, func(n *testNode) bool { return n.id == id })
	if i < 0 {
		c.t.Fatalf("no node %q", id)
	}
	return c.nodes[i]
}

// leader waits until a node leads that those given (all that run, by default)
// agree on, and returns it.
func (c *testCluster) leader(among ...*testNode) *testNode {
	c.t.Helper()
	if among == nil {
		for _, n := range c.nodes {
			if n.cmd != nil {
				among = append(among, n)
			}
		}
	}
	var leader *testNode
	eventually(c.t, "the nodes agree on a leader", func() bool {
		leader = nil
		for _, n := range among {
			s := n.status()
			if s == nil || s.Leader == nil || leader != nil && leader.id != *s.Leader {
				return false
			}
			leader = c.node(*s.Leader)
		}
		return slices.Contains(among, leader)
	})
	return leader
}

// status is the cluster as the node sees it, nil when it does not answer.
func (n *testNode) status() *wire.Cluster {
	h := n.http1()
	defer h.Close()
	ctx, cancel := context.WithTimeout(n.t.Context(), 5*time.Second)
	defer cancel()
	s, err := h.Cluster(ctx)
	if err != nil {
		return nil
	}
	return s
}

// member finds a member in the status that a node gives; the zero Member if it is not there.
func (n *testNode) member(id string) (m wire.Member) {
	if s := n.status(); s != nil {
		for _, m := range s.Members {
			if m.ID == id {
				return m
			}
		}
	}
	return m
}

// conclave runs the command line client against some servers.
func (c *testCluster) conclave(servers []string, args ...string) (stdout, stderr string, code int) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), patience)
	defer cancel()
	var out, errs bytes.Buffer
	args = append(args, "--server", strings.Join(servers, ","))
	if allCertificates != "" && !slices.Contains(args, "--ca") {
		args = append(args, "--ca", filepath.Join(allCertificates, trustedFile))
	}
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		code = cli.ExitStatus(err)
	}
	return out.String(), errs.String(), code
}
