package e2e

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/node"
)

// wrongSettings has wrong values and contradictions for each flag of serve. The error must name that flag. Flags that
// are not text are also tried with a word, and all with an empty value.
var wrongSettings = map[string][]string{
	"id":               {"n/1"},
	"data":             {"file", "file/n1", `"/data/n1"`, "~/conclave", "$HOME/n1", "--http"},
	"http":             {"7400", "http://localhost:7400", "*:7400", "127.0.0.1:1 --peer localhost:1"},
	"peer":             {"a:b:c", "0.0.0.0:0"},
	"admin":            {"localhost:x", "127.0.0.1:1 --http 127.0.0.1:1"},
	"http-advertise":   {"https://rooms.example", "0.0.0.0", "localhost:0"},
	"peer-advertise":   {"${HOST}:7500", ":7500"},
	"bootstrap-expect": {"-1", "3", "3 --peer 127.0.0.1:1 --join 127.0.0.1:1"},
	"join":             {"http://n1:7500", "n1:1;n2:1", `["n1"]`, "n1=n1:7500", "127.0.0.1:1 --http 127.0.0.1:1"},
	"keep-voters":      {"-1", "2"},
	"replica": {
		"true --bootstrap-expect 1", "true --restore file",
		"true --bootstrap-expect 2 --peer 127.0.0.1:1 --join 127.0.0.1:1,127.0.0.1:2",
	},
	"restore":            {"absent", "file", "."},
	"backup-dir":         {"file", "~/backups", "gs://backups", "s3://", "s3://key:secret@backups", "s3://backups?secret=1"},
	"backup-keep-daily":  {"5", "-1 --backup-dir backups"},
	"backup-keep-weekly": {"5", "-1 --backup-dir backups"},
	"backup-every":       {"5m", "1d", "0 --backup-dir backups"},
	"backup-keep":        {"5", "0 --backup-dir backups"},
	"auth":               {"true", "jwt"},
	"development":        {"true --http 0.0.0.0:0"},
	"keys":               {"file", "file --auth jwt", "absent --auth jwt --backup-dir backups"},
	"monitor-secret-file": {
		"file", "file --auth jwt --keys file", "absent --auth jwt --keys file",
	},
	"cluster":            {"A/B"},
	"cert":               {"absent", "file", "file --tls off --peer-tls off"},
	"peer-tls":           {"maybe", "on"},
	"peer-ca":            {"file"},
	"tls":                {"maybe", "on"},
	"tls-cert":           {"file", "file --tls off"},
	"tls-key":            {"file"},
	"tls-min":            {"1.1", "1.2"},
	"cors-origin":        {"app.example", "localhost:3000", "https://*.example", "https://app.example/rooms"},
	"trusted-proxies":    {"nginx"},
	"proxy-protocol":     {"true", "10.0.0.1"},
	"ping-interval":      {"0", "10ms", "2m"},
	"idle-timeout":       {"0", "620"},
	"policy":             {"file", "absent"},
	"webhooks":           {"file", "absent"},
	"acme-domain":        {"https://a.example" + ownCA, "192.0.2.1" + ownCA, "a.example --tls off" + ownCA},
	"acme-url":           {"https://127.0.0.1:1", "http://127.0.0.1:1 --acme-domain a.example"},
	"acme-eab-file":      {"file", "absent --acme-domain a.example" + ownCA},
	"acme-email":         {"eve@example.com"},
	"acme-ca":            {"file", "file --acme-domain a.example" + ownCA, "absent --acme-domain a.example" + ownCA},
	"acme-dir":           {"acme", "~/acme --acme-domain a.example" + ownCA, "file --acme-domain a.example" + ownCA},
	"timeout":            {"1ms", "5"},
	"deadline":           {"0", "1ns"},
	"compare-interval":   {"-1s"},
	"disk-limit":         {"0", "10GB"},
	"snapshot-threshold": {"0", "-1"},
	"trailing-logs":      {"0"},
	"profile":            {"absent"},
	"profiles":           {"[a]", "{a"},
	"token-writes-per-s": {"0"},
	"token-writes-burst": {"0"},
	"max-connections":    {"1", "15,000"},
	"address-share":      {"101", "25%"},
	"bytes-out-per-s":    {"0", "64MiB"},
	"request-memory":     {"1"},
	"stop-timeout":       {"0"},
	"drain-delay":        {"-1s"},
	"log-level":          {"loud"},
	"log-format":         {"xml"},
}

// ownCA keeps a node that starts by mistake away from the public certificate authority.
const ownCA = " --acme-url https://127.0.0.1:1"

// runWithInput runs a command line.
func runWithInput(ctx context.Context, stdin string, args ...string) (code int, stdout, stderr string) {
	var out, errs lockedBuffer
	code = run(ctx, args, strings.NewReader(stdin), &out, &errs)
	return code, out.String(), errs.String()
}

// serveChecks runs serve with a context that has ended. It checks its settings, can wait for nothing, and ends with 0
// in place of opening the node.
func serveChecks(t *testing.T, args ...string) (code int, stderr string) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	base := strings.Fields("serve --id n1 --data data --http 127.0.0.1:0 --peer 127.0.0.1:0 --auth none")
	code, _, stderr = runWithInput(ctx, "", append(base, args...)...)
	return code, stderr
}

func saveFile(t *testing.T, path, content string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func TestServe_refuses_each_wrong_setting_and_creates_nothing(t *testing.T) {
	t.Chdir(t.TempDir())
	saveFile(t, "file", "some text\n")
	node.ServeCommand().Flags().VisitAll(func(f *pflag.Flag) {
		values := slices.Clone(wrongSettings[f.Name])
		if cli.WantedForms[f.Value.Type()] != "" {
			values = append(values, "some")
		}
		if len(values) == 0 {
			t.Errorf("--%s needs a row in wrongSettings", f.Name)
		}
		// An empty value turns off what is off by default, so that a variable can override the config file.
		optional := f.DefValue == "" && !slices.Contains([]string{"id", "data", "auth"}, f.Name) || f.DefValue == "[]" ||
			f.Name == "profile"
		if !optional {
			values = append(values, "")
		} else if code, errs := serveChecks(t, "--"+f.Name+"="); code != cli.ExitDone {
			t.Errorf("an empty --%s: exit code %d, %s", f.Name, code, errs)
		}
		for _, value := range values {
			code, errs := serveChecks(t, strings.Fields("--"+f.Name+"="+value)...)
			sentence, rest, _ := strings.Cut(errs, "\n")
			t.Log(sentence)
			if code != cli.ExitUsage || !strings.Contains(sentence, f.Name) || rest != "see conclave serve --help\n" {
				t.Errorf("--%s=%s: exit code %d, %s", f.Name, value, code, errs)
			}
			if files, _ := os.ReadDir("."); len(files) != 1 {
				t.Fatalf("--%s=%s has left %v", f.Name, value, files)
			}
		}
	})
}

func TestServe_starts_and_warns_if_it_has_data(t *testing.T) {
	t.Chdir(t.TempDir())
	saveFile(t, "~/n1/raft.db", "")
	code, errs := serveChecks(t, "--data", "~/n1")
	if code != cli.ExitDone || !strings.Contains(errs, "only a shell replaces ~") {
		t.Errorf("exit code %d, %s", code, errs)
	}
	if code, errs := serveChecks(t, "--data", "~/n1", "--backup-every", "5m"); code != cli.ExitUsage {
		t.Errorf("without the backups that it was told to write: exit code %d, %s", code, errs)
	}
	if code, errs := serveChecks(t, "--data", "~/n2"); code != cli.ExitUsage {
		t.Errorf("a new node beside it: exit code %d, %s", code, errs)
	}
}

// settled returns the value that a flag of a command gets.
func settled(t *testing.T, command, flag string, args ...string) string {
	t.Helper()
	root, _ := newRoot()
	cmd, _, err := root.Find(strings.Fields(command))
	if err = errors.Join(err, cmd.ParseFlags(args), cli.ApplySettings(cmd)); err != nil {
		return err.Error()
	}
	return cmd.Flags().Lookup(flag).Value.String()
}

func TestSettings_count_as_meant_and_where_meant(t *testing.T) {
	for _, c := range []struct{ command, flag, value, want string }{
		{"token new", "peer", "0.0.0.0:7500", ""},
		{"token new", "profile", "large", ""},
		{"policy test", "peer", "0.0.0.0:7500", ""},
		{"cluster join", "replica", "true", "false"},
		{"bench cas", "keys", "keys.yaml", "1"},
		{"bench cas", "keys", "3", "3"},
		{"bench put", "profile", "daily", "large"},
		{"dev", "auth", "none", "false"},
		{"dev", "auth", "true", "true"},
		{"recover", "data", "1.10", "1.10"},
		{"token new", "keys", "keys.yaml\r", "keys.yaml"},
		{"token new", "user", "0x1F", "0x1F"},
		{"cert new", "cluster", "prod", "prod"},
		{"serve", "id", "010", "010"},
		{"serve", "auth", "\"none\"\r", "none"},
		{"serve", "replica", "Yes", "true"},
		{"serve", "backup-keep", "010", "10"},
		{"serve", "max-connections", "15_001", "15001"},
		{"serve", "timeout", "'2s' ", "2s"},
		{"serve", "join", "a ,\n b,", "[a,b]"},
		{"get", "server", `"http://a, http://b"`, "[http://a,http://b]"},
	} {
		t.Run(c.command+" "+c.flag, func(t *testing.T) {
			t.Setenv(cli.Variable(c.flag), "") // restores the developer's own value
			noError(t, os.Unsetenv(cli.Variable(c.flag)))
			if got := settled(t, c.command, c.flag, "--config", configFile(t, c.flag+": "+c.value)); got != c.want {
				t.Errorf("%q in the file: got %q, want %q", c.value, got, c.want)
			}
			t.Setenv(cli.Variable(c.flag), c.value)
			if got := settled(t, c.command, c.flag); got != c.want {
				t.Errorf("%q in the environment: got %q, want %q", c.value, got, c.want)
			}
		})
	}
	if got := settled(t, "serve", "join", "--join", "a\r\nb\r\n", "--join", " c"); got != "[a,b,c]" {
		t.Errorf("lines on the command line: got %s", got)
	}
}

func TestServe_logs_no_password_of_the_receiver_of_traces(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, to := range []string{"http://HIDDEN:HIDDEN@localhost:1?key=HIDDEN", "u:HIDDEN@localhost:1"} {
		t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", to)
		if _, errs := serveChecks(t); !strings.Contains(errs, "localhost:1") || strings.Contains(errs, "HIDDEN") {
			t.Errorf("got %s", errs)
		}
	}
}
