package fsm

import (
	"slices"

	"conclave/internal/jsontext"
)

// testFields reports whether the Tests of all conditions pass. It refuses malformed ones whatever the state. The caller
// checks whether the work has run out.
func (c *change) testFields(conditions []Condition) (bool, *Refusal) {
	passed := true
	for i := range conditions {
		cond := &conditions[i]
		if cond.Tests == nil {
			continue
		}
		if !c.work.spend(len(cond.Tests)) {
			return false, nil
		}
		steps, no := parseTests(cond.Tests)
		if no != nil {
			return false, no
		}
		passed = passed && c.passes(steps, c.sessionOf(cond.Room).Entry(cond.Store, cond.Key))
	}
	return passed, nil
}

// parseTests parses a JSON patch that must not write.
func parseTests(text []byte) ([]step, *Refusal) {
	if depth, _ := jsontext.Depth(text); depth > maxDocumentDepth {
		return nil, overLimit("depth", maxDocumentDepth, depth)
	}
	steps, no := parseSteps(text, true)
	writes := func(s step) bool { return s.op != "test" && s.op != "absent" }
	if no != nil && no.Code == CodeBadRequest || slices.ContainsFunc(steps, writes) {
		return nil, badRequest("tests", `each step of tests needs a path like "/a/b", and the op absent, or test with a value`)
	}
	return steps, no
}

// passes reports whether an entry exists, and a patch with these steps would succeed on it.
func (c *change) passes(steps []step, e *Entry) bool {
	if e == nil || !c.work.spend(len(e.Value)) {
		return false
	}
	d := document{c: c, op: new(Operation), root: &part{text: e.Value, size: len(e.Value)}}
	return !slices.ContainsFunc(steps, func(s step) bool { return d.apply(&s) != nil })
}

// testsCost estimates the cost of Tests like that of a patch. e is nil if the entry is absent.
func (cond *Condition) testsCost(e *Entry) int {
	if cond.Tests == nil || e == nil {
		return len(cond.Tests)
	}
	return verbs[OpPatch].passes*(len(e.Value)+len(cond.Tests)) + searchCost(cond.Tests, e)
}
