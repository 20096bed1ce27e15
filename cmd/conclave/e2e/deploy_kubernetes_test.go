package e2e

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/santhosh-tekuri/jsonschema/v6"

	"conclave/internal/tier"
)

// testdata/kubernetes.json says where its schemas are from.
func TestDeploy_the_manifests_fit_the_schemas_of_kubernetes(t *testing.T) {
	tier.OnlyGo(t)
	compiler := jsonschema.NewCompiler()
	check := func(manifests string) error {
		for _, object := range strings.Split(manifests, "\n---\n")[1:] {
			var head struct{ APIVersion, Kind string }
			text, err := yaml.YAMLToJSON([]byte(object))
			if err != nil || json.Unmarshal(text, &head) != nil {
				t.Fatalf("%v in %s", err, object)
			}
			name := strings.ReplaceAll(head.APIVersion, "/", ".") + "." + head.Kind
			value, _ := jsonschema.UnmarshalJSON(bytes.NewReader(text))
			if err := compiler.MustCompile("testdata/kubernetes.json#/$defs/" + name).Validate(value); err != nil {
				return err
			}
		}
		return nil
	}
	manifests := readFile(t, "../../../deploy/kubernetes/conclave.yaml")
	if err := check(manifests); err != nil {
		t.Error(err)
	}
	if check(strings.ReplaceAll(manifests, "readinessProbe:", "readinessprobe:")) == nil {
		t.Error("a misspelt member is not found")
	}
}
