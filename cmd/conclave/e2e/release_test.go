package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"conclave/cluster"
	"conclave/cluster/disk"
	"conclave/cmd/conclave/internal/cli"
	"conclave/fsm"
	"conclave/internal/tier"
)

// releases has a folder for each released commit, which TestRecordRelease wrote with the program of that commit:
//
//	data-*.tar.gz   the data folder of a node, with the story of its clients
//
// The last release also has what its users' programs rely on:
//
//	guides.tar.gz   the programs and pages of docs/guides
//	commands.txt    the command lines of the manual that need only a cluster, each after its exit code
//	flags.txt       each command with its flags
const (
	releases  = "testdata/releases"
	storyFile = "story.json"
)

// patientNode are flags with which no request of a story fails because the machine is slow.
var patientNode = []string{"--deadline", patience.String(), "--disk-limit", patience.String()}

// eachReleased runs a test for each file of the releases that matches the pattern.
func eachReleased(t *testing.T, pattern string, test func(t *testing.T, path string)) {
	t.Parallel()
	paths, err := filepath.Glob(filepath.Join(releases, "*", pattern))
	if err != nil || len(paths) == 0 {
		t.Fatalf("found %v, %v", paths, err)
	}
	for _, path := range paths {
		t.Run(path[len(releases)+1:], func(t *testing.T) {
			t.Parallel()
			test(t, path)
		})
	}
}

func fileText(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	noError(t, err)
	return string(text)
}

func TestReleases_their_folders_open_whole(t *testing.T) {
	eachReleased(t, "data-*.tar.gz", func(t *testing.T, archive string) {
		c, n := one(t, append(patientNode, "--accept-copy", "--timeout", "300ms")...)
		noError(t, unpack(archive, n.data))
		var s story
		noError(t, json.Unmarshal([]byte(fileText(t, n.data, storyFile)), &s))
		n.start()
		n.ready()
		n.awaitWritableRules()
		s.check(n)
		c.finishUpgrade()
		n.kill()
		n.start()
		n.ready()
		s.check(n)
	})
}

// A backup has the format of the rules under which it was made, and the restored cluster starts with those.
func TestReleases_their_backups_open_whole(t *testing.T) {
	eachReleased(t, "data-*-stopped.tar.gz", func(t *testing.T, archive string) {
		dir := t.TempDir()
		noError(t, unpack(archive, dir))
		var s story
		noError(t, json.Unmarshal([]byte(fileText(t, dir, storyFile)), &s))
		_, n := one(t, append(patientNode, "--restore", backupOf(t, dir), "--timeout", "300ms")...)
		n.start()
		n.ready()
		n.awaitWritableRules()
		for _, store := range []string{"/stores/default", "/stores/votes"} {
			i := slices.IndexFunc(s.Reads, func(r *storyRequest) bool { return r.Path == store })
			got := s.ask(n, 200, "GET", store, "", nil).Answer
			sameAnswer(t, store, got, s.Reads[i].Answer, "expires_at", "expires_in_ms", "lock")
		}
		s.ask(n, 201, "PUT", "/stores/default/keys/restored", "1", nil)
	})
}

// backupOf writes a backup of a stopped node, under the rules that it has.
func backupOf(t *testing.T, data string) (path string) {
	dir, err := disk.Open(data, disk.Options{})
	noError(t, err)
	defer dir.Close()
	node, err := cluster.ReadStopped(cluster.Stores{Log: dir.Log, Stable: dir.Stable, Snapshots: dir.Snapshots})
	noError(t, err)
	var backup bytes.Buffer
	noError(t, node.View.WriteBackup(&backup))
	path = filepath.Join(t.TempDir(), "old.backup")
	noError(t, os.WriteFile(path, backup.Bytes(), 0o600))
	return path
}

// awaitWritableRules waits until an old cluster has writable rules. It must not begin the newest by itself.
func (n *testNode) awaitWritableRules() {
	n.t.Helper()
	eventually(n.t, n.id+" has the oldest writable rules", func() bool {
		req, err := http.NewRequestWithContext(n.t.Context(), http.MethodGet, n.url()+"/v1/cluster/snapshot", nil)
		noError(n.t, err)
		res, err := (&http.Client{Transport: &http.Transport{TLSClientConfig: n.trusted(), DisableKeepAlives: true}}).Do(req)
		noError(n.t, err)
		defer res.Body.Close()
		info, err := fsm.CheckBackup(res.Body)
		return err == nil && info.Format >= fsm.OldestWritableRules && info.Format < fsm.NewestRules
	})
}

// isIntendedBreak reports whether .ci/intended-breaks lists a command line or a flag of the last release.
func isIntendedBreak(t *testing.T, what string) bool {
	for line := range strings.Lines(fileText(t, "../../../.ci/intended-breaks")) {
		pattern, _, isBreak := strings.Cut(line, "  # ")
		if isBreak && regexp.MustCompile(pattern).MatchString(what) {
			return true
		}
	}
	return false
}

// finishUpgrade begins the newest rules, as soon as all nodes have said that they know them.
func (c *testCluster) finishUpgrade() {
	c.t.Helper()
	var errs string
	if !within(patience, func() (done bool) {
		var code int
		_, errs, code = c.conclave(c.urls(0), "cluster", "finish-upgrade")
		return code == cli.ExitDone
	}) {
		c.t.Fatalf("finish-upgrade: %s", errs)
	}
}

func TestReleases_their_flags_are_known(t *testing.T) {
	eachReleased(t, "flags.txt", func(t *testing.T, path string) {
		root, _ := newRoot()
		root.InitDefaultCompletionCmd()
		root.InitDefaultVersionFlag()
		if commands := strings.Count(fileText(t, path), "\n"); commands < 50 {
			t.Fatalf("only %d commands are recorded", commands)
		}
		for line := range strings.Lines(fileText(t, path)) {
			name, flags, _ := strings.Cut(line, ":")
			cmd, rest, err := root.Find(strings.Fields(name)[1:])
			if err != nil || len(rest) > 0 {
				t.Errorf("%s is gone", name)
				continue
			}
			for _, flag := range strings.Fields(flags) {
				if cmd.Flag(flag) == nil && !isIntendedBreak(t, name+" --"+flag) {
					t.Errorf("%s --%s is gone", name, flag)
				}
			}
		}
	})
}

func TestReleases_their_guides_and_command_lines_run(t *testing.T) {
	tier.Long(t)
	if allCertificates != "" {
		t.Skip("the guides take no certificates")
	}
	eachReleased(t, "guides.tar.gz", func(t *testing.T, archive string) {
		_, n := one(t, patientNode...)
		n.start()
		dir := t.TempDir()
		noError(t, unpack(archive, dir))
		sources, _ := filepath.Glob(filepath.Join(dir, "*.go"))
		program := filepath.Join(dir, "guides")
		build := append([]string{"build", fmt.Sprint("-race=", raceEnabled), "-o", program}, sources...)
		if out, err := exec.Command("go", build...).CombinedOutput(); err != nil {
			t.Fatalf("the guides do not compile with today's client: %v\n%s", err, out)
		}
		n.ready()
		pages, _ := filepath.Glob(filepath.Join(dir, "*.md"))
		if len(pages) < 8 || len(pages) != len(sources)-1 { // each source file but main.go is a guide
			t.Fatalf("found the pages %v", pages)
		}
		var guides sync.WaitGroup
		defer guides.Wait()
		for _, page := range pages {
			name := strings.TrimSuffix(filepath.Base(page), ".md")
			sendGuideFrames(n, name, fileText(t, page))
			guides.Go(func() { runGuide(n, program, name) })
		}
		for line := range strings.Lines(fileText(t, filepath.Dir(archive), "commands.txt")) {
			want, command, _ := strings.Cut(line, " ")
			if out, code := n.shell(binary, command); fmt.Sprint(code) != want && !isIntendedBreak(t, command) {
				t.Errorf("%sexit code %d, want %s: %s", command, code, want, out)
			}
		}
	})
}

// runGuide runs the program of a guide. Some have leases of a second, which a stalled machine misses, and released
// programs cannot be changed. So a guide has three attempts; a broken promise fails all of them.
func runGuide(n *testNode, program, name string) {
	for range 3 {
		out, code := n.shell(program, "guides "+name)
		if code == 0 {
			return
		}
		n.t.Log(out)
		n.shell(binary, "conclave room end guide-"+name)
	}
	n.t.Errorf("the guide %s fails", name)
}

// shell runs a command line that finds the program by its name, and this node as its server.
func (n *testNode) shell(program, line string) (output string, code int) {
	ctx, cancel := context.WithTimeout(n.t.Context(), 2*patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "sh", "-c", line)
	cmd.Dir = n.t.TempDir()
	cmd.Env = append(os.Environ(), "CONCLAVE_SERVER="+n.url(),
		"PATH="+filepath.Dir(program)+string(os.PathListSeparator)+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		code = cli.ExitStatus(err)
	}
	return string(out), code
}

// guideFrame is a request in a page. Its further lines are indented.
var guideFrame = regexp.MustCompile(`(?m)^\{"id":.*(\n .*)*`)

// sendGuideFrames sends the requests that a page shows. None may be refused.
func sendGuideFrames(n *testNode, room, page string) {
	k := &storySocket{Client: "reader"}
	k.connect(n, room)
	defer k.ws.Close()
	var rev, fence any
	for _, frame := range guideFrame.FindAllString(page, -1) {
		ok := k.send(n.t, strings.NewReplacer("PEER", k.Peer, "REV", fmt.Sprint(rev), "FENCE", fmt.Sprint(fence)).
			Replace(frame))
		if ok["applied"] == false {
			n.t.Errorf("the conditions of %s do not hold", frame)
		}
		if ok["version"] != nil || ok["applied"] != nil {
			rev = ok["rev"]
		}
		if ok["fence"] != nil {
			fence = ok["fence"]
		}
	}
}
