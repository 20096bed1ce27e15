package repotest

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

var (
	// ofVendors are tests of what another system's users are used to, or ask for.
	ofVendors = regexp.MustCompile(`^Test(100ms|RealtimeKit|Daily|UsersAsk)_`)
	quoted    = regexp.MustCompile("`(Test\\w+)`")
)

// Every row of the tables in docs/contributing/vendors.md has a test that
// shows it, and every test that bears a vendor's name has its row.
func TestMigrating_rows_and_tests_match(t *testing.T) {
	t.Chdir(root)
	page, err := os.ReadFile("docs/contributing/vendors.md")
	if err != nil {
		t.Fatal(err)
	}
	named := map[string]bool{}
	rows := 0
	for line := range strings.Lines(string(page)) {
		line = strings.TrimSpace(line)
		if !strings.HasPrefix(line, "| ") || strings.HasPrefix(line, "| ---") || strings.HasSuffix(line, "| test |") {
			continue
		}
		rows++
		cells := strings.Split(strings.Trim(line, "|"), " | ")
		names := quoted.FindAllStringSubmatch(cells[len(cells)-1], -1)
		if len(cells) != 3 || len(names) == 0 {
			t.Errorf("this row names no test: %s", line)
		}
		for _, m := range names {
			named[m[1]] = true
		}
	}
	if rows < 40 {
		t.Errorf("found %d rows: this test does not read them any more", rows)
	}

	tests := declaredTests(t)
	for name, path := range tests {
		if ofVendors.MatchString(name) && !named[name] {
			t.Errorf("%s: docs/contributing/vendors.md has no row for %s", path, name)
		}
	}
	for name := range named {
		if tests[name] == "" {
			t.Errorf("docs/contributing/vendors.md names %s, which does not exist", name)
		}
	}
}
