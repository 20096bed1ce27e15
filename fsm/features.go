package fsm

import "slices"

// features name the additions to version 1 of the protocol. Every cluster that takes writes has all of them.
var features = []string{
	"claims_and_values", "lasting", "webhooks", "call_endings", "unrevoke", "max_body", "prefix_conditions",
	"kept_messages", "session_changed", "tally", "large_stores", "presence", "leaked_keys", "app_rules", "message_pages",
	"key_ended", "lock_instances", "request_floors", "conflict_skips", "bounds", "absent_fields", "raise",
	"stop_unless_bound", "sums_only", "quota_rules", "policy_grace", "nested_values", "webhook_conditions",
	"merge_as_put", "socket_floors", "other_rooms",
}

// Features returns the names of the features that clients may use.
func (v *View) Features() []string { return slices.Clone(features) }
