//go:build unix

package scenarios

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const ruleCount = 36

// Each rule of the manual has a scenario that at least one current client runs, and scenarios name only such rules.
func TestRules_all_have_scenarios(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/contributing/writing-a-client.md")
	must(t, err)
	covered := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^\* \*\*([A-Z]\d+)\.`).FindAllSubmatch(page, -1) {
		covered[string(m[1])] = false
	}
	if len(covered) < ruleCount {
		t.Fatalf("found %d rules in docs/contributing/writing-a-client.md, want at least %d", len(covered), ruleCount)
	}
	scenarios, err := loadScenarios()
	must(t, err)
	for _, s := range scenarios {
		for _, rule := range s.Rules {
			if _, known := covered[rule]; !known {
				t.Errorf("%s names the rule %s, which docs/contributing/writing-a-client.md does not have", s.Name, rule)
			}
			covered[rule] = true
		}
	}
	for _, s := range replicaScenarios {
		covered[s.rule] = true
	}
	for rule, ok := range covered {
		if !ok {
			t.Errorf("the rule %s has no scenario", rule)
		}
	}
}

// A misspelt name would silently drop a scenario from a released client's list, or a step from a scenario.
func TestNames_exist(t *testing.T) {
	scenarios, err := loadScenarios()
	must(t, err)
	drivers, err := loadDrivers()
	must(t, err)
	for _, d := range drivers {
		for _, name := range d.Passes {
			if !slices.ContainsFunc(scenarios, func(s *scenario) bool { return s.Name == name }) {
				t.Errorf("the driver %s names the scenario %s, which does not exist", d.Name, name)
			}
		}
	}
	for _, s := range scenarios {
		for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(s.Differs)), maps.Keys(s.Skip)) {
			if !slices.ContainsFunc(drivers, func(d *driverSpec) bool { return d.Name == name }) {
				t.Errorf("%s names the driver %s, which does not exist", s.Name, name)
			}
		}
	}
}

// Clients store different values in a claim by default, so a policy that restricts the value can shut one of them out.
func TestShippedPolicies_with_claims_all_have_scenarios(t *testing.T) {
	scenarios, err := loadScenarios()
	must(t, err)
	guides, _ := filepath.Glob(root + "/docs/guides/*.md") // the patterns are valid
	starters, _ := filepath.Glob(root + "/sdk/templates/*/policy.yaml")
	if len(guides) == 0 || len(starters) == 0 {
		t.Fatal("found no guides or no starters")
	}
	for _, path := range slices.Concat(guides, starters) {
		text, err := os.ReadFile(path)
		must(t, err)
		missing := len(regexp.MustCompile(`(?m)^ +claim:`).FindAll(text, -1))
		for _, s := range scenarios {
			if file, _, _ := strings.Cut(s.Shipped, "#"); filepath.Join(root, file) == path {
				missing--
			}
		}
		if missing > 0 {
			t.Errorf("%s has a policy with claims that no scenario names as its shipped_policy", path)
		}
	}
}
