package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"conclave/client"
)

func TestCall_a_restoring_directory_changes_no_other_machine_while_its_node_is_silent(t *testing.T) {
	server := func(cluster string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"cluster":%q}`, cluster)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	production, starting := server("c1"), server("")
	for _, test := range []struct {
		command, local, settings string
		explicit, refused        bool
	}{
		{"put", starting, "restore: a.backup", false, true},
		{"put", starting, "restore: a.backup", true, false},
		{"get", starting, "restore: a.backup", false, false},
		{"put", starting, "# restore: a.backup", false, false},
		{"put", server("c1"), "restore: a.backup", false, false},
	} {
		dir, port := t.TempDir(), test.local[strings.LastIndex(test.local, ":"):]
		servers, config := production+",http://localhost"+port, filepath.Join(dir, OperatorFile)
		_ = os.Mkdir(filepath.Join(dir, NodeDir), 0o700) // the write reports an error
		for path, text := range map[string]string{
			config: "server: " + servers, filepath.Join(dir, NodeDir, "conclave.yaml"): "http: 0.0.0.0" + port + "\n" + test.settings,
		} {
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		var conn Connection
		cmd := &cobra.Command{
			Use: test.command, SilenceErrors: true, SilenceUsage: true,
			PreRunE: func(cmd *cobra.Command, _ []string) error { return ApplySettings(cmd) },
			RunE: conn.Call(func(cmd *cobra.Command, h *client.HTTP, _ []string) error {
				_, err := h.Info(cmd.Context())
				return err
			}),
		}
		conn.Flags(cmd)
		cmd.Flags().String("config", config, "")
		t.Setenv("CONCLAVE_SERVER", "")
		os.Unsetenv("CONCLAVE_SERVER")
		if cmd.SetArgs([]string{}); test.explicit {
			cmd.SetArgs([]string{"--server", servers})
		}
		err := cmd.ExecuteContext(t.Context())
		if (err != nil) != test.refused || err != nil && !strings.Contains(err.Error(), "--server") {
			t.Errorf("%+v: got %v", test, err)
		}
	}
}
