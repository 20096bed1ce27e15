package dev

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"conclave/access"
	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
)

// devPolicy keeps the policy of all rooms equal to the file of `dev --policy`. Only the watcher's goroutine uses it.
type devPolicy struct {
	path    string          // "": there is no file
	applied json.RawMessage // what the cluster has; nil before the first success
	problem string          // the last error
	repeats int             // how often it came in a row
}

// policyPatience is how often an error comes before it is printed. Editors empty a file to save it, and a cluster that
// has just started may not be ready.
const policyPatience = 10

func (p *devPolicy) read(warnings io.Writer) (json.RawMessage, error) {
	document, err := cli.ReadPolicy(p.path, strings.NewReader(""), warnings)
	if err != nil {
		return nil, err
	}
	if _, err := access.Parse(document); err != nil {
		return nil, fmt.Errorf("%s: %w", p.path, err)
	}
	return document, nil
}

// ready reports whether clients find the policy that they expect.
func (p *devPolicy) ready() bool { return p.path == "" || p.applied != nil }

// apply sets the policy if the file has changed. After an error the last good policy stays.
func (p *devPolicy) apply(ctx context.Context, leader *client.HTTP, out *lineWriter) {
	if p.path == "" {
		return
	}
	var warnings strings.Builder
	document, err := p.read(&warnings)
	if err == nil && !bytes.Equal(document, p.applied) {
		if _, err = leader.SetPolicy(ctx, "*", document, nil); err == nil {
			p.applied = document
			out.print("%s%s is applied", &warnings, p.path)
		}
	}
	switch {
	case err == nil:
		p.problem = ""
	case err.Error() != p.problem:
		p.problem, p.repeats = err.Error(), 1
	default:
		if p.repeats++; p.repeats == policyPatience {
			out.print("the policy is not applied: %v", err)
		}
	}
}
