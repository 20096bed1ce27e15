package cli

import (
	"encoding/json"
	"fmt"
	"io"

	"conclave/access"
	"conclave/access/policytext"
	"conclave/internal/usertext"
)

// ReadPolicy reads a policy in YAML, and returns it as JSON. Its errors name the file. It warns of lines that are
// valid, but probably mean something else.
func ReadPolicy(path string, stdin io.Reader, warnings io.Writer) (json.RawMessage, error) {
	var text []byte
	var err error
	if path != "-" {
		if text, err = usertext.ReadFile(path); err != nil {
			return nil, err
		}
	} else if text, err = usertext.Read(stdin); err != nil {
		return nil, fmt.Errorf("standard input: %w", err)
	}
	document, err := policytext.Read(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	for _, warning := range document.Warnings {
		fmt.Fprintf(warnings, "warning: %v\n", &warning)
	}
	if err := ClosesRooms(document.JSON); err != nil {
		fmt.Fprintf(warnings, "warning: %v\n", err)
	}
	return document.JSON, nil
}

// ClosesRooms returns an error if a valid policy gives no role any right.
func ClosesRooms(document json.RawMessage) error {
	policy, err := access.Parse(document)
	if err != nil {
		return nil // the server names the mistake
	}
	return policy.CheckNew()
}
