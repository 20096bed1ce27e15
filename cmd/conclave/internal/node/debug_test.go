package node

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"conclave/cmd/conclave/internal/cli"
)

// Debug reports have the values of all flags of serve. If a new one has a secret as its value, describeSettings must
// leave it out.
func TestDescribeSettings_has_no_secrets(t *testing.T) {
	harmless := []string{"keys", "tls-key", cli.MonitorSecretFlag, "token-writes-per-s", "token-writes-burst"} // files, numbers
	serve, flags := ServeCommand(), 0
	serve.Flags().VisitAll(func(f *pflag.Flag) {
		flags++
		if regexp.MustCompile("key|token|secret|pass").MatchString(f.Name) && !slices.Contains(harmless, f.Name) {
			t.Errorf("has --%s a secret as its value?", f.Name)
		}
	})
	if err := serve.Flags().Set("cors-origin", "https://ada:hunter2@example.com"); err != nil || flags < 30 {
		t.Fatal(err, flags)
	}
	text := string(describeSettings(serve, []string{"HOME=/root", "CONCLAVE_TOKEN=hunter2", "GOGC=90"}))
	for _, want := range []string{
		"--cors-origin=[https://…@example.com]\n", "CONCLAVE_TOKEN is set\n", "GOGC=90\n", "--log-format=text\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in %s", want, text)
		}
	}
	if strings.Contains(text, "hunter2") || strings.Contains(text, "HOME") {
		t.Errorf("too much: %s", text)
	}
}

func TestRecentLog_keeps_the_latest_lines(t *testing.T) {
	var log recentLog
	line := append(bytes.Repeat([]byte("x"), 999), '\n')
	for range 5000 {
		if n, err := log.Write(line); n != len(line) || err != nil {
			t.Fatal(n, err)
		}
	}
	_, _ = log.Write([]byte("the last\n"))
	text := log.text()
	if n := len(text); n < recentHalf || n > 2*recentHalf || n%1000 != 9 || !bytes.HasSuffix(text, []byte("x\nthe last\n")) {
		t.Errorf("%d bytes, which end with %q", n, text[len(text)-20:])
	}
	_, _ = log.Write(make([]byte, 10*recentHalf))
	if n := len(log.text()); n > 2*recentHalf {
		t.Errorf("%d bytes after a long line", n)
	}
}
