//go:build unix

package scenarios

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"slices"
	"testing"
	"time"
)

func changeScenarios(t *testing.T, spec *driverSpec) []*scenario {
	table, err := loadChanges()
	must(t, err)
	scenarios, err := table.scenarios(spec)
	must(t, err)
	return scenarios
}

// checkClassified fails for a new method of a client, until somebody has decided whether it changes a room.
func (s *suite) checkClassified(t *testing.T, d *driver) {
	table, err := loadChanges()
	must(t, err)
	c, err := s.steady()
	must(t, err)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	handle, last := rand.Text(), outcome{}
	join := object{
		"room": encode(handle), "lasting": encode(true), "servers": encode([]string{"http://" + c.http[0]}),
		"tokens": encode([]string{c.token("ada", "server", time.Hour)}),
	}
	defer func() { _, _ = d.send(handle, "leave", nil)(ctx) }() // the verdict is already known
	for _, do := range []string{"join", "methods"} {
		last, err = d.send(handle, do, join)(ctx)
		must(t, err)
		must(t, last.expected(nil))
	}
	var public []string
	must(t, json.Unmarshal(last.OK["names"], &public))
	if !slices.Contains(public, table.Changes[0].Methods.of(d.spec)[0]) {
		t.Fatalf("the driver's list lacks the method that sets a key: %q", public)
	}
	if missing := table.unclassified(d.spec, public); len(missing) > 0 {
		t.Errorf("changes.json does not classify %q: add each to the changes, or to the others", missing)
	}
}

func TestChanges_reports_an_unclassified_method(t *testing.T) {
	table, err := loadChanges()
	must(t, err)
	got := table.unclassified(&driverSpec{Name: "python-http-async"}, []string{"set", "get", "lock", "Put", "rename"})
	if want := []string{"lock", "Put", "rename"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
