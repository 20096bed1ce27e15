//go:build unix

package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"conclave/internal/tier"
)

// Each page's console blocks are typed into one shell beside `conclave dev`, and must print what the page shows.
func TestManual_the_tours_print_what_they_show(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("this test needs curl")
	}
	for _, page := range []string{"README", "docs/api", "docs/writes", "docs/locks", "docs/operations"} {
		t.Run(page, func(t *testing.T) { followTour(t, fileText(t, "../../..", page+".md"), "bash") })
	}
	// An interactive zsh, as in a Mac's terminal, has no comments, and refuses patterns that match no file.
	t.Run("README in zsh", func(t *testing.T) {
		if _, err := exec.LookPath("zsh"); err != nil {
			t.Skip("this test needs zsh")
		}
		followTour(t, fileText(t, "../../..", "README.md"), "zsh", "-f", "-i", "+m")
	})
}

func followTour(t *testing.T, page, program string, flags ...string) {
	d := startDev(t, "--restart", "1s")
	ports := []string{"127.0.0.1:7404", freeAddr(t), "127.0.0.1:7504", freeAddr(t), "PID", d.expect(`kill -9 (\d+)`)[1]}
	for i := range d.http {
		ports = append(ports, loopbackAddr(7400+i), loopbackAddr(d.httpPort+i), loopbackAddr(7500+i), loopbackAddr(d.peerPort+i))
	}
	var out lockedBuffer
	shell := exec.CommandContext(t.Context(), program, flags...)
	shell.Env = append(os.Environ(), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"), "TMPDIR="+t.TempDir(),
		"CONCLAVE_SERVER="+strings.Join(d.http, ","))
	shell.Stdout, shell.Stderr, shell.SysProcAttr = &out, &out, &syscall.SysProcAttr{Setsid: true}
	keyboard, err := shell.StdinPipe()
	if err != nil || shell.Start() != nil {
		t.Fatal(program, "does not start", err)
	}
	defer func() {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
		_ = d.cmd.Process.Signal(syscall.SIGTERM)
		<-d.done
	}()

	tour := ""
	for _, block := range regexp.MustCompile("(?s)```console(.*?)\n```").FindAllStringSubmatch(page, -1) {
		tour += strings.NewReplacer(append(ports, "\\\n", "")...).Replace(block[1])
	}
	steps := strings.Split(tour, "\n$ ")[1:]
	if len(steps) < 3 {
		t.Fatalf("the page has %d steps", len(steps))
	}
	for _, step := range steps {
		lines, before := strings.Split(step, "\n"), len(out.String())
		if strings.Contains(lines[0], "curl") { // it does not go on to another node
			for _, url := range d.http {
				(&testNode{t: t, http: strings.TrimPrefix(url, "http://")}).ready()
			}
		}
		fmt.Fprintf(keyboard, "%s\necho typed\n", lines[0])
		for _, line := range append(lines[1:], "typed") {
			want := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(line), "…", ".*"))
			if !within(patience, func() bool { return want.MatchString(out.String()[before:]) }) {
				t.Fatalf("%s: want %s, got\n%s", lines[0], line, out.String()[before:])
			}
		}
	}
}

func TestServe_says_which_port_join_wants(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 1, "--timeout", "200ms")
	n := c.add("n2", "--join", c.nodes[0].http, "--log-level", "error")
	n.start()
	eventually(t, "the log names the peer address", func() bool {
		return strings.Contains(n.log.String(), "use --join "+c.nodes[0].peer)
	})
}
