package service

import (
	"maps"
	"sync"
	"time"

	"conclave/fsm"
	"conclave/internal/admission"
)

// Tenants has an account for each tenant whose policy has limits, and feeds it from the log. Its methods may be called
// from any goroutine.
type Tenants struct {
	mu          sync.Mutex
	accounts    map[string]*tenantAccount // by the policy's pattern
	policiesRev uint64                    // at which the accounts were last compared with the policies
	logTime     time.Duration             // the cluster time of the last log entry
	appliedAt   time.Time                 // when this node applied that entry
}

// tenantAccount is guarded by Tenants.mu.
type tenantAccount struct {
	rate    admission.Rate
	writes  int64
	refused map[string]int64
}

// TenantFigures are what one node has counted of a tenant since its start.
type TenantFigures struct {
	Writes    int64            // through this node that have changed a room
	Refused   map[string]int64 // requests to this node, by the name of the policy's limit
	BurstUsed float64          // see admission.Rate.Used
}

func newTenants() *Tenants {
	return &Tenants{accounts: map[string]*tenantAccount{}, appliedAt: time.Now()}
}

// quotaOf returns the rate limit of a policy. Its PerS is 0 if there is none.
func quotaOf(p fsm.PolicyInfo) admission.Quota {
	return admission.Quota{PerS: p.Policy.Limits.TotalWritesPerS, Reserve: p.Policy.ReservedPercent()}
}

// Observer returns the observer of this start of the node. It runs on the goroutine that applies the log.
func (t *Tenants) Observer(node string, incarnation uint64) func(*fsm.Published) {
	return func(p *fsm.Published) { t.observe(p, node, incarnation) }
}

func (t *Tenants) observe(p *fsm.Published, node string, incarnation uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.logTime, t.appliedAt = time.Duration(p.View.Now())*time.Millisecond, time.Now()
	if rev := p.View.PoliciesRev(); rev != t.policiesRev {
		t.policiesRev = rev
		maps.DeleteFunc(t.accounts, func(tenant string, _ *tenantAccount) bool {
			policy, ok := p.View.Policy(tenant)
			return !ok || !policy.HasLimits()
		})
	}
	for i := range p.Batches {
		b := &p.Batches[i]
		own := b.Node == node && b.Incarnation == incarnation // a replayed log has the batches of earlier starts
		for _, use := range b.Tenants {
			if policy, ok := p.View.Policy(use.Tenant); ok && policy.HasLimits() {
				t.count(b, use, quotaOf(policy), own)
			}
		}
	}
}

// count adds a part of a batch to its tenant's account. own says that this process has sent it. The caller holds mu.
func (t *Tenants) count(b *fsm.BatchOutcome, use fsm.TenantUse, q admission.Quota, own bool) {
	account := t.account(use.Tenant)
	if q.PerS > 0 {
		account.rate.Count(time.Duration(b.Time)*time.Millisecond, q, use.Writes, use.GuestWrites)
	}
	if !own {
		return
	}
	account.writes += int64(use.Writes)
	if use.Refused != "" {
		account.refused[use.Refused]++
	}
}

// account returns the account of a tenant, which it makes if there is none. The caller holds mu.
func (t *Tenants) account(tenant string) *tenantAccount {
	account := t.accounts[tenant]
	if account == nil {
		account = &tenantAccount{refused: map[string]int64{}}
		t.accounts[tenant] = account
	}
	return account
}

// now estimates the cluster time. On a node that lags, it is as far behind as the counts are. The caller holds mu.
func (t *Tenants) now() time.Duration { return t.logTime + time.Since(t.appliedAt) }

// Figures returns the figures of a tenant.
func (t *Tenants) Figures(tenant string) TenantFigures {
	t.mu.Lock()
	defer t.mu.Unlock()
	account := t.accounts[tenant]
	if account == nil {
		return TenantFigures{}
	}
	return TenantFigures{Writes: account.writes, Refused: maps.Clone(account.refused), BurstUsed: account.rate.Used(t.now())}
}
