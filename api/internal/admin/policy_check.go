package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"github.com/gin-gonic/gin"
	"github.com/goccy/go-yaml"

	"conclave/access"
	"conclave/access/policytext"
	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/internal/usertext"
)

// maxPolicyText bounds the YAML of a policy. It may have comments, so it is larger than a policy may be.
const maxPolicyText = 256 << 10

// GetDefaultPolicy answers GET /v1/policy/default with the policy of rooms that no pattern fits.
func (s *Handlers) GetDefaultPolicy(c *gin.Context, in *web.Input) error {
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	return web.Answer(c, http.StatusOK, s.node.View().Rev(),
		protocol.Marshal(wire.Policy{Rooms: "*", Policy: access.Default().JSON()}))
}

// CheckPolicy answers POST /v1/policy/check: what a text in YAML allows, or what is wrong with it. It changes nothing.
// The console uses it: a parser in the page would accept other texts than the command line does.
func (s *Handlers) CheckPolicy(c *gin.Context, in *web.Input) error {
	o := in.Object()
	text := o.Bounded("text", maxPolicyText)
	if !o.Has("text") {
		o.Refuse("text", "is missing")
	}
	rooms, named := o.Str("rooms")
	if named && !protocol.ValidPattern(rooms) {
		o.Refuse("rooms", "must be a room, or a prefix followed by *")
	}
	o.Done()
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	v, check := s.node.View(), CheckPolicyText(text)
	if policy, err := access.Parse(check.Policy); err == nil && named {
		for _, limit := range v.WouldReach(rooms, policy) {
			check.Reached = append(check.Reached, wire.ReachedLimit(limit))
		}
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(check))
}

func CheckPolicyText(text string) (out wire.PolicyCheck) {
	document, err := policytext.Read([]byte(text))
	if err != nil {
		return wire.PolicyCheck{Problem: problemIn(&policytext.Document{}, err)}
	}
	for _, warning := range document.Warnings {
		out.Warnings = append(out.Warnings, wire.PolicyRemark(warning))
	}
	policy, err := access.Parse(document.JSON)
	var shown []byte
	if err == nil {
		shown, err = yaml.JSONToYAML(policy.JSON())
	}
	if err != nil {
		out.Problem = problemIn(document, err)
		return out
	}
	if err := policy.CheckNew(); err != nil {
		out.Warnings = append(out.Warnings, *problemIn(document, err))
	}
	out.Policy, out.YAML, out.Rules = policy.JSON(), string(shown), rulesOf(policy, document)
	return out
}

// problemIn finds the line of the text that an error is about.
func problemIn(document *policytext.Document, err error) *wire.PolicyRemark {
	if e, ok := errors.AsType[*policytext.Remark](err); ok {
		return new(wire.PolicyRemark(*e))
	}
	problem := &wire.PolicyRemark{Text: err.Error()}
	if e, ok := errors.AsType[*usertext.YAMLError](err); ok {
		problem.Line, problem.Text = e.Line, e.Advice
		if e.Advice == "" {
			problem.Text = "this is not YAML: " + e.Detail
		}
	} else if e, ok := errors.AsType[*access.Error](err); ok {
		problem.Line = document.LineOf(e.Line)
	}
	return problem
}

// rulesOf lists the lines of a policy, sorted by role.
func rulesOf(policy *access.Policy, document *policytext.Document) (rules []wire.PolicyRule) {
	var stored struct {
		Roles map[string]map[string]json.RawMessage
	}
	_ = json.Unmarshal(policy.JSON(), &stored) // Parse has checked the form
	for _, role := range slices.Sorted(maps.Keys(stored.Roles)) {
		for _, member := range slices.Sorted(maps.Keys(stored.Roles[role])) {
			rule := wire.PolicyRule{Role: role}
			for _, action := range access.Actions(member) {
				rule.Actions = append(rule.Actions, action.String())
			}
			if member == access.FieldMember {
				rule.Actions = []string{member}
			}
			add := func(path string, allows json.RawMessage) {
				rule.Path, rule.Line, rule.Allows = path, document.LineOf(path), allows
				rules = append(rules, rule)
			}
			path, value := "roles."+role+"."+member, stored.Roles[role][member]
			var items []json.RawMessage
			if json.Unmarshal(value, &items) != nil {
				add(path, value)
			}
			for i, item := range items {
				add(fmt.Sprintf("%s[%d]", path, i), item)
			}
		}
	}
	return rules
}
