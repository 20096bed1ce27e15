package e2e

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// namedCluster has three nodes that know each other only by host names, as do the commands that are run against it. The
// load of a trial uses IP addresses and no TLS.
type namedCluster struct {
	*testCluster
	net     *netns
	dns     *nameServers
	certs   string
	spare   *testNode         // a fourth machine, on which nothing runs yet
	nameIPs map[string]string // the second address of each node's machine, to which its name points
	lastIP  int
}

func startNamedCluster(t *testing.T) *namedCluster {
	t.Helper()
	c := &namedCluster{testCluster: prepareCluster(t, 4), certs: t.TempDir(), nameIPs: map[string]string{}, lastIP: 10}
	c.net = isolate(t, c.testCluster)
	c.dns = startNameServers(c.net)
	if code, _, errs := certNew(t, c.certs, "--nodes", "n1,n2,n3", "--hosts", "*.dns.test"); code != cli.ExitDone {
		t.Fatal(errs)
	}
	for i, n := range c.nodes {
		n.within = c.dns.within(c.net.nodes[i].name)
		n.args = []string{
			"--auth", "none", "--tls", "optional", "--cert", filepath.Join(c.certs, n.id+".pem"),
			"--http", "0.0.0.0:7400", "--http-advertise", n.id + ".dns.test:7400",
			"--peer", "0.0.0.0:7500", "--peer-advertise", n.id + ".dns.test:7500",
		}
		c.moveName(n)
	}
	c.nodes, c.spare = c.nodes[:3], c.nodes[3]
	c.found(comparing...)
	return c
}

// moveName gives a node's name a new IP address. Nothing responds at the old one any more.
func (c *namedCluster) moveName(n *testNode) {
	machine, _ := c.net.of(n)
	old := c.nameIPs[n.id]
	c.lastIP++
	c.nameIPs[n.id] = fmt.Sprintf("10.77.0.%d", c.lastIP)
	c.net.ip("-n", machine.name, "addr", "add", c.nameIPs[n.id]+"/24", "dev", "eth0")
	c.dns.point(n.id+".dns.test", c.nameIPs[n.id])
	if old != "" {
		c.net.ip("-n", machine.name, "addr", "del", old+"/24", "dev", "eth0")
	}
}

// command returns a command that reaches the nodes by their names, beginning with first.
func (c *namedCluster) command(ctx context.Context, scheme string, first *testNode, args ...string) *exec.Cmd {
	var servers []string
	for i := range c.nodes {
		n := c.nodes[(max(0, slices.Index(c.nodes, first))+i)%len(c.nodes)]
		servers = append(servers, scheme+"://"+n.id+".dns.test:7400")
	}
	line := slices.Concat(c.dns.within(c.net.hub), []string{binary}, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Env = []string{
		"PATH=" + os.Getenv("PATH"), "CONCLAVE_SERVER=" + strings.Join(servers, ","),
		"CONCLAVE_CA=" + filepath.Join(c.certs, trustedFile),
	}
	return cmd
}

// holdLock starts a job of conclave lock. finish ends it, and checks that it has kept its lock.
func (c *namedCluster) holdLock(scheme string, first *testNode) (finish func()) {
	c.t.Helper()
	var out lockedBuffer
	job := c.command(c.t.Context(), scheme, first, "lock", "jobs", scheme, "--lasting", "--",
		"sh", "-c", "echo started; cat")
	job.Stdout, job.Stderr = &out, &out
	stdin, err := job.StdinPipe()
	if err == nil {
		err = job.Start()
	}
	if err != nil {
		c.t.Fatal(err)
	}
	eventually(c.t, "the job starts", func() bool { return out.String() != "" })
	return func() {
		c.t.Helper()
		_, _ = io.WriteString(stdin, "finished\n") // the output shows whether it has arrived
		stdin.Close()
		if err := job.Wait(); err != nil || out.String() != "started\nfinished\n" {
			c.t.Errorf("the job over %s: %v\n%s", scheme, err, out.String())
		}
	}
}

// says waits until the output of a command, which asks one node by its IP address, has a text.
func (c *namedCluster) says(n *testNode, text string, args ...string) (output string) {
	c.t.Helper()
	if !within(patience, func() bool {
		out, _ := c.command(c.t.Context(), "http", n, append(args, "--server", n.url())...).CombinedOutput()
		output = string(out)
		return strings.Contains(output, text)
	}) {
		c.t.Fatalf("%v at %s does not say %q:\n%s", args, n.id, text, output)
	}
	return output
}

// killLeaderDuring kills the leader during a fault of DNS, while jobs hold locks. meanwhile runs once there is another.
func (c *namedCluster) killLeaderDuring(
	tr *trial, name string, fault func(), schemes []string, meanwhile func(killed *testNode),
) mishap {
	return mishap{name, func() func() {
		leader := tr.leader()
		var jobs []func()
		for _, scheme := range schemes {
			jobs = append(jobs, c.holdLock(scheme, leader))
		}
		fault()
		leader.kill()
		tr.succeeded(leader)
		meanwhile(leader)
		for _, finish := range jobs {
			finish()
		}
		return func() {
			c.dns.set(dnsAnswers, dnsAnswers)
			if leader.cmd == nil {
				leader.start()
			}
		}
	}}
}

// explainsOutage checks what operators are told while there is no DNS, and a node is down.
func (c *namedCluster) explainsOutage(tr *trial, killed *testNode) {
	c.t.Helper()
	other := tr.other(killed)
	status := c.says(other, killed.id+": request not sent: dial "+killed.dialled()+": cannot look up", "cluster", "status")
	if strings.Contains(status, "process") || strings.Contains(status, "lost-majority") {
		c.t.Errorf("status blames the nodes:\n%s", status)
	}
	killed.start()
	c.says(killed, "it waits for DNS: cannot look up", "health")
	c.says(tr.leader(tr.without(killed)...), killed.id+": it waits for DNS", "cluster", "status")
	out, err := c.command(c.t.Context(), "http", other, "cluster", "can-stop", "--server", other.url()).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "the majority needs this node") {
		c.t.Errorf("can-stop does not refuse a second node: %v: %s", err, out)
	}
}

func TestFaults_of_the_name_servers_sample(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startNamedCluster(t)
	tr := startTrial(c.testCluster)
	fail := func() { c.dns.set(dnsFails, dnsFails) }
	explains := func(killed *testNode) { c.explainsOutage(tr, killed) }
	undo := c.killLeaderDuring(tr, "both fail", fail, []string{"https"}, explains).happen()
	undo()
	tr.healed()
	tr.mix.check(tr.http(0))
}

func TestG2_G14_faults_of_the_name_servers(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Parallel()
	c := startNamedCluster(t)
	tr := startTrial(c.testCluster)
	mode := func(first, second dnsMode) func() { return func() { c.dns.set(first, second) } }
	// The jobs must outlast their leases, and the 30 s for which an answer lasts without TLS.
	outlast := func() { pause(t.Context(), 35*time.Second) }
	outage := func(killed *testNode) {
		outlast()
		c.says(tr.other(killed), "repair it before you restart one", "cluster", "status")
		c.explainsOutage(tr, killed)
	}
	put := func(first *testNode) {
		for _, args := range [][]string{{"put", tr.room, "by-name", "1"}, {"room", "export", "jobs"}} {
			if out, err := c.command(t.Context(), "http", first, args...).CombinedOutput(); err != nil {
				t.Errorf("%v: %v: %s", args, err, out)
			}
		}
		outlast()
	}
	verified, both := []string{"https"}, []string{"https", "http"}
	mishaps := []mishap{
		c.killLeaderDuring(tr, "both are silent", mode(dnsSilent, dnsSilent), verified, outage),
		c.killLeaderDuring(tr, "both fail", mode(dnsFails, dnsFails), verified, outage),
		c.killLeaderDuring(tr, "the first is dead", mode(dnsSilent, dnsAnswers), both, put),
		c.killLeaderDuring(tr, "a follower's name moves", func() { c.moveName(tr.other(tr.leader())) }, both, put),
		{"the first is dead during a rolling restart", func() func() {
			c.dns.set(dnsSilent, dnsAnswers)
			jobs := []func(){c.holdLock("https", c.nodes[0]), c.holdLock("http", c.nodes[0])}
			outlast()
			for _, n := range c.nodes {
				n.stop()
				n.start()
				tr.healed()
			}
			for _, finish := range jobs {
				finish()
			}
			return mode(dnsAnswers, dnsAnswers)
		}},
	}
	tr.run(len(mishaps), mishaps...)
}

func TestG15_ACloneIsRefusedAlthoughTheNameHasMovedToIt(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Parallel()
	c := startNamedCluster(t)
	original, clone := c.nodes[2], c.spare
	original.stop()
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", original.data, clone.data).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
	original.start()
	original.ready()
	before := c.leader().status()

	c.dns.point(original.id+".dns.test", c.nameIPs[clone.id])
	c.dns.set(dnsFails, dnsFails) // the clone must look for its original again when it has DNS
	clone.id, clone.args = original.id, append(slices.Clone(original.args), "--accept-copy")
	clone.start()
	c.says(clone, "it waits for DNS", "health")
	c.dns.set(dnsAnswers, dnsAnswers)
	if code := clone.wait(); code == 0 || !strings.Contains(clone.log.String(), "this data directory is a clone") {
		t.Errorf("the clone has ended with %d:\n%s", code, clone.log.String())
	}
	original.ready()
	if after := c.leader().status(); after.Term != before.Term || after.ConfigIndex != before.ConfigIndex {
		t.Errorf("the clone has disturbed the cluster: %+v", after)
	}
}

func TestG15_AMemberRestartsBesideACloneThatNoLeaderHasReached(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Parallel()
	c := startNamedCluster(t)
	original, clone := c.nodes[2], c.spare
	original.stop()
	if out, err := exec.CommandContext(t.Context(), "cp", "-a", original.data, clone.data).CombinedOutput(); err != nil {
		t.Fatalf("cp: %v: %s", err, out)
	}
	clone.id, clone.args = original.id, append(slices.Clone(original.args), "--accept-copy")
	clone.start()
	c.says(clone, "has not yet caught up", "health")
	pause(t.Context(), 5*time.Second) // the clone calls the other members
	original.start()
	original.ready()
	pause(t.Context(), 2*time.Second) // a node may be ready before it has looked for an original
	if log := original.log.String(); strings.Contains(log, "this data directory is a clone") {
		t.Errorf("the member is refused:\n%s", log)
	}
}

func TestServe_ExplainsAddressesForWhichItWaits(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := prepareCluster(t, 1)
	dns := startNameServers(isolate(t, c))
	n := c.nodes[0]
	n.within = dns.within(n.within[len(n.within)-1])
	dns.point("n1.dns.test", "127.0.1.1")
	dns.set(dnsFails, dnsFails)
	n.args = append(n.args, "--peer", "n1.dns.test", "--join", "fd11::2:7501")
	n.start()
	for _, text := range []string{"waits for DNS before it can listen", "--peer 0.0.0.0:7500", "--join [fd11::2]:7501"} {
		eventually(t, "the log says "+text, func() bool { return strings.Contains(n.log.String(), text) })
		dns.set(dnsAnswers, dnsAnswers)
	}
}
