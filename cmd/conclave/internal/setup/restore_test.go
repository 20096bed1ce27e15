package setup

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"conclave/cmd/conclave/internal/cli"
)

func TestCredentials_are_the_same_here_and_on_the_new_machines(t *testing.T) {
	for _, text := range []string{
		"\ufeffAWS_ACCESS_KEY_ID=a#b\r\n", "export AWS_ACCESS_KEY_ID=\"a#b\"\r", "AWS_ACCESS_KEY_ID = 'a#b' # ours\n",
		"\xff\xfe" + strings.Join(strings.Split("AWS_ACCESS_KEY_ID=a#b\r\n", ""), "\x00") + "\x00",
	} {
		t.Setenv("AWS_ACCESS_KEY_ID", "the operator's")
		t.Setenv("AWS_SESSION_TOKEN", "the operator's")
		f := files{backupsEnv: []byte(text)}
		err := f.useCredentials()
		got := os.Getenv("AWS_ACCESS_KEY_ID") + os.Getenv("AWS_SESSION_TOKEN")
		if err != nil || got != "a#b" || string(f[backupsEnv]) != "AWS_ACCESS_KEY_ID='a#b'\n" {
			t.Errorf("%q: got %q and the file %q, %v", text, got, f[backupsEnv], err)
		}
	}
}

func TestRestore_does_not_take_a_load_balancer_for_the_only_machine(t *testing.T) {
	d := &directory{files: files{
		settingsFile:     []byte("join: [a.test:7500, b.test:7500, c.test:7500]\n"),
		cli.OperatorFile: []byte("server: https://rooms.test\n"),
	}}
	if _, err := d.planRestore("s3://b/a.backup", t.TempDir(), ""); !strings.Contains(fmt.Sprint(err), "had 3 machines") {
		t.Errorf("got %v", err)
	}
}

func TestRestore_refuses_a_policy_with_which_no_node_would_start(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{settingsFile: "id: a\n", policyFile: "roles: {guest: {jion: true}}\n"} {
		if err := writeFile(".", name, []byte(text)); err != nil {
			t.Fatal(err)
		}
	}
	cmd := restoreCommand()
	if err := cmd.RunE(cmd, nil); !strings.Contains(fmt.Sprint(err), "jion") {
		t.Errorf("got %v", err)
	}
}
