package setup

import (
	"embed"
	"encoding/json"
	"fmt"
	"os"
	"strings"
)

//go:embed templates
var templateFiles embed.FS

// render replaces each ${name} in a template with its value, and leaves out the lines in which a value is empty.
func render(name string, values map[string]string) (text []byte, err error) {
	template, err := templateFiles.ReadFile("templates/" + name)
	for line := range strings.Lines(string(template)) {
		keep := true
		line = os.Expand(line, func(key string) string {
			value, known := values[key]
			if !known {
				err = fmt.Errorf("the template %s has no value for %s", name, key)
			}
			keep = keep && value != ""
			return value
		})
		if keep {
			text = append(text, line...)
		}
	}
	return text, err
}

// quote returns a value as JSON, which is also YAML.
func quote[T string | []string](value T) string {
	var text strings.Builder
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // people and scripts copy URLs from these files
	_ = encoder.Encode(value)    // it cannot fail for these types
	return strings.TrimSuffix(text.String(), "\n")
}
