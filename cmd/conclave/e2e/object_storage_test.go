package e2e

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"conclave/client"
	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

const storeKey, storeSecret = "test-key", "the-secret-of-the-store"

func seaweedFS(t *testing.T) string {
	t.Helper()
	home, _ := os.UserHomeDir()
	for _, name := range []string{"weed", filepath.Join(home, ".cache/conclave/weed/bin/weed")} {
		if path, err := exec.LookPath(name); err == nil {
			return path
		}
	}
	t.Skip("this test needs SeaweedFS: run .ci/toolchains seaweedfs")
	return ""
}

// startObjectStore starts a store with the bucket "backups", and points the AWS_* variables at it.
func startObjectStore(t *testing.T) (*minio.Client, *os.Process) {
	t.Helper()
	port := freePorts(t, 8)
	for name, value := range map[string]string{
		"WEED": seaweedFS(t), "AWS_ACCESS_KEY_ID": storeKey, "AWS_SECRET_ACCESS_KEY": storeSecret, "AWS_SESSION_TOKEN": "",
		"AWS_ENDPOINT_URL_S3": "http://" + loopbackAddr(port), "AWS_EC2_METADATA_DISABLED": "true",
	} {
		t.Setenv(name, value)
	}
	server := exec.CommandContext(t.Context(), "testdata/production/bin/object-store", t.TempDir(), "127.0.0.1", fmt.Sprint(port))
	server.SysProcAttr = cli.ChildAttr()
	if err := server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Wait() })
	s3, err := minio.New(loopbackAddr(port), &minio.Options{Creds: credentials.NewStaticV4(storeKey, storeSecret, "")})
	if err != nil {
		t.Fatal(err)
	}
	eventually(t, "the store takes an object", func() bool {
		_ = s3.MakeBucket(t.Context(), "backups", minio.MakeBucketOptions{})
		_, err := s3.PutObject(t.Context(), "backups", "probe", strings.NewReader("1"), 1, minio.PutObjectOptions{})
		return err == nil
	})
	return s3, server.Process
}

// says runs a command against the cluster, and wants an exit code and a text in its output.
func (c *testCluster) says(code int, text string, args ...string) {
	c.t.Helper()
	out, errs, got := c.conclave(c.urls(0), args...)
	if out += errs; got != code || !strings.Contains(out, text) || strings.Contains(out, storeSecret) {
		c.t.Fatalf("%v: got exit code %d, want %d and %q:\n%s", args, got, code, text, out)
	}
}

func TestObjectStorage_from_the_schedule_to_a_restore(t *testing.T) {
	tier.Long(t)
	s3, server := startObjectStore(t)
	const prefix = "s3://backups/rooms"
	schedule := []string{"--timeout", "500ms", "--backup-dir", prefix, "--backup-every", "1s", "--backup-keep", "2"}
	old, n := one(t, schedule...)
	n.start()
	n.ready()
	old.says(0, "", "room", "open", "r", "--lasting")
	eventually(t, "four backups", func() bool { return strings.Count(n.log.String(), "wrote a backup") >= 4 })
	old.says(0, "ago, by n1", "cluster", "status")

	t.Log("the store hangs")
	if err := server.Signal(sigStop); err != nil {
		t.Fatal(err)
	}
	old.says(0, "", "put", "r", "k", "4242", "--open", "5m")
	if code := n.stop(); code != 0 || server.Signal(sigCont) != nil {
		t.Fatalf("exit code %d", code)
	}

	t.Log("the store refuses")
	t.Setenv("AWS_SECRET_ACCESS_KEY", storeSecret+"?")
	n.start()
	n.warns("check the credentials")
	old.says(cli.ExitUsage, "403", "snapshot", "save", prefix)
	t.Setenv("AWS_SECRET_ACCESS_KEY", storeSecret)
	old.says(0, "/saved-", "snapshot", "save", prefix)
	old.says(0, "", "snapshot", "save", "s3://backups/monday.backup")
	old.says(cli.ExitUsage, "exists already", "snapshot", "save", "s3://backups/monday.backup")
	old.says(0, "1 rooms", "snapshot", "restore", prefix, "r", "--replace")
	if strings.Contains(n.log.String(), storeSecret) {
		t.Error("the log has the secret")
	}

	t.Log("a backup of several parts, whole and cut off")
	backup := largeBackup(t, old.http(0))
	cluster := n.status().Cluster
	n.kill()
	store, _ := backupfile.OpenStore(prefix + "/" + cluster)
	for _, cause := range []error{nil, io.ErrUnexpectedEOF} {
		_, err := store.Write(t.Context(), "half.backup", func(to io.Writer) error {
			_, _ = to.Write(backup[:len(backup)-9])
			return cause
		})
		if _, absent := store.Open(t.Context(), "half.backup"); err == nil || !errors.Is(absent, os.ErrNotExist) {
			t.Fatalf("half a backup: got %v and %v", err, absent)
		}
	}
	whole, _ := backupfile.OpenStore("s3://backups/large.backup")
	if _, err := whole.Write(t.Context(), "", func(to io.Writer) error { _, err := to.Write(backup); return err }); err != nil {
		t.Fatal(err)
	}
	old.says(0, fmt.Sprint(len(backup)), "snapshot", "inspect", whole.Locate(""))
	_, err := s3.PutObject(t.Context(), "backups", "rooms/copied.backup", bytes.NewReader(backup[:999]), 999, minio.PutObjectOptions{})
	kept, _ := store.List(t.Context())
	if err != nil || len(kept) < 3 || len(kept) > 5 { // the node stopped in the middle of its work
		t.Fatalf("got %v and %v, want two scheduled backups and a saved one", err, kept)
	}
	old.says(0, "skipped a backup", "snapshot", "inspect", prefix)

	t.Log("three nodes with the same settings")
	c := startCluster(t, 3, append(schedule, "--restore", prefix)...)
	c.says(0, "4242", "get", "r", "k")
	eventually(t, "four backups", func() bool { return strings.Count(c.nodes[0].log.String(), "wrote a backup") >= 4 })
	c.nodes[2].warns("")
	c.says(cli.ExitUsage, "backups of 2 clusters", "snapshot", "inspect", prefix)
	if now, _ := store.List(t.Context()); len(now) != len(kept) {
		t.Errorf("the old cluster had %v, and has %v", kept, now)
	}

	t.Log("another restore is ignored")
	c.nodes[2].stop()
	c.nodes[2].start()
	eventually(t, "status says so", func() bool {
		out, errs, _ := c.conclave(c.urls(2), "cluster", "status")
		return strings.Contains(out+errs, "--restore was ignored")
	})
}

func largeBackup(t *testing.T, h *client.HTTP) []byte {
	t.Helper()
	content := map[string]any{}
	for i := range 15 {
		content[fmt.Sprint(i)] = strings.Repeat("x", 60_000)
	}
	for i := range 10 {
		if _, err := h.OpenRoom(t.Context(), fmt.Sprint("large", i), client.Content("default", content)); err != nil {
			t.Fatal(err)
		}
	}
	var backup bytes.Buffer
	if err := h.Snapshot(t.Context(), &backup, false); err != nil {
		t.Fatal(err)
	}
	return backup.Bytes()
}

func TestDrill_cannot_affect_production(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c, n := one(t, "--timeout", "200ms")
	n.start()
	n.ready()
	backups, temporary, port := t.TempDir(), t.TempDir(), freePorts(t, 1)
	c.says(0, "", "put", "r", "k", "4242", "--lasting")
	c.says(0, "", "snapshot", "save", filepath.Join(backups, "a.backup"))

	var out lockedBuffer
	drill := exec.CommandContext(t.Context(), binary, "drill", backups, "--port", fmt.Sprint(port))
	drill.Env = append(os.Environ(), "TMPDIR="+temporary, "CONCLAVE_JOIN="+n.peer, "CONCLAVE_DATA="+n.data)
	drill.Stdout, drill.Stderr = &out, &out
	if err := drill.Start(); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the drill is ready", func() bool { return strings.Contains(out.String(), "/console/") })
	_, token, _ := strings.Cut(out.String(), "CONCLAVE_TOKEN=")
	token = strings.Fields(token)[0]
	copied := &testNode{t: t, http: loopbackAddr(port), token: client.StaticToken(token)}
	copied.warns("")
	(&testCluster{t, []*testNode{copied}}).says(0, "4242", "get", "r", "k", "--token", token)
	if out, errs, _ := c.conclave([]string{copied.url()}, "get", "r", "k"); !strings.Contains(errs, "unauthenticated") {
		t.Errorf("without the token: got %s%s", out, errs)
	}
	_, errs, _ := c.conclave([]string{copied.url()}, "cluster", "join", n.id, n.peer, "--patience", "0", "--token", token)
	if !strings.Contains(errs, "a drill contacts no other node") {
		t.Errorf("cluster join: got %s", errs)
	}

	// On a busy machine, a server can seem to be silent.
	mixed := []string{n.url(), copied.url()}
	eventually(t, "a write to two clusters is refused", func() bool {
		before := n.status().Rev
		_, errs, code := c.conclave(mixed, "put", "r", "mixed", fmt.Sprint(before), "--token", token)
		return code == cli.ExitUsage && strings.Contains(errs, "different clusters") && n.status().Rev == before
	})
	eventually(t, "the console does not choose a cluster", func() bool {
		_, errs, code := c.conclave(mixed, "console", "--print", "--token", token)
		return code == cli.ExitUsage && strings.Contains(errs, "different clusters")
	})
	eventually(t, "a read warns", func() bool {
		_, errs, code := c.conclave(mixed, "room", "list", "--token", token)
		return code == 0 && strings.Contains(errs, "different clusters")
	})
	if err := errors.Join(drill.Process.Signal(syscall.SIGTERM), drill.Wait()); err != nil {
		t.Errorf("%v: %s", err, &out)
	}
	if left, _ := os.ReadDir(temporary); len(left) > 0 {
		t.Errorf("the drill has left %v", left)
	}

	_, empty := one(t, "--timeout", "200ms")
	empty.start()
	empty.ready()
	empty.stop()
	empty.args = append(empty.args, "--restore", backups)
	empty.start()
	empty.warns("nothing was restored")
}

func TestObjectStorage_another_URL_is_not_silently_a_directory(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	_, n := one(t, "--timeout", "200ms")
	n.start()
	n.ready()
	n.stop()
	mistake := []string{"--backup-dir", filepath.Join(t.TempDir(), "gs://bucket/rooms")} // as from a config file
	n.args = append(n.args, mistake...)
	if n.start(); n.wait() != cli.ExitUsage || !strings.Contains(n.log.String(), "looks like a URL") {
		t.Errorf("a node with data: %s", n.log.String())
	}
	_, empty := one(t, mistake...)
	if empty.start(); empty.wait() != cli.ExitUsage {
		t.Errorf("a new node: %s", empty.log.String())
	}
}
