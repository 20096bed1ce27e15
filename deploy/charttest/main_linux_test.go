// Package charttest tests the Helm chart against a real Kubernetes control plane, and the manual's steps for Compose.
// `make test-kubernetes` and `make test-containers` run it.
package charttest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// patience is long, because the machine may be busy with other tests.
const patience = 4 * time.Minute

// isolated is set once the tests run in their own namespaces.
const isolated = "CHARTTEST_ISOLATED"

// TestMain runs the tests again in private network, mount and process namespaces. There is no route out of them, so
// no real cluster can be reached, and every process ends with the tests.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "docker" {
		if err := compose(strings.Join(os.Args[1:], " ")); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	home, _ := os.UserHomeDir()
	for _, tools := range []string{"kubernetes", "weed", "docker-compose"} {
		os.Setenv("PATH", filepath.Join(home, ".cache/conclave", tools, "bin")+":"+os.Getenv("PATH"))
	}
	os.Setenv("KUBECONFIG", os.DevNull)
	if os.Getenv(isolated) != "" || os.Geteuid() != 0 {
		m.Run()
		return
	}
	flags := []string{"--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"}
	cmd := exec.Command("unshare", append(flags, os.Args...)...) //nolint:noctx // it lasts as long as this process
	cmd.Env = append(os.Environ(), isolated+"=1")
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		fmt.Fprintln(os.Stderr, "the tests in their namespaces:", err)
		os.Exit(1)
	}
}

// cannotRun skips the test, or fails it if a target of the Makefile has asked for it.
func cannotRun(t *testing.T, reason string) {
	t.Helper()
	if os.Getenv("CHARTTEST_REQUIRED") != "" {
		t.Fatal(reason)
	}
	t.Skip(reason)
}

// need ends the test unless the programs are installed.
func need(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			cannotRun(t, program+" is missing: run .ci/toolchains kubernetes seaweedfs proxies containers")
		}
	}
}

// try runs a shell script, and returns its output and error output together.
func try(t *testing.T, script string) (string, error) {
	out, err := exec.CommandContext(t.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out)), err
}

// run is try for a script that must succeed. Kubernetes only warns about a workload that violates pod security.
func run(t *testing.T, script string) string {
	t.Helper()
	out, err := try(t, script)
	if err != nil {
		t.Fatal(err)
	}
	if violatesPodSecurity(out) {
		t.Fatalf("%s: %s", script, out)
	}
	return out
}

func violatesPodSecurity(output string) bool { return strings.Contains(output, "violate PodSecurity") }

// eventually waits until check returns nil.
func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	began := time.Now()
	for err := check(); err != nil; err = check() {
		if time.Since(began) > patience {
			t.Fatalf("timed out waiting until %s: %v", what, err)
		}
		time.Sleep(time.Second)
	}
	t.Logf("%s (after %v)", what, time.Since(began).Round(time.Second))
}

// prints returns a check that a script succeeds and prints a text.
func prints(t *testing.T, script, want string) func() error {
	return func() error {
		out, err := try(t, script)
		if err == nil && !strings.Contains(out, want) {
			err = errors.New(out)
		}
		return err
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
