package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// builtRelease returns the sources and the program of the commit that testdata/releases/run.sh has built.
func builtRelease(t *testing.T) (sources, program string) {
	if sources = os.Getenv("RELEASE"); sources == "" {
		t.Skip("it needs the program of an earlier commit: see " + releases + "/run.sh")
	}
	return sources, filepath.Join(sources, "conclave")
}

// TestRecordRelease writes a new folder of releases. It never changes one.
func TestRecordRelease(t *testing.T) {
	tier.Long(t)
	sources, program := builtRelease(t)
	to := filepath.Join(releases, filepath.Base(sources))
	noError(t, os.Mkdir(to, 0o755))
	t.Cleanup(func() {
		if t.Failed() {
			os.RemoveAll(to)
		}
	})
	flags := listFlags(t, program)
	noError(t, os.WriteFile(filepath.Join(to, "flags.txt"), []byte(flags), 0o644))
	noError(t, os.WriteFile(filepath.Join(to, "commands.txt"), runManual(t, sources, program), 0o644))
	recordGuides(t, filepath.Join(sources, "docs", "guides"), filepath.Join(to, "guides.tar.gz"))
	for _, kind := range []string{"log-killed", "snapshot-stopped"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			recordFolder(t, program, kind, filepath.Join(to, "data-"+kind+".tar.gz"))
		})
	}
}

func recordFolder(t *testing.T, program, kind, archive string) {
	_, n := one(t, patientNode...)
	n.program = program
	n.start()
	n.ready()
	s := tellStory(n, "call", func() {
		if strings.Contains(kind, "snapshot") {
			n.restartWithSnapshot()
		}
	})
	s.check(n)
	if strings.Contains(kind, "killed") {
		n.kill()
	} else {
		n.stop()
	}
	text, err := json.Marshal(s)
	noError(t, err)
	noError(t, os.WriteFile(filepath.Join(n.data, storyFile), text, 0o600))
	noError(t, pack(n.data, archive))
}

// restartWithSnapshot makes a node take a snapshot. It looks whether one is due every 30 to 60 timeouts.
func (n *testNode) restartWithSnapshot() {
	n.t.Helper()
	n.stop()
	args := n.args
	before, _ := n.snapshots()
	n.args = slices.Concat(args, []string{"--timeout", "150ms", "--snapshot-threshold", "10", "--trailing-logs", "5"})
	n.start()
	eventually(n.t, n.id+" takes a snapshot", func() bool {
		now, _ := n.snapshots()
		return !slices.Equal(now, before)
	})
	n.stop()
	n.args = args
	n.start()
	n.ready()
}

// listFlags returns a line for a command and for each below it, with the flags that its help shows.
func listFlags(t *testing.T, program string, command ...string) string {
	help, err := exec.Command(program, append(command, "--help")...).Output()
	noError(t, err)
	_, usage, _ := strings.Cut(string(help), "Usage:\n")
	list := strings.Join(append([]string{"conclave"}, command...), " ") + ":"
	for _, m := range regexp.MustCompile(`(?m)^  (?:-\w,|   ) --([\w-]+)`).FindAllStringSubmatch(usage, -1) {
		if m[1] != "help" {
			list += " " + m[1]
		}
	}
	list += "\n"
	for _, m := range regexp.MustCompile(`(?m)^  ([a-z][a-z-]*)  +[A-Z]`).FindAllStringSubmatch(usage, -1) {
		if m[1] != "help" {
			list += listFlags(t, program, append(slices.Clip(command), m[1])...)
		}
	}
	return list
}

// runManual runs the command lines of the manual that end by themselves and name no server or file.
func runManual(t *testing.T, sources, program string) (commands []byte) {
	_, n := one(t, patientNode...)
	n.program = program
	n.start()
	n.ready()
	wanted := regexp.MustCompile(
		`(?m)^conclave (get|put|update|delete|lock|room|peers|send|health|cluster status|cluster limits)\b.*`)
	unwanted := regexp.MustCompile(`--server|\$rev|sleep|\./|\\$`)
	manual := fileText(t, sources, "docs/getting-started.md") + fileText(t, sources, "docs/cli.md")
	for _, line := range wanted.FindAllString(manual, -1) {
		if line, _, _ = strings.Cut(line, "  "); !unwanted.MatchString(line) {
			_, code := n.shell(program, line)
			commands = fmt.Appendf(commands, "%d %s\n", code, line)
		}
	}
	return commands
}

// recordGuides packs the programs of the guides, and the pages that have one.
func recordGuides(t *testing.T, from, archive string) {
	dir := t.TempDir()
	files, err := os.ReadDir(from)
	noError(t, err)
	for _, file := range files {
		name, _, _ := strings.Cut(file.Name(), ".")
		if _, err := os.Stat(filepath.Join(from, name+".go")); err == nil && !strings.HasSuffix(name, "_test") {
			noError(t, os.WriteFile(filepath.Join(dir, file.Name()), []byte(fileText(t, from, file.Name())), 0o600))
		}
	}
	noError(t, pack(dir, archive))
}
