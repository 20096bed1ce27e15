package setup

import (
	"os"
	"strings"
	"testing"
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
