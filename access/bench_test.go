package access_test

import (
	"fmt"
	"strings"
	"testing"

	"conclave/access"
)

// BenchmarkMay is one decision, in the policies of the guide and at the end of a role with 20 lines. One should take
// less than 0.5 µs, without allocations if the pattern has no conditions.
func BenchmarkMay(b *testing.B) {
	lines := make([]string, 20)
	for i := range lines {
		lines[i] = fmt.Sprintf(`"part%d/$user/*"`, i)
	}
	long, err := access.Parse([]byte(`{"roles": {"guest": {"write": [` + strings.Join(lines, ",") + `]}}}`))
	if err != nil {
		b.Fatal(err)
	}
	ada := access.Who{User: "ada", Peer: "p1", Role: "guest"}
	student := access.Who{User: "ada", Role: "student", Vars: map[string]string{"group": "red"}}
	for _, c := range []struct {
		name string
		p    *access.Policy
		who  access.Who
		key  string
	}{
		{"default", nil, ada, "hand/ada"},
		{"plain", example(b, "meeting"), access.Who{Peer: "p1", Role: "guest"}, "hand/p1"},
		{"variable", example(b, "classroom"), student, "group/red/notes"},
		{"condition", example(b, "classroom"), student, "board"},
		{"20_lines", long, ada, "part19/ada/x"},
		{"20_lines_refused", long, ada, "part9/bob/x"},
	} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				c.p.May(c.who, access.Change, "default", c.key, access.Whatever)
			}
		})
	}
}

// TestPolicy_May_allocates_nothing for patterns without conditions: it runs at each event of each reader.
func TestPolicy_May_allocates_nothing(t *testing.T) {
	p, who := example(t, "classroom"), access.Who{User: "ada", Role: "student", Vars: map[string]string{"group": "red"}}
	allocations := testing.AllocsPerRun(100, func() {
		if !p.May(who, access.Read, "default", "group/red/notes", access.Whatever) {
			t.Error("refused")
		}
	})
	if allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
}
