package fsm

import (
	"fmt"

	"conclave/access"
)

// feature is an addition to the protocol that came with new rules.
type feature struct {
	name  string
	rules int
	// used returns the member of a request that needs the feature, "" if there is none. The command has passed Check.
	used func(*Command) string
}

// nodesRememberPresence changes nothing in the state. Its rules only show that all nodes are new enough.
const nodesRememberPresence = 4

// nodesPageMessages is of the same kind.
const nodesPageMessages = 5

// features are all additions since the second release. A program that does not know their rules cannot read them.
var features = []feature{
	{"claims_and_values", claimsAndValues, claimOrValueIn},
	{"lasting", sessionsCanLast, lifetimeIn},
	{"webhooks", webhooks, webhookIn},
	{"call_endings", callEndings, callEndingIn},
	{"unrevoke", renewedTokens, unrevokeIn},
	{"max_body", webhooksHaveMaxBody, maxBodyIn},
	{"prefix_conditions", prefixConditions, prefixConditionIn},
	{"kept_messages", messagesAreKept, keptMessagesIn},
	{"session_changed", changesAreTold, sessionChangedIn},
	{"tally", talliesHaveARight, tallyIn},
	{"large_stores", storesAreLarger, manyKeysIn},
	{"presence", nodesRememberPresence, func(*Command) string { return "" }},
	{"leaked_keys", keysCanLeak, leakedKeyIn},
	{"app_rules", appsHaveRules, appRuleIn},
	{"message_pages", nodesPageMessages, func(*Command) string { return "" }},
	{"key_ended", keysCanEnd, watchIn},
	{"lock_instances", ownersHaveInstances, instanceIn},
	{"request_floors", requestsHaveAFloor, floorIn},
	{"conflict_skips", conflictsSkip, skipsIn},
	{"bounds", computingHasOptions, computeOptionsIn},
	{"absent_fields", patchesTestAbsence, fieldTestsIn}, // in a patch, earlier rules refuse the step
	{"raise", limitsCanBeRaised, raiseIn},
	{"stop_unless_bound", boundsNeedNotSkip, passesBoundsIn},
	{"sums_only", valuesCanBeOmitted, sumsOnlyIn},
	{"quota_rules", quotaRules, quotaRuleIn},
	{"policy_grace", policiesSetGrace, policyGraceIn},
	{"nested_values", nestedValues, nestedValueIn},
	{"webhook_conditions", webhooksHaveConditions, webhookConditionIn},
	{"merge_as_put", mergesCanActAsPuts, asPutIn},
	{"socket_floors", socketsHaveAFloor, socketFloorIn},
}

// Features returns the names of the features that clients may use. It is never nil, and never gets shorter.
func (v *View) Features() []string {
	names := []string{}
	for _, f := range features {
		if v.s.has(f.rules) {
			names = append(names, f.name)
		}
	}
	return names
}

// TooNew refuses a command that must not enter the log yet, because some node may not be able to read it. The command
// has passed Check.
func (v *View) TooNew(cmd *Command) *Refusal {
	for _, f := range features {
		if v.s.has(f.rules) {
			continue
		}
		if field := f.used(cmd); field != "" {
			no := badRequest(field, fmt.Sprintf(
				"%s: needs the feature %q: upgrade all nodes, then run conclave cluster finish-upgrade", field, f.name))
			no.Details.Feature = f.name
			return no
		}
	}
	return nil
}

func claimOrValueIn(cmd *Command) string {
	if cmd.Policy == nil {
		return ""
	}
	policy, _ := access.Parse(cmd.Policy.Text) // what it refuses, older programs refuse, too
	return policy.ClaimOrValue()
}

func appRuleIn(cmd *Command) string {
	if cmd.Policy == nil {
		return ""
	}
	policy, _ := access.Parse(cmd.Policy.Text)
	return policy.AppRule()
}

func policyGraceIn(cmd *Command) string {
	if cmd.Policy == nil {
		return ""
	}
	if policy, _ := access.Parse(cmd.Policy.Text); policy.Grace() == 0 {
		return ""
	}
	return "grace"
}

func lifetimeIn(cmd *Command) string {
	switch o := cmd.Open; {
	case o == nil:
	case o.Lasting || o.AlsoLive || o.NewIdle:
		return "lasting"
	case o.Chosen:
		return "grace_ms, linger_ms"
	}
	return ""
}

func webhookIn(cmd *Command) string {
	if cmd.Webhook != nil || cmd.Call != nil {
		return "webhook"
	}
	return ""
}

// manyKeysIn finds an operation that names more keys than older programs accept. They do accept a session whose limits
// allow more keys, because a command carries its limits as numbers.
func manyKeysIn(cmd *Command) string {
	if cmd.Txn == nil {
		return ""
	}
	for _, ops := range [...][]Operation{cmd.Txn.Then, cmd.Txn.Else} {
		for i := range ops {
			if max(len(ops[i].Set), len(ops[i].Delete), len(ops[i].Fences)) > MaxKeys {
				return "more than 10,000 keys"
			}
		}
	}
	return ""
}

func maxBodyIn(cmd *Command) string {
	if x := cmd.Webhook; x != nil && x.Settings != nil && x.Settings.MaxBody != 0 {
		return "max_body"
	}
	return ""
}

func webhookConditionIn(cmd *Command) string {
	if cmd.Webhook != nil && cmd.Webhook.IfRev != nil {
		return "If-Match, If-None-Match"
	}
	return ""
}

func instanceIn(cmd *Command) string {
	if cmd.Acquire != nil && cmd.Acquire.Instance != "" || cmd.Cancel != nil && cmd.Cancel.Instance != "" {
		return "instance"
	}
	return ""
}

func floorIn(cmd *Command) string {
	if cmd.Floor != 0 && !cmd.isFromSocket() {
		return "Idempotency-Floor"
	}
	return ""
}
