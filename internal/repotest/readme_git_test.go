package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/internal/tier"
)

// The manual's program builds with the module from a git URL, and an empty module cache. git finds the URL in a local
// repository, and the other modules come from what this machine has downloaded, so the test needs no network.
func TestReadme_the_module_comes_from_a_git_URL(t *testing.T) {
	tier.Long(t)
	t.Chdir(root)
	if err := exec.Command("git", "ls-files", "--error-unmatch", "go.mod").Run(); err != nil {
		t.Skip("this test needs git and a checkout")
	}
	env := os.Environ()
	run := func(dir string, args ...string) string {
		t.Helper()
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v\n%s", args, err, &stderr)
		}
		return strings.TrimSpace(string(out))
	}
	readme, err := os.ReadFile("docs/getting-started.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile("(?ms)^(export GOPRIVATE=.*?)^```.*?^(package main\n.*?)^```").FindSubmatch(readme)
	if lines == nil {
		t.Fatal("the page does not say how to use a git repository")
	}

	host, app := t.TempDir(), t.TempDir()
	repository := filepath.Join(host, "conclave")
	run(".", "git", "checkout-index", "--all", "--prefix", repository+"/")
	env = append(env, "GIT_CONFIG_GLOBAL="+filepath.Join(host, "config"), "GIT_ALLOW_PROTOCOL=file:https",
		"GOPROXY=file://"+run(".", "go", "env", "GOMODCACHE")+"/cache/download", "GOSUMDB=off", "GOWORK=off",
		"PATH="+filepath.Join(run(".", "go", "env", "GOROOT"), "bin")+string(os.PathListSeparator)+os.Getenv("PATH"),
		"GOMODCACHE="+t.TempDir(), "GOFLAGS=-modcacherw "+os.Getenv("GOFLAGS"), "GONOPROXY=", "GOTOOLCHAIN=local")
	run(host, "git", "config", "--global", "url.file://"+host+"/.insteadOf", "https://git.example.com/")
	run(repository, "sh", "-ec", `git init -b main; git add .; ln -s conclave ../conclave.git
		git -c user.name=test -c user.email=test@example.com commit -m all`)

	if err := os.WriteFile(filepath.Join(app, "main.go"), lines[2], 0o600); err != nil {
		t.Fatal(err)
	}
	// As after "go mod tidy", which would also unpack all modules that the tests of the client need.
	run(app, "sh", "-ec", "go mod init demo\n"+string(lines[1])+"go build -mod=mod -buildvcs=false")
}
