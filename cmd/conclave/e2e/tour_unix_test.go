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

	"conclave/client"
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
		t.Run(page, func(t *testing.T) {
			followTour(t, operatorToken.ReplaceAllString(fileText(t, "../../..", page+".md"), ""), "bash")
		})
	}
	// An interactive zsh, as in a Mac's terminal, has no comments, and refuses patterns that match no file.
	t.Run("README in zsh", func(t *testing.T) {
		if _, err := exec.LookPath("zsh"); err != nil {
			t.Skip("this test needs zsh")
		}
		followTour(t, fileText(t, "../../..", "README.md"), "zsh", "-f", "-i", "+m")
	})
}

// operatorToken is the step that the manual tells users of `conclave dev` to skip.
var operatorToken = regexp.MustCompile(`\$ TOKEN=.* --role operator\)\n`)

func TestManual_the_admin_API_works_with_a_token(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	for _, needed := range []string{"curl", "openssl"} {
		if _, err := exec.LookPath(needed); err != nil {
			t.Skip("this test needs", needed)
		}
	}
	if allCertificates != "" {
		t.Skip("the manual's commands use no TLS")
	}
	keys := exec.CommandContext(t.Context(), "sh", "-ec", `openssl genpkey -algorithm ed25519 -out ops.key
		openssl pkey -in ops.key -pubout -out ops.pem
		echo 'keys: [{id: ops, public_file: ops.pem, roles: [operator]}]' >keys.yaml
		"$0" token new --keys keys.yaml --key ops --private-key ops.key --user test --role operator`, binary)
	keys.Dir = t.TempDir()
	keys.Stderr = t.Output()
	signed, err := keys.Output()
	if err != nil {
		t.Fatal(err)
	}
	token := client.StaticToken(strings.TrimSpace(string(signed)))
	c := prepareCluster(t, 3)
	for _, n := range c.nodes {
		n.token = token
	}
	c.found("--auth", "jwt", "--keys", filepath.Join(keys.Dir, "keys.yaml"))
	shell := exec.CommandContext(t.Context(), "bash")
	shell.Dir, shell.Env = keys.Dir, []string{"CONCLAVE_AUTH=jwt", "CONCLAVE_KEYS=keys.yaml"}
	servers := []string{"http://" + c.nodes[0].http, "http://" + c.nodes[1].http, "http://" + c.nodes[2].http}
	typeTour(t, shell, fileText(t, "../../..", "docs/operations.md"), servers, token,
		[]string{"127.0.0.1:7400", c.nodes[0].http, "--auth none ", ""})
}

func followTour(t *testing.T, page, program string, flags ...string) {
	d := startDev(t, "--restart", "1s")
	defer func() {
		_ = d.cmd.Process.Signal(syscall.SIGTERM)
		<-d.done //nolint:errcheck // only its end matters
	}()
	ports := []string{"PID", d.expect(`kill -9 (\d+)`)[1]}
	for i := range d.http {
		ports = append(ports, loopbackAddr(7400+i), loopbackAddr(d.httpPort+i), loopbackAddr(7500+i), loopbackAddr(d.peerPort+i))
	}
	shell := exec.CommandContext(t.Context(), program, flags...)
	shell.Dir = t.TempDir()
	typeTour(t, shell, page, d.http, nil, ports)
}

// typeTour types a page's console blocks into a shell. ports has pairs of a text in the page and its replacement.
func typeTour(t *testing.T, shell *exec.Cmd, page string, servers []string, token client.TokenSource, ports []string) {
	for _, addr := range []string{"127.0.0.1:7404", "127.0.0.1:7504", "127.0.0.1:7505"} {
		ports = append(ports, addr, freeAddr(t))
	}
	var out lockedBuffer
	shell.Env = append(append(os.Environ(), shell.Env...), "PATH="+filepath.Dir(binary)+":"+os.Getenv("PATH"),
		"TMPDIR="+t.TempDir(), "CONCLAVE_SERVER="+strings.Join(servers, ","))
	shell.Stdout, shell.Stderr, shell.SysProcAttr = &out, &out, &syscall.SysProcAttr{Setsid: true}
	keyboard, err := shell.StdinPipe()
	if err != nil || shell.Start() != nil {
		t.Fatal(shell.Path, "does not start", err)
	}
	defer func() {
		_ = syscall.Kill(-shell.Process.Pid, syscall.SIGKILL)
		_ = shell.Wait()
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
			for _, url := range servers {
				(&testNode{t: t, http: strings.TrimPrefix(url, "http://"), token: token}).ready()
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
