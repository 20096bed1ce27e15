package repotest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave"
	"conclave/internal/tier"
)

// The manual's program builds with the module from a git URL, and an empty module cache. git finds the URL in a local
// repository, and the other modules come from what this machine has downloaded, so the test needs no network.
func TestReadme_the_module_comes_from_a_git_URL(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Chdir(root)
	repository, run := cloneOnLocalHost(t)
	readme, err := os.ReadFile("docs/client.md")
	if err != nil {
		t.Fatal(err)
	}
	lines := regexp.MustCompile("(?ms)^(export GOPRIVATE=.*?)^```.*?^(package main\n.*?)^```").FindSubmatch(readme)
	if lines == nil {
		t.Fatal("the page does not say how to use a git repository")
	}

	app := t.TempDir()
	run(repository, "sh", "-ec", `git init -b main; git add .; ln -s conclave ../conclave.git
		git -c user.name=test -c user.email=test@example.com commit -m all`)

	if err := os.WriteFile(filepath.Join(app, "main.go"), lines[2], 0o600); err != nil {
		t.Fatal(err)
	}
	run(app, "sh", "-ec", "go mod init demo\n"+string(lines[1])+"go mod tidy; go build -buildvcs=false")
	// Besides this module, they are gorilla/websocket and go-cmp.
	if modules := run(app, "sh", "-ec", "cut -d' ' -f1 go.sum | sort -u"); len(strings.Fields(modules)) > 3 {
		t.Errorf("the app's go.sum has these modules:\n%s", modules)
	}
}

// After `make rename`, a tagged repository can be installed as any Go program is, and the tests of the
// repository still pass in it.
func TestRename_makes_the_module_installable(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	t.Chdir(root)
	repository, run := cloneOnLocalHost(t)
	const module = "git.example.com/conclave.git" // with .git, Go asks no web server where the repository is
	run(repository, "make", "rename", "MODULE="+module)
	run(repository, "sh", "-ec", `git init -b main; git add .; ln -s conclave ../conclave.git
		git -c user.name=test -c user.email=test@example.com commit -m all; git tag v0.99.0`)

	bin := t.TempDir()
	run(bin, "env", "GOPRIVATE=git.example.com", "GOBIN="+bin, "go", "install", module+"/cmd/conclave@v0.99.0")
	if got := run(bin, "./conclave", "version"); !strings.HasPrefix(got, "conclave "+conclave.Version()) {
		t.Errorf("the installed binary says %q", got)
	}
	run(repository, "go", "test", "-vet=off", "-short", "./internal/repotest")
}

// cloneOnLocalHost copies the checkout to a directory that git takes for https://git.example.com/conclave. run runs a
// command with that setting and an empty module cache, and returns its output.
func cloneOnLocalHost(t *testing.T) (repository string, run func(dir string, args ...string) string) {
	t.Helper()
	if err := exec.CommandContext(t.Context(), "git", "ls-files", "--error-unmatch", "go.mod").Run(); err != nil {
		t.Skip("this test needs git and a checkout")
	}
	env := os.Environ()
	run = func(dir string, args ...string) string {
		t.Helper()
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
		cmd.Dir, cmd.Env, cmd.Stderr = dir, env, &stderr
		out, err := cmd.Output()
		if err != nil {
			t.Fatalf("%v: %v\n%s%s", args, err, out, &stderr)
		}
		return strings.TrimSpace(string(out))
	}
	host := t.TempDir()
	repository = filepath.Join(host, "conclave")
	run(".", "git", "checkout-index", "--all", "--prefix", repository+"/")
	env = append(env, "GIT_CONFIG_GLOBAL="+filepath.Join(host, "config"), "GIT_ALLOW_PROTOCOL=file:https",
		"GOPROXY=file://"+run(".", "go", "env", "GOMODCACHE")+"/cache/download", "GOSUMDB=off", "GOWORK=off",
		"PATH="+filepath.Join(run(".", "go", "env", "GOROOT"), "bin")+string(os.PathListSeparator)+os.Getenv("PATH"),
		"GOMODCACHE="+t.TempDir(), "GOFLAGS=-modcacherw "+os.Getenv("GOFLAGS"), "GONOPROXY=", "GOTOOLCHAIN=local")
	run(host, "git", "config", "--global", "url.file://"+host+"/.insteadOf", "https://git.example.com/")
	return repository, run
}
