package repotest

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

var opensSocket = regexp.MustCompile(`\bnet\.(Listen|Dial)\w*|httptest\.New\w*Server\(|\buseRealSockets\(`)

// A test on real sockets runs in real time, where a busy machine can fail it. So its file says that it is one.
func TestArch_only_real_tests_open_sockets(t *testing.T) {
	t.Chdir(root)
	found := 0
	for _, dir := range []string{"api", "client", "client/integration"} {
		files, _ := filepath.Glob(dir + "/*_test.go") // the pattern is valid
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, use := range opensSocket.FindAllString(string(text), -1) {
				switch {
				case use == "net.Listener":
				case strings.HasSuffix(file, "_real_test.go"), strings.HasPrefix(filepath.Base(file), "example_"):
					found++
				default:
					t.Errorf("%s has %s: use internal/memnet, or move the test to a *_real_test.go file", file, use)
				}
			}
		}
	}
	if found == 0 {
		t.Error("no real test was found: this test does not read them any more")
	}
}
