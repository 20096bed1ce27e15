package e2e

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
)

// settle runs ApplySettings on a command with a few flags, below a root that has
// another command, and returns the flags' values.
func settle(t *testing.T, args ...string) (map[string]string, error) {
	t.Helper()
	values := map[string]string{}
	var settled error
	root := &cobra.Command{Use: "root", SilenceErrors: true, SilenceUsage: true}
	root.PersistentFlags().String("config", "", "")
	other := &cobra.Command{Use: "other", Run: func(*cobra.Command, []string) {}}
	other.Flags().String("elsewhere", "", "")
	cmd := &cobra.Command{Use: "cmd", Run: func(cmd *cobra.Command, _ []string) {
		if settled = cli.ApplySettings(cmd); settled != nil {
			return
		}
		for _, name := range []string{"disk-limit", "count", "join"} {
			values[name] = cmd.Flags().Lookup(name).Value.String()
		}
	}}
	cmd.Flags().Duration("disk-limit", 10, "")
	cmd.Flags().Int("count", 1, "")
	cmd.Flags().StringSlice("join", nil, "")
	root.AddCommand(cmd, other)
	root.SetArgs(append([]string{"cmd"}, args...))
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}
	return values, settled
}

func configFile(t *testing.T, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "conclave.yaml")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestSettings_command_line_before_environment_before_file(t *testing.T) {
	t.Setenv("CONCLAVE_CONFIG", configFile(t, "disk-limit: 3s\ncount: 3\njoin: [a:1, b:2]\nelsewhere: x\n"))
	t.Setenv("CONCLAVE_DISK_LIMIT", "2s")
	t.Setenv("CONCLAVE_COUNT", "2")
	got, err := settle(t, "--count", "1")
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"count": "1", "disk-limit": "2s", "join": "[a:1,b:2]"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestSettings_refuses_what_it_does_not_know(t *testing.T) {
	for name, c := range map[string]struct{ text, want string }{
		"a misspelt name":    {"disk-limt: 3s", `no command has a flag "disk-limt"`},
		"a bad value":        {"disk-limit: soon", "disk-limit"},
		"a map":              {"count: {a: 1}", "want a value or a list"},
		"nothing":            {"count:", "want a value or a list"},
		"a file in a file":   {"config: other.yaml", `no command has a flag "config"`},
		"broken YAML":        {"count: [", "conclave.yaml"},
		"a name given twice": {"count: 1\ncount: 2", "conclave.yaml"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := settle(t, "--config", configFile(t, c.text))
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want an error about %q", err, c.want)
			}
			if got := exitcode.Of(err); got != cli.ExitUsage {
				t.Errorf("exit code %d, want %d", got, cli.ExitUsage)
			}
		})
	}
	if _, err := settle(t, "--config", "/nowhere/at/all.yaml"); exitcode.Of(err) != cli.ExitUsage {
		t.Errorf("a file that is not there: %v", err)
	}
}

// Every flag has an environment variable of its own: no two flags of one command
// may share one.
func TestSettings_variables_are_unique(t *testing.T) {
	root, _ := newRoot()
	var walk func(cmd *cobra.Command)
	walk = func(cmd *cobra.Command) {
		seen := map[string]string{}
		for name := range cli.FlagNames(cmd) {
			if before, ok := seen[cli.Variable(name)]; ok {
				t.Errorf("%s: --%s and --%s are both %s", cmd.CommandPath(), before, name, cli.Variable(name))
			}
			seen[cli.Variable(name)] = name
		}
		for _, sub := range cmd.Commands() {
			walk(sub)
		}
	}
	walk(root)
}

func TestRun_mistakes_on_the_command_line_are_usage(t *testing.T) {
	for _, line := range []string{
		"nonsense", "put demo", "put demo k v --nonsense", "put demo k v", "put demo k 1 --if-absent --if-rev 3", "put demo k 1 --ttl soon",
		"get", "get a b c", "watch", "lock demo k", "lock demo k true", "lock demo -- true", "lock demo k -- /no/such/command",
		"cluster", "cluster nonsense", "cluster join n4", "cluster join n4 host:port", "serve", "serve --id n1", "serve --id n1 --data d --auth jwt",
		"serve --id n1 --data d --auth whatever", "serve --id n1 --data d --http 0.0.0.0", "serve --id n1 --data d --peer :7500",
		"serve --id n1 --data d --peer 192.0.2.1", "serve --id n1 --data d --timeout 0s", "serve --id n1 --data d --bootstrap-expect 3",
		"serve --id n1 --data d --log-level loud", "serve --id n1 --data d --http 127.0.0.1:99999", "dev --http-port -1", "dev 3", "version 1",
		"get a b --server ftp://x", "get a b --config /nowhere.yaml",
	} {
		var stdout, stderr bytes.Buffer
		code := run(t.Context(), strings.Fields(line), strings.NewReader(""), &stdout, &stderr)
		if code != cli.ExitUsage || !strings.HasPrefix(stderr.String(), "usage: ") || stdout.Len() > 0 {
			t.Errorf("conclave %s: exit code %d, stdout %q, stderr %q, want %d and an explanation on stderr",
				line, code, &stdout, &stderr, cli.ExitUsage)
		}
	}
}

func TestServe_refuses_misspelt_variables_and_warns_of_unknown_ones(t *testing.T) {
	root, _ := newRoot()
	serve, _, err := root.Find([]string{"serve"})
	if err != nil {
		t.Fatal(err)
	}
	noError(t, serve.ParseFlags([]string{"--id", "n1", "--data", "data"}))
	for entry, want := range map[string]string{
		"CONCLAVE_BOOTSTRAP_EXPECTED=3":          "did_you_mean=CONCLAVE_BOOTSTRAP_EXPECT",
		"CONCLAVE_JION=n1":                       "no setting: write CONCLAVE_JOIN",
		"CONCLAVE_BACKUPS_DIR=/b":                "no setting: write CONCLAVE_BACKUP_DIR",
		"CONCLAVE_IP=10.0.0.1":                   "is ignored",
		"CONCLAVE_DATE=today":                    "is ignored",
		"CONCLAVE_DEVELOPMENT=true":              "is ignored",
		"CONCLAVE_CERTS=a-secret":                "",
		"CONCLAVE_URL=https://rooms.example.com": "is ignored",
		"CONCLAVE_SOMETHING_ELSE_ALTOGETHER=1":   "variable=CONCLAVE_SOMETHING_ELSE_ALTOGETHER\n",
		"CONCLAVE_JOIN=n1":                       "",
		"CONCLAVE_SERVICE_HOST=10.0.0.1":         "",
		"CONCLAVE_PORT=tcp://10.0.0.1:7400":      "",
		"CONCLAVE_PORT_7400_TCP_ADDR=10.0.0.1":   "",
		"CONCLAVE_PEERS_SERVICE_PORT_HTTP=7400":  "",
		"CONCLAVE_LOCK_FENCE=7":                  "",
		"HOME=/root":                             "",
	} {
		var log strings.Builder
		logger := slog.New(slog.NewTextHandler(&log, nil))
		if err := cli.CheckVariables(serve, []string{entry}, []string{"CONCLAVE_CERTS"}, logger); err != nil {
			log.WriteString(err.Error())
		}
		if got := log.String(); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%s: the log says %q, want %q", entry, got, want)
		}
	}
}

// Compose passes an empty variable for ${X:-}.
func TestServe_an_empty_variable_does_not_excuse_a_misspelt_one(t *testing.T) {
	for misspelt, right := range map[string]string{
		"CONCLAVE_BACKUPS_DIR": "CONCLAVE_BACKUP_DIR", "CONCLAVE_JION": "CONCLAVE_JOIN",
	} {
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, binary, "serve", "--id", "n1", "--data", t.TempDir(), "--auth", "none",
			"--bootstrap-expect", "1", "--http", freeAddr(t), "--peer", freeAddr(t), "--until-stdin-ends")
		cmd.Env = append(os.Environ(), misspelt+"=x", right+"=")
		if out, _ := cmd.CombinedOutput(); !strings.Contains(string(out), misspelt+" is no setting: write "+right) {
			t.Errorf("%s is not refused beside an empty %s: %s", misspelt, right, out)
		}
	}
}
