package tcp

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"conclave/cluster"
	"conclave/cluster/cert"
)

func newAuthority(t testing.TB, cluster string) *cert.Authority {
	t.Helper()
	a, err := cert.NewAuthority(cluster, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// issue writes the file of a node.
func issue(t testing.TB, a *cert.Authority, path, node string, trusted []byte) {
	t.Helper()
	text, err := a.Issue(node, nil, trusted, time.Now())
	if err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func trustedPEM(t testing.TB, a *cert.Authority) []byte {
	t.Helper()
	text, err := a.Trusted(nil)
	if err != nil {
		t.Fatal(err)
	}
	return text
}

func openCertificate(t testing.TB, a *cert.Authority, node string, trusted []byte) *cert.Node {
	t.Helper()
	path := filepath.Join(t.TempDir(), node+".pem")
	issue(t, a, path, node, trusted)
	c, err := cert.OpenNode(path, a.Cluster(), nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// newSecureNode opens a node with a certificate; nil leaves it without.
func newSecureNode(t testing.TB, name string, c *cert.Node) *tcpNode {
	return newTCPNode(t, cluster.Identity{Node: name, Dir: "1"}, listen(t), Options{Certificate: c}, echoRequest)
}

// newSecurePair is newTCPPair with certificates.
func newSecurePair(t testing.TB) (a, b *tcpNode) {
	ca := newAuthority(t, "prod")
	a, b = newSecureNode(t, "a", openCertificate(t, ca, "a", nil)), newSecureNode(t, "b", openCertificate(t, ca, "b", nil))
	a.knows(b)
	b.knows(a)
	return a, b
}

func TestNetwork_nodes_reach_each_other_over_TLS(t *testing.T) {
	a, b := newSecurePair(t)
	if got, err := oneCall(t, a, b.id(), 1, []byte("x")); err != nil || string(got) != "x" {
		t.Errorf("channel: %q, %v", got, err)
	}
	if from, _, err := a.Dial(t.Context(), b.addr(), 1, nil); err != nil || from != b.self {
		t.Errorf("first contact: %v, %v", from, err)
	}
	conn, err := a.streams.Dial(raft.ServerAddress(b.id()), time.Minute)
	if err != nil {
		t.Fatalf("raft: %v", err)
	}
	conn.Close()
}

// lockedBuffer is a log that several goroutines write.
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

// Whoever is no node of the cluster gets through on neither side, and both sides learn why.
func TestNetwork_keeps_all_others_out(t *testing.T) {
	ca, other := newAuthority(t, "prod"), newAuthority(t, "prod")
	for name, c := range map[string]struct {
		cert       *cert.Node
		cluster    string // its name, as the nodes give it
		says, logs string
	}{
		"without a certificate": {nil, "prod", "does it want TLS?", "it does not use TLS"},
		"of another authority":  {openCertificate(t, other, "n2", trustedPEM(t, ca)), "prod", "refuses the certificate of this node", "unknown authority"},
		"of another cluster":    {openCertificate(t, ca, "n2", nil), "staging", `belongs to the cluster "prod", and this node to "staging"`, "another cluster"},
		"with its certificate":  {openCertificate(t, ca, "n2", nil), "prod", "", ""},
	} {
		var log lockedBuffer
		in := newTCPNode(t, cluster.Identity{Node: "n1", Dir: "1"}, listen(t), Options{
			Cluster: "prod", Certificate: openCertificate(t, ca, "n1", nil), Logger: slog.New(slog.NewTextHandler(&log, nil)),
		}, echoRequest)
		out := newTCPNode(t, cluster.Identity{Node: "n2", Dir: "1"}, listen(t),
			Options{Cluster: c.cluster, Certificate: c.cert}, echoRequest)
		in.knows(out)
		out.knows(in)
		_, err := oneCall(t, out, in.id(), 1, nil)
		if c.says == "" {
			if err != nil {
				t.Errorf("a node %s is kept out: %v", name, err)
			}
			continue
		}
		if err == nil || !strings.Contains(err.Error(), c.says) {
			t.Errorf("a node %s learns %v, want %q", name, err, c.says)
		}
		pollUntil(t, "the log says "+c.logs, func() bool { return strings.Contains(log.String(), c.logs) })
		if _, err := oneCall(t, in, out.id(), 1, nil); err == nil {
			t.Errorf("a node %s is believed when it answers", name)
		}
	}
}

// Without a certificate, a caller gets nothing after the handshake, whatever it sends.
func TestNetwork_says_nothing_to_strangers(t *testing.T) {
	n := newSecureNode(t, "n1", openCertificate(t, newAuthority(t, "prod"), "n1", nil))
	conn, err := tls.Dial("tcp", n.addr(), &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Write(hello{kind: kindDial, from: cluster.Identity{Node: "n2", Dir: "1"}}.append(nil)); err != nil {
		t.Fatal(err)
	}
	got, err := io.ReadAll(conn)
	if len(got) > 0 || err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("it gets %q, %v", got, err)
	}
	// Plain text gets no byte at all.
	plain, err := net.Dial("tcp", n.addr())
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	if _, err := plain.Write(hello{kind: kindDial, from: cluster.Identity{Node: "n2", Dir: "1"}}.append(nil)); err != nil {
		t.Fatal(err)
	}
	if got, _ := io.ReadAll(plain); len(got) > 0 { // an error: the connection was reset
		t.Errorf("without TLS it gets %q", got)
	}
}

// A certificate that has expired is refused by others, and both sides say why. Existing connections go on.
func TestNetwork_an_expired_certificate_is_refused(t *testing.T) {
	ca := newAuthority(t, "prod")
	path := filepath.Join(t.TempDir(), "n2.pem")
	text, err := ca.Issue("n2", nil, nil, time.Now().AddDate(-1, 0, 0).Add(2*time.Second)) // it ends in two seconds
	if err == nil {
		err = os.WriteFile(path, text, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	old, err := cert.OpenNode(path, "prod", nil)
	if err != nil {
		t.Fatal(err)
	}
	var log lockedBuffer
	a := newTCPNode(t, cluster.Identity{Node: "n1", Dir: "1"}, listen(t), Options{
		Certificate: openCertificate(t, ca, "n1", nil), Logger: slog.New(slog.NewTextHandler(&log, nil)),
	}, echoRequest)
	b := newSecureNode(t, "n2", old)
	a.knows(b)
	b.knows(a)
	if _, err := oneCall(t, b, a.id(), 1, nil); err != nil {
		t.Fatal(err)
	}
	pollUntil(t, "the certificate has expired", func() bool { return time.Now().After(old.Expires()) })
	if _, err := oneCall(t, b, a.id(), 1, nil); err != nil {
		t.Errorf("on its old connection: %v", err)
	}
	const reason = `certificate of \"n2\" has expired on`
	for range 3 {
		_, _, err := b.Dial(t.Context(), a.addr(), 1, nil)
		if err == nil || !strings.Contains(err.Error(), "refuses the certificate of this node") {
			t.Errorf("the node itself learns %v", err)
		}
	}
	_, _, err = a.Dial(t.Context(), b.addr(), 1, nil)
	if err == nil || !strings.Contains(err.Error(), `certificate of "n2" has expired on`) {
		t.Errorf("the other one learns %v", err)
	}
	pollUntil(t, "the log says why", func() bool { return strings.Contains(log.String(), reason) })
	if got := log.String(); strings.Count(got, reason) != 1 {
		t.Errorf("the log says %d times why: %s", strings.Count(got, reason), got)
	}
}

// The certificate of n1 is good for no other name, in any kind of connection, and on neither side.
func TestNetwork_a_node_speaks_only_for_itself(t *testing.T) {
	ca := newAuthority(t, "prod")
	stolen := openCertificate(t, ca, "n1", nil)
	if _, _, err := New(listen(t), Options{Certificate: stolen}).Open(cluster.Identity{Node: "n2", Dir: "1"},
		nil); err == nil ||
		!strings.Contains(err.Error(), "the certificate is for the node n1, and this node is n2") {
		t.Errorf("a node starts with the certificate of another: %v", err)
	}
	victim := newSecureNode(t, "n3", openCertificate(t, ca, "n3", nil))

	kinds := 0
	for kind := connKind(1); kind != 0; kind++ {
		if answerHello(hello{version: handshakeVersion, kind: kind}, victim.self, "").status == statusNotSpoken {
			continue // there is no such kind
		}
		kinds++
		for _, name := range []string{"n1", "n2"} {
			conn, err := tls.Dial("tcp", victim.addr(), stolen.Client())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			h := hello{kind: kind, from: cluster.Identity{Node: name, Dir: "1"}, want: victim.id()}
			if kind == kindDial {
				h.want = ""
			}
			if _, err := dialHandshake(conn, h, "victim"); (err == nil) != (name == "n1") {
				t.Errorf("%s as %s with the certificate of n1: %v", kind, name, err)
			}
		}
	}
	if kinds < 3 {
		t.Errorf("only %d kinds of connections were tried", kinds)
	}

	// The thief listens at the address of n2.
	l := listen(t)
	defer l.Close()
	n2 := cluster.Identity{Node: "n2", Dir: "1"}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			secure := tls.Server(conn, stolen.Server())
			if h, err := readHello(secure); err == nil {
				secure.Write(answerHello(h, n2, "").append(nil))
			}
		}
	}()
	victim.book.set(n2.ServerID(), l.Addr().String())
	if _, err := oneCall(t, victim, n2.ServerID(), 1, nil); err == nil || !strings.Contains(err.Error(), "says that it is n2, and has the certificate of n1") {
		t.Errorf("n3 takes n1 for n2: %v", err)
	}
}

// A node gets a new certificate, and then that of another authority, while the others have the old ones. When the old
// authority is trusted no more, connections under its certificates end: one of them may be a thief's.
func TestNetwork_certificates_change_without_a_restart(t *testing.T) {
	old, next := newAuthority(t, "prod"), newAuthority(t, "prod")
	dir := t.TempDir()
	names := []string{"n1", "n2"}
	nodes, certs := map[string]*tcpNode{}, map[string]*cert.Node{}
	for _, name := range names {
		issue(t, old, filepath.Join(dir, name), name, nil)
		c, err := cert.OpenNode(filepath.Join(dir, name), "prod", nil)
		if err != nil {
			t.Fatal(err)
		}
		nodes[name], certs[name] = newSecureNode(t, name, c), c
	}
	a, b := nodes["n1"], nodes["n2"]
	a.knows(b)
	b.knows(a)
	reach := func(when string) {
		t.Helper()
		for _, pair := range [][2]*tcpNode{{a, b}, {b, a}} {
			if _, _, err := pair[0].Dial(t.Context(), pair[1].addr(), 1, nil); err != nil {
				t.Errorf("%s: %v", when, err)
			}
		}
	}
	reach("at first")
	thief, err := tls.Dial("tcp", a.addr(), openCertificate(t, old, "n3", trustedPEM(t, next)).Client())
	if err != nil {
		t.Fatal(err)
	}
	defer thief.Close()
	if _, err := dialHandshake(thief,
		hello{kind: kindChannel, from: cluster.Identity{Node: "n3", Dir: "1"}, want: a.id()}, ""); err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() {
		_, err := io.Copy(io.Discard, thief)
		ended <- err
	}()
	for step, change := range []struct {
		by      *cert.Authority
		trusted []byte
	}{{old, trustedPEM(t, next)}, {next, trustedPEM(t, old)}, {next, nil}} {
		for _, name := range names {
			select {
			case err := <-ended:
				t.Fatalf("step %d: a connection has ended although its authority is trusted: %v", step, err)
			default:
			}
			issue(t, change.by, filepath.Join(dir, name), name, change.trusted)
			if !certs[name].Look() {
				t.Fatalf("step %d: %s does not use its new file", step, name)
			}
			nodes[name].CertificateChanged()
			if name == "n1" && step == 2 {
				<-ended
				ended <- nil
				break
			}
			reach("after the change of " + name)
		}
	}
	reach("in the end")
}

// modes are how a node may use TLS. With these, a running cluster changes from one to the other and back, node by node.
var modes = []struct {
	name        string
	tls, plain  bool
	understands func(other string) bool
}{
	{"off", false, true, func(other string) bool { return other != "on" }},
	{"optional", true, true, func(string) bool { return true }},
	{"on", true, false, func(other string) bool { return other != "off" }},
}

func TestNetwork_TLS_may_be_optional(t *testing.T) {
	ca := newAuthority(t, "prod")
	open := func(name string, withTLS, plain bool) *tcpNode {
		opts := Options{Cluster: "prod"}
		if withTLS {
			opts.Certificate, opts.PlainToo = openCertificate(t, ca, name, nil), plain
		}
		return newTCPNode(t, cluster.Identity{Node: name, Dir: "1"}, listen(t), opts, echoRequest)
	}
	for _, from := range modes {
		for _, to := range modes {
			a, b := open("n1", from.tls, from.plain), open("n2", to.tls, to.plain)
			a.knows(b)
			_, err := oneCall(t, a, b.id(), 1, []byte("x"))
			if want := from.understands(to.name); (err == nil) != want {
				t.Errorf("from a node with TLS %s to one with TLS %s: %v", from.name, to.name, err)
			}
			if both := from.tls && to.tls; err == nil && (len(b.security.conns.all()) == 1) != both {
				t.Errorf("from a node with TLS %s to one with TLS %s: want encryption %v", from.name, to.name, both)
			}
		}
	}
	// A wrong certificate is no reason to go on without one.
	a := newTCPNode(t, cluster.Identity{Node: "n1", Dir: "1"}, listen(t), Options{
		Cluster: "prod", Certificate: openCertificate(t, newAuthority(t, "prod"), "n1", trustedPEM(t, ca)), PlainToo: true,
	}, echoRequest)
	b := open("n2", true, true)
	a.knows(b)
	if _, err := oneCall(t, a, b.id(), 1, nil); err == nil || !strings.Contains(err.Error(), "refuses the certificate") {
		t.Errorf("with the certificate of another authority: %v", err)
	}
	// Nobody has to say anything: such a connection ends like others.
	silent := newTCPNode(t, cluster.Identity{Node: "n3", Dir: "1"}, listen(t), Options{
		Cluster: "prod", Certificate: openCertificate(t, ca, "n3", nil), PlainToo: true, HandshakeTimeout: 50 * time.Millisecond,
	}, echoRequest)
	conn, err := net.Dial("tcp", silent.addr())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
		t.Errorf("a silent connection: %v", err)
	}
}
