package reference

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"text/template"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

const root = "../../../"

var profiles = []string{"standard", "100ms", "realtimekit", "daily", "large"}

func TestPages_match_the_code(t *testing.T) {
	src := &source{t: t}
	pages := template.Must(template.New("").Funcs(template.FuncMap{
		"number":  func(name string) string { return number(src.constant(name)) },
		"size":    func(name string) string { return size(src.constant(name)) },
		"metrics": src.metrics,
		"profile": profileCells,
		"class":   func(code wire.Code) string { return fmt.Sprint(wire.Codes[code].Status, " | ", wire.Codes[code].Retry) },
	}).ParseGlob("testdata/*.tmpl"))
	rows := map[string][]string{"limits": nil, "errors": nil, "metrics": {"conclave_ready"}}
	for code := range wire.Codes {
		rows["errors"] = append(rows["errors"], string(code))
	}
	for _, limit := range protocol.Limits {
		rows["limits"] = append(rows["limits"], limit.Name)
	}
	if got := slices.Sorted(maps.Keys(protocol.Builtin)); !slices.Equal(got, slices.Sorted(slices.Values(profiles))) {
		t.Errorf("the profiles are %v, and the table has %v", got, profiles)
	}
	for name, wanted := range rows {
		var page strings.Builder
		if err := pages.ExecuteTemplate(&page, name+".tmpl", profiles); err != nil {
			t.Fatal(err)
		}
		for _, row := range wanted {
			if !strings.Contains(page.String(), "\n| `"+row+"` |") {
				t.Errorf("%s.tmpl has no row for %s", name, row)
			}
		}
		file := root + "docs/reference/" + name + ".md"
		if os.Getenv("UPDATE") != "" {
			if err := os.WriteFile(file, []byte(page.String()), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := os.ReadFile(file); err != nil || strings.ReplaceAll(string(got), "\r", "") != page.String() {
			t.Errorf("%s is stale (%v): run UPDATE=1 go test ./api/internal/reference", file, err)
		}
	}
}

// profileCells returns a limit's value in each profile, and then the most that a custom profile may have.
func profileCells(name string) string {
	format := number
	if strings.HasSuffix(name, "_bytes") {
		format = size
	}
	var cells []string
	for _, profile := range profiles {
		p := protocol.Builtin[profile]
		values := maps.Collect(p.All())
		values["grace_ms"], values["linger_ms"] = int(p.Grace.Milliseconds()), int(p.Linger.Milliseconds())
		cells = append(cells, format(values[name]))
	}
	for _, limit := range protocol.Limits {
		if limit.Name == name {
			cells = append(cells, format(limit.Most))
		}
	}
	return strings.Join(cells, " | ")
}

func number(n int) string {
	if n < 1000 {
		return strconv.Itoa(n)
	}
	return fmt.Sprintf("%s,%03d", number(n/1000), n%1000)
}

func size(n int) string {
	switch {
	case n%(1<<20) == 0:
		return number(n>>20) + " MiB"
	case n%(1<<10) == 0:
		return number(n>>10) + " KiB"
	}
	return number(n) + " bytes"
}
