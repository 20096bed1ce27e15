package repotest

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"conclave/access"
	"conclave/access/policytext"
)

// policyInPage finds blocks of YAML, and the files that blocks of shell write.
var policyInPage = regexp.MustCompile("(?ms)^```yaml[^\n]*\n(.*?)^```$|<<'END'\n(.*?)^END$")

// examplePolicies returns the policies of the manual, the templates and `conclave init`, each after its file's name.
func examplePolicies(t *testing.T) (all [][2]string) {
	for _, pattern := range []string{
		"*.md", "docs/*.md", "docs/guides/*.md", "sdk/*/README.md", "sdk/templates/*/README.md",
		"sdk/templates/*/policy.yaml", "cmd/conclave/internal/setup/templates/policy.yaml",
	} {
		names, err := filepath.Glob(pattern)
		if err != nil || names == nil {
			t.Fatalf("no file matches %s: %v", pattern, err)
		}
		for _, name := range names {
			text, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			if filepath.Ext(name) == ".yaml" {
				all = append(all, [2]string{name, string(text)})
			}
			for _, m := range policyInPage.FindAllStringSubmatch(string(text), -1) {
				if block := m[1] + m[2]; strings.Contains("\n"+block, "\nroles:") {
					all = append(all, [2]string{name, block})
				}
			}
		}
	}
	return all
}

// People copy these. Whatever a role may write, any number of its users can fill a room's keys, bytes or peers, unless
// the policy reserves some. The tests of fsm show that a reserve holds.
func TestExamples_no_policy_lets_guests_lock_out_the_host(t *testing.T) {
	t.Chdir(root)
	examples := examplePolicies(t)
	if len(examples) < 10 {
		t.Errorf("only %d policies were found", len(examples))
	}
	for _, example := range examples {
		for _, problem := range problemsOf(example[1]) {
			t.Errorf("%s: %s in\n%s", example[0], problem, example[1])
		}
	}
}

func problemsOf(text string) (problems []string) {
	document, err := policytext.Read([]byte(text))
	if err != nil {
		return []string{err.Error()}
	}
	policy, err := access.Parse(document.JSON)
	if err != nil {
		return []string{err.Error()}
	}
	for _, warning := range document.Warnings {
		problems = append(problems, warning.Text)
	}
	var parsed struct{ Roles map[string]map[string]any }
	if err := json.Unmarshal(document.JSON, &parsed); err != nil {
		return []string{err.Error()}
	}
	hosts := 0
	for role, lines := range parsed.Roles {
		switch {
		case lines["all"] == true:
			hosts++
			continue
		case policy.Reserve(role) == 0:
			problems = append(problems, "nothing is reserved from the role "+role)
		case slices.ContainsFunc([]string{"end", "remove_peer", "set_role"}, func(do string) bool { return lines[do] != nil }):
			problems = append(problems, "the role "+role+" can throw out the host")
		}
		for _, keep := range policy.Keeps() {
			who := access.Who{User: "ada", Role: role}
			if verdict, _ := policy.JudgeSend(who, keep.Topics, []byte(`"hi"`), access.BypassTo, access.Whatever); verdict.OK() {
				problems = append(problems, verdict.Line+" allows messages that no host can delete: give it a value")
			}
		}
	}
	if hosts == 0 {
		problems = append(problems, "no role has all, so none can use the reserve")
	}
	return problems
}
