//go:build unix

package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// standIns replace what needs root or a cluster, and check that the files which a command names exist.
const standIns = `
sudo() { case $1 in chown) test -d "$4" ;; docker) test -f "$4" -a -f deploy/docker/access/keys.yaml ;; *) "$@" ;; esac; }
kubectl() { while [ $# -gt 0 ]; do [ "$1" != --from-file ] || test -e "$2" || return; shift; done; }
conclave() { [ "$1" != cert ] || "$PROGRAM" "$@"; }
`

func TestDeploy_the_steps_work_in_a_clone_and_their_secrets_are_ignored(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	for _, needed := range []string{"openssl", "git"} {
		if _, err := exec.LookPath(needed); err != nil {
			t.Skipf("this test needs %s", needed)
		}
	}
	repo, _ := filepath.Abs("../../..")
	for _, heading := range []string{"systemd", "Docker", "Kubernetes"} {
		dir := t.TempDir()
		sh := func(script string) []string {
			cmd := exec.CommandContext(t.Context(), "sh", "-ec", script)
			cmd.Dir, cmd.Env = dir, append(os.Environ(), "REPO="+repo, "PROGRAM="+binary)
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%s: %v\n%s", heading, err, out)
			}
			return strings.Fields(string(out))
		}
		sh(`mkdir $(cd "$REPO" && ls -d */ | grep -vx -e conclave-access/ -e certs/) deploy/docker
			cp "$REPO/deploy/docker/compose.yaml" deploy/docker
			cp "$REPO/.gitignore" .
			git init -q && git add .`)
		for _, section := range []string{"Keys and policy", heading} {
			sh(standIns + commandsUnder(t, "../../../deploy/README.md", section)[0])
		}

		if visible := sh("git ls-files --others --exclude-per-directory .gitignore"); len(visible) > 0 {
			t.Errorf("%s: git does not ignore %v", heading, visible)
		}
		created := sh("git ls-files --others")
		if !slices.Contains(created, "operator.key") {
			t.Errorf("%s: the steps created only %v", heading, created)
		}
		for _, file := range created {
			if !dockerIgnores(readFile(t, "../../../.dockerignore"), file) {
				t.Errorf("%s: the image's build does not ignore %s", heading, file)
			}
		}
	}
}

// dockerIgnores reports whether a line of a .dockerignore file matches a path or one of its parent directories.
func dockerIgnores(patterns, path string) bool {
	for ; path != "."; path = filepath.Dir(path) {
		for pattern := range strings.Lines(patterns) {
			if matches, _ := filepath.Match(strings.TrimSpace(pattern), path); matches {
				return true
			}
		}
	}
	return false
}
