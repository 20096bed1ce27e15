package fsm

import "slices"

// A tenant is the rooms under one policy, and its name is the policy's pattern. The rooms without a policy are the tenant
// "". Every node applies every command, so each learns from the log what all tenants do. None of this is part of the state.

// TenantUse says what consecutive commands of a batch have asked of one tenant.
type TenantUse struct {
	Tenant string
	// Writes counts the commands that have changed its rooms. GuestWrites are those to which the policy's reserve applies.
	Writes, GuestWrites int
	// Refused names the limit of the policy that has refused one command, "" if none has.
	Refused string
}

// TenantOf returns the tenant of a room.
func (v *View) TenantOf(room string) string {
	if v.s.policies.len() == 0 {
		return ""
	}
	return v.s.policyFor(room, v.Session(room)).tenant()
}

func (r *policyRecord) tenant() string {
	if r == nil {
		return ""
	}
	return r.rooms
}

// commandTenants are the tenants that the current command has touched.
type commandTenants struct {
	written []*policyRecord // each once; nil for the rooms without a policy
	full    *policyRecord   // whose limits have refused the command
}

func (t *commandTenants) reset() { t.written, t.full = t.written[:0], nil }

// noteTenant notes that the room of the change was written.
func (c *change) noteTenant() {
	if c.room != "" && !slices.Contains(c.tenants.written, c.policy) {
		c.tenants.written = append(c.tenants.written, c.policy)
	}
}

// appendTenantUse adds the command that has just been applied. changed is false if it has been undone.
func (c *change) appendTenantUse(uses []TenantUse, r *Result, changed bool) []TenantUse {
	if full := c.tenants.full; full != nil && r.code() == CodeLimitExceeded {
		return append(uses, TenantUse{Tenant: full.rooms, Refused: r.Refusal.Details.Limit})
	}
	if !changed {
		return uses
	}
	for _, policy := range c.tenants.written {
		if len(uses) == 0 || uses[len(uses)-1].Tenant != policy.tenant() {
			uses = append(uses, TenantUse{Tenant: policy.tenant()})
		}
		use := &uses[len(uses)-1]
		use.Writes++
		if c.rights.Reserve() > 0 {
			use.GuestWrites++
		}
	}
	return uses
}

// Reserve returns how many percent of the limits the caller must leave to hosts and backends.
func (r *Rights) Reserve() int { return r.policy.Reserve(r.Who.Role) }
