package access_test

import (
	"slices"
	"strings"
	"testing"

	"conclave/access"
)

func TestPolicy_TallyMinimums(t *testing.T) {
	p, err := access.Parse([]byte(`{"roles":{"guest":{"read":"open/*","tally":[
		{"key":"vote/*","min_changes":20}, {"key":"vote/*","while":{"phase":"closed"}}, "team/$team/*"]}}}`))
	if err != nil || p.TallyLine() != "roles.guest.tally" {
		t.Fatalf("got the line %q and %v", p.TallyLine(), err)
	}
	who := access.Who{Role: "guest", Vars: map[string]string{"team": "red"}}
	for prefix, want := range map[string][]int{
		"vote/": {20, 0}, "team/red/": {0}, "vote/a": nil, "vote": nil, "": nil, "team/blue/": nil, "team/red/a": nil,
	} {
		if got := p.TallyMinimums(who, "default", prefix, access.Whatever); !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", prefix, got, want)
		}
	}
	if got := p.TallyMinimums(who, "default", "vote/", nil); !slices.Equal(got, []int{20}) {
		t.Errorf("while no condition holds: got %v, want only the line with a minimum", got)
	}
	if line, _ := p.Why(who, access.Tally, "default", "open/a", nil); line != "roles.guest.read" {
		t.Errorf("got the line %q for keys that the caller may read", line)
	}
}

func TestParse_refusesTalliesWithoutAPrefix(t *testing.T) {
	for right, want := range map[string]string{
		`"tally":true`:       `such as "vote/*"`,
		`"tally":"vote/ada"`: `such as "vote/*"`,
		`"tally":{"key":"vote/*","min_changes":1}`:   "from 2 to",
		`"tally":{"key":"vote/*","min_changes":"9"}`: "from 2 to",
		`"write":{"key":"vote/*","min_changes":9}`:   "only tally",
	} {
		if _, err := access.Parse([]byte(`{"roles":{"guest":{` + right + `}}}`)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", right, err, want)
		}
	}
}
