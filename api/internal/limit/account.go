package limit

import (
	"maps"
	"net/netip"
	"sync"

	"golang.org/x/sync/semaphore"
)

// A resource is something of the node of which a client address has a share.
type resource int

const (
	httpConns resource = iota
	OperatorConns
	OpenSockets
	LockWaits
	PrefixStreams
	requestMemory
	answerMemory
	resources
)

// account is what one client address uses of this node.
type account struct {
	used [resources]int                 // places that it has, or bytes that it has or waits for
	free [resources]*semaphore.Weighted // its part of a budget; nil before it is needed

	common [resources]int // the bytes that it has of Budget.common
}

// accounts has the accounts of the addresses that use something. Its mutex also guards the places and the budgets, which
// draw on them.
type accounts struct {
	mu        sync.Mutex
	byAddress map[netip.Addr]*account
	sweepAt   int // the number of accounts at which unused ones are dropped
}

func newAccounts() *accounts {
	return &accounts{byAddress: make(map[netip.Addr]*account)}
}

// of returns the account of an address. Callers hold mu, and must not keep an account that uses nothing.
func (t *accounts) of(addr netip.Addr) *account {
	if a := t.byAddress[addr]; a != nil {
		return a
	}
	if len(t.byAddress) >= t.sweepAt {
		maps.DeleteFunc(t.byAddress, func(_ netip.Addr, a *account) bool {
			return a.used == [resources]int{}
		})
		t.sweepAt = 2*len(t.byAddress) + 1024
	}
	a := new(account)
	t.byAddress[addr] = a
	return a
}
