package commands

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// The apps themselves are tested in a browser, in sdk/templates.

func runNew(t *testing.T, args ...string) (code int, output string) {
	var out strings.Builder
	return Run(t.Context(), append([]string{"new"}, args...), nil, &out, &out), out.String()
}

func TestNew_the_printed_command_leads_to_the_app(t *testing.T) {
	tier.Long(t)
	tier.OnlyGo(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "My Projects", "Zoë's $app")
	if err := os.MkdirAll(filepath.Join(dir, ".git"), 0o700); err != nil {
		t.Fatal(err)
	}
	code, out := runNew(t, dir+"/")
	cd := regexp.MustCompile(`(?m)^  cd .*`).FindString(out)
	if code != cli.ExitDone || cd == "" {
		t.Fatalf("exit %d: %s", code, out)
	}
	script := cd + " && ls .git .gitignore policy.yaml vendor/conclave/react/index.d.ts && test -x .conclave/conclave"
	if out, err := exec.Command("sh", "-c", script).CombinedOutput(); err != nil {
		t.Errorf("%s: %v: %s", script, err, out)
	}
	if got, want := pathArgument("windows", "/My Projects/Zoë's"), `"/My Projects/Zoë's"`; got != want {
		t.Errorf("on Windows: got %s, want %s", got, want)
	}
}

func TestNew_refuses_and_changes_nothing(t *testing.T) {
	tier.OnlyGo(t)
	dir := t.TempDir()
	page := filepath.Join(dir, "index.html")
	if err := os.WriteFile(page, []byte("mine"), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		`not empty (it has "index.html")`: {dir, "--template", "vanilla"},
		"not a directory":                 {page},
		"react, vanilla":                  {filepath.Join(dir, "app"), "--template", "vue"},
		"needs quotes":                    {filepath.Join(dir, "my"), "app"},
		"want one directory":              {""},
	} {
		if code, out := runNew(t, args...); code != cli.ExitUsage || !strings.Contains(out, want) {
			t.Errorf("%q: exit %d, %s; want %s", args, code, out, want)
		}
	}
	entries, _ := os.ReadDir(dir)
	if text, _ := os.ReadFile(page); string(text) != "mine" || len(entries) != 1 {
		t.Errorf("the folder has %v, and the page %q", entries, text)
	}
}

func TestNew_keeps_the_files_of_a_fresh_repository(t *testing.T) {
	tier.OnlyGo(t)
	dir := t.TempDir()
	t.Chdir(dir)
	for _, name := range []string{"README.md", "LICENSE", "licence.txt", ".gitignore"} {
		if err := os.WriteFile(name, []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if code, out := runNew(t, ".", "--template", "next"); code != cli.ExitDone || !strings.Contains(out, otherReadme) {
		t.Fatalf("exit %d: %s", code, out)
	}
	for name, want := range map[string]string{
		"README.md": `^mine$`, "LICENSE": `^mine$`, ".gitignore": `(?s)^mine\n.*\.conclave`, otherReadme: "In production",
	} {
		if text, err := os.ReadFile(name); !regexp.MustCompile(want).Match(text) {
			t.Errorf("%s has %q, want %s: %v", name, text, want, err)
		}
	}
}
