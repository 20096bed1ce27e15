//go:build unix

package scenarios

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/goccy/go-yaml"
)

// shippedPolicy reads a policy that users copy. source is the path of a YAML file in the repository, or PAGE#HEADING
// for the first block of YAML after a heading of the manual.
func shippedPolicy(source string) (object, error) {
	path, heading, isPage := strings.Cut(source, "#")
	data, err := os.ReadFile(filepath.Join(root, path))
	if err != nil {
		return nil, err
	}
	text := string(data)
	if isPage {
		_, section, _ := strings.Cut(text, "# "+heading+"\n")
		_, block, found := strings.Cut(section, "```yaml\n")
		if !found {
			return nil, fmt.Errorf("%s has no block of YAML", source)
		}
		text, _, _ = strings.Cut(block, "```")
	}
	policy, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", source, err)
	}
	return parseObject(policy), nil
}
