package e2e

import (
	"encoding/json"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"conclave/client"
	"conclave/cluster/tcp"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// inProduction are flags with which the harness starts a node as an operator would.
var inProduction = []string{"--auth", "none", "--timeout", "200ms"}

func (n *testNode) logs(text string) {
	n.t.Helper()
	eventually(n.t, n.id+" logs "+text, func() bool { return strings.Contains(n.log.String()[n.began:], text) })
}

func TestServe_requires_a_choice_of_auth_and_a_long_secret(t *testing.T) {
	dir := t.TempDir()
	keys := filepath.Join(dir, "keys.yaml")
	saveFile(t, keys, "keys: [{id: app, secret_file: app.secret}]")
	saveFile(t, filepath.Join(dir, "app.secret"), "secret")
	for flags, want := range map[string]string{
		"":                          "--auth is missing",
		"--auth jwt --keys " + keys: "the secret has 6 bytes",
		"--auth none --development --http 0.0.0.0": "only for nodes on loopback",
	} {
		args := append([]string{"serve", "--id", "n1", "--data", filepath.Join(dir, "data")}, strings.Fields(flags)...)
		if code, _, errs := runWithInput(t.Context(), "", args...); code != cli.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%q: exit code %d, %s", flags, code, errs)
		}
	}
}

func TestServe_development_counts_only_on_the_command_line(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	saveFile(t, g.in("app.secret"), "short")
	saveFile(t, g.in("node.yaml"), "development: true")
	g.within, g.args = []string{"env", "CONCLAVE_DEVELOPMENT=true"}, append(g.args, "--config", g.in("node.yaml"))
	g.start()
	if code := g.wait(); code != cli.ExitUsage {
		t.Errorf("exit code %d", code)
	}
	g.logs("the secret has 5 bytes")
	g.restart("--development")
	g.logs("for development only")
}

func TestServe_says_that_users_are_refused_without_a_policy_for_all_rooms(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	noError(t, unpack(filepath.Join(releases, "70f9a3f", "data-snapshot-stopped.tar.gz"), g.data))
	const refused = "users are refused in rooms that no policy covers"
	operator := g.sign("ops", "operator")
	g.restart("--accept-copy")
	g.says(operator, "rev", "policy", "set", g.in("policy.yaml"), "--rooms", "exam-*")
	g.restart()
	g.logs(refused)
	g.says(operator, refused, "cluster", "status")
	g.says(operator, "rev", "policy", "set", g.in("policy.yaml"))
	eventually(t, "the advice ends", func() bool {
		out, _, code := g.c.conclave(g.c.urls(0), "cluster", "status", "--token", operator)
		return code == cli.ExitDone && !strings.Contains(out, refused)
	})
}

func TestServe_applies_a_policy_file_that_alone_has_changed(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	operator := g.sign("ops", "operator")
	reading := func(keys string) string { return "roles: {guest: {join: true, read: " + keys + "}}" }
	g.restart("--policy", g.in("policy.yaml"))
	saveFile(t, g.in("policy.yaml"), reading("tightened"))
	g.restart()
	g.says(operator, "read: tightened", "policy", "get")

	saveFile(t, g.in("other.yaml"), reading("by-hand"))
	g.says(operator, "rev", "policy", "set", g.in("other.yaml"))
	for _, file := range []string{"tightened", "both"} {
		saveFile(t, g.in("policy.yaml"), reading(file))
		g.restart()
		g.says(operator, "read: by-hand", "policy", "get")
		g.says(operator, "differs from this node's", "cluster", "status")
	}
	g.says(operator, "rev", "policy", "set", g.in("other.yaml"), "--rooms", "acme/*")
	g.says(operator, `(?s)acme/\* have a policy of their own.*Applied the policy`, "apply", g.dir, "--yes")
}

func TestServe_users_are_refused_and_disconnected_without_a_policy(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	operator, guest := g.sign("ops", "operator"), g.sign("app", "guest")
	g.restart()
	g.says(g.sign("app", "server"), "version", "put", "r", "hidden", "1", "--lasting")
	g.says(guest, "^unavailable: .*no policy", "get", "r", "hidden")
	g.says(operator, "rev", "policy", "set", g.in("policy.yaml"))

	cfg := clientConfig(t, g.url())
	cfg.Token = client.StaticToken(guest)
	c, err := client.Dial(t.Context(), cfg)
	noError(t, err)
	defer c.Close()
	room, err := c.Join(t.Context(), "r", client.JoinOptions{})
	noError(t, err)
	g.says(operator, "--rooms is missing", "policy", "delete")
	g.says(operator, "deleted", "policy", "delete", "--rooms", "*")
	select {
	case <-room.Done():
	case <-time.After(patience):
		t.Error("the guest stays connected, with the built-in roles")
	}
}

func TestG4_AFormerFirstNodeJoinsInsteadOfBootstrapping(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, first := one(t, "--auth", "none", "--timeout", "1s")
	first.start()
	first.ready()
	for _, id := range []string{"n2", "n3"} {
		n := c.add(id, "--join", first.dialled())
		n.start()
		n.logs(id + " ready")
	}
	cluster := first.status().Cluster
	first.kill()
	c.leader(c.nodes[1:]...)
	noError(t, os.RemoveAll(first.data))
	first.start()
	first.ready()
	if got := first.status().Cluster; got != cluster {
		t.Errorf("it is in the cluster %s, want %s", got, cluster)
	}
}

func TestG4_EmptyFoundersWaitBesideTheirBackupsAndJoinARestore(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	backups := t.TempDir()
	c := startCluster(t, 3, append(inProduction, "--backup-dir", backups, "--backup-every", "1s")...)
	_, err := c.http(0).Put(t.Context(), "r", "k", 1, client.OpenLasting())
	noError(t, err)
	backup := c.savedBackup()
	for _, n := range c.nodes {
		eventually(t, n.id+" has a backup", func() bool { return n.member(n.id).LastBackup != "" })
	}
	for _, n := range c.nodes {
		n.kill()
		noError(t, os.RemoveAll(n.data))
	}
	for _, n := range c.nodes {
		n.start()
	}
	for _, n := range c.nodes {
		n.logs("has backups that it made earlier, so it waits")
	}
	last := c.nodes[2]
	last.stop()
	last.args = append(last.args, "--restore", backup)
	last.start()
	for i, n := range c.nodes {
		n.ready()
		_, err := c.http(i).Get(t.Context(), "r", "k")
		noError(t, err)
	}
}

func TestG4_RecoverIsRefusedBesideAMajority(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.nodes[2].stop()
	// It runs as a process, because another test's fork would keep the directory locked for a moment.
	recoverNode := func() ([]byte, error) {
		return exec.CommandContext(t.Context(), binary, "recover", "--data", c.nodes[2].data, "--yes").CombinedOutput()
	}
	if out, err := recoverNode(); err == nil || !strings.Contains(string(out), "most voters respond") {
		t.Fatalf("%v, %s", err, out)
	}
	c.nodes[1].kill()
	if out, err := recoverNode(); err != nil {
		t.Errorf("without a majority: %v, %s", err, out)
	}
}

func TestRecover_takes_a_proxy_without_a_server_for_no_member(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 3)
	c.nodes[2].stop()
	for _, n := range c.nodes[:2] {
		n.kill()
		proxy, err := new(net.ListenConfig).Listen(t.Context(), "tcp", n.peer)
		noError(t, err)
		defer proxy.Close()
		go func() {
			for conn, err := proxy.Accept(); err == nil; conn, err = proxy.Accept() {
				conn.Close()
			}
		}()
	}
	out, err := exec.CommandContext(t.Context(), binary, "recover", "--data", c.nodes[2].data, "--yes").CombinedOutput()
	if err != nil {
		t.Errorf("%v, %s", err, out)
	}
}

func TestRecover_counts_a_node_with_which_TLS_fails(t *testing.T) {
	t.Parallel()
	certs := newCertificates(t, "n1")
	_, n := one(t, "--cert", filepath.Join(certs, "n1.pem"))
	n.start()
	n.logs("n1 ready")
	if !tcp.MayBeNode(t.Context(), n.peer) {
		t.Error("it is taken for no member")
	}
}

func TestLock_guards_only_the_room_of_its_own_cluster(t *testing.T) {
	t.Parallel()
	ours, theirs := startCluster(t, 1).nodes[0], startCluster(t, 1).nodes[0]
	// The loss of the lock sends SIGTERM, which ends put although its shell ignores that signal.
	const late = `trap "" TERM; conclave locks a k --break; while conclave put a x 3; [ $? = 143 ]; do :; done`
	for job, want := range map[string]string{
		"conclave put a k 1 --lasting --server THEIRS":                        "version",
		"conclave lock a k --lasting --server THEIRS -- conclave put a k 2":   "version",
		"conclave lock a k --lasting --server THEIRS -- sh -c '" + late + "'": "nothing was written",
	} {
		job = "trap '' TERM; " + strings.ReplaceAll(job, "THEIRS", theirs.url())
		out, _ := ours.shell(binary, "conclave lock a k --lasting --delay 0 --grace 1m -- sh -c "+cli.ShellWords(job))
		if !strings.Contains(out, want) {
			t.Errorf("%s: got %s, want %s", job, out, want)
		}
	}
}

func TestSnapshotRestore_keeps_bans_and_versions_and_refuses_what_it_cannot_do(t *testing.T) {
	t.Parallel()
	g := prepareGuarded(t)
	g.restart("--policy", g.in("policy.yaml"))
	backend, backup := g.sign("app", "server"), g.in("backup")
	g.says(backend, "version +1", "put", "r", "k", "1", "--lasting")
	g.says(g.sign("ops", "operator"), "rooms", "snapshot", "save", backup)
	g.says(backend, "version +2", "put", "r", "k", "2")
	g.says(backend, "version +1", "put", "r", "later", "1")
	cfg := clientConfig(t, g.url())
	cfg.Token = client.StaticToken(g.sign("app", "guest"))
	c, err := client.Dial(t.Context(), cfg)
	noError(t, err)
	defer c.Close()
	peer, err := c.Join(t.Context(), "r", client.JoinOptions{})
	noError(t, err)
	g.says(backend, "removed", "peers", "r", "remove", peer.Peer())

	g.says(backend, "^conflict: r has a live session", "snapshot", "restore", backup, "r")
	g.says(backend, "restored +1 rooms", "snapshot", "restore", backup, "r", "--replace")
	g.says(backend, `KEY.*\nk +3 +\d+ +1\n$`, "get", "r")
	g.says(backend, "guest", "peers", "r", "barred")

	for restores, want := range map[bool]int{false: cli.ExitUsage, true: cli.ExitDone} {
		c, other := one(t)
		if restores {
			other.args = append(other.args, "--restore", backup)
		}
		other.start()
		other.ready()
		_, errs, code := c.conclave(c.urls(0), "snapshot", "restore", backup, "r", "--replace")
		if code != want || strings.Contains(errs, "serve --restore") == restores {
			t.Errorf("in a cluster that was restored (%v): exit code %d, %s", restores, code, errs)
		}
	}
}

func TestCertNew_refuses_the_key_of_another_cluster(t *testing.T) {
	ours, theirs := t.TempDir(), t.TempDir()
	for _, dir := range []string{ours, theirs} {
		if code, _, errs := certNew(t, dir, "--nodes", "n1"); code != cli.ExitDone {
			t.Fatal(errs)
		}
	}
	trusted := readFile(t, filepath.Join(ours, trustedFile))
	saveFile(t, filepath.Join(ours, "ca.key"), readFile(t, filepath.Join(theirs, "ca.key")))
	code, _, errs := certNew(t, ours, "--nodes", "n2")
	if code != cli.ExitUsage || !strings.Contains(errs, "another CA") || readFile(t, filepath.Join(ours, trustedFile)) != trusted {
		t.Errorf("exit code %d, %s", code, errs)
	}
}

func TestGet_lists_one_revision_beside_transactions(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	h := c.http(0)
	c.fillBackendRoom(5000)
	move := func(n int) error {
		_, err := h.Txn(t.Context(), "big", client.Txn{Then: []client.Op{client.PutOp("!first", n), client.PutOp("~last", n)}})
		return err
	}
	noError(t, move(0))
	stop, stopped := make(chan struct{}), make(chan error)
	go func() {
		for n := 1; ; n++ {
			select {
			case <-stop:
				stopped <- nil
				return
			default:
				if err := move(n); err != nil {
					stopped <- err
					return
				}
			}
		}
	}()
	for range 4 {
		out, errs, _ := c.conclave(c.urls(0), "get", "big", "--json")
		var list client.Entries
		if err := json.Unmarshal([]byte(out), &list); err != nil || len(list.Entries) != 5002 {
			t.Errorf("got %d entries, %v, %s", len(list.Entries), err, errs)
			break
		}
		if first, last := list.Entries[0], list.Entries[5001]; first.Rev != last.Rev || list.Rev < last.Rev {
			t.Errorf("the list of revision %d has the ends of the transactions %d and %d", list.Rev, first.Rev, last.Rev)
		}
	}
	close(stop)
	noError(t, <-stopped)
}
