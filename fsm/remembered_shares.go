package fsm

import "strings"

// Each remembered idempotency key has a payer, which belongs to a group. A payer's name is that of its group, a NUL, and
// its own. A group's name is an address, a NUL, and the signing key. Users are grouped by address, because one client can
// make many peers. Backends have no address, and each subject is a payer. Before rules 15, only their groups had the key.
//
// These are the shares of one room. For those of the cluster, see remembered_accounts.go.

// limitOfResponses is the name of the limit in a refusal.
const limitOfResponses = "request_memory"

// payer returns whose share of the memory a request uses.
func (c *change) payer(cmd *Command) string {
	switch by := &cmd.Caller; {
	case c.has(usersHaveAccounts):
		return c.payerWithKey(by)
	case by.Address == "" && c.asker != nil && c.asker.Token != nil && c.has(responsesOutliveSessions):
		return place(place("", c.asker.Token.Key), c.asker.User) // a peer's requests carry no token
	case by.Token == nil:
	case by.Address == "" && c.has(responsesOutliveSessions):
		return place(place("", by.Token.Key), by.User)
	case c.room == sharedMemoryRoom:
		return place(by.Address, by.Token.Key)
	}
	return place(cmd.Caller.Address, cmd.Caller.Peer)
}

func (c *change) payerWithKey(by *Caller) string {
	token, name, key := by.Token, by.Peer, ""
	if c.asker != nil {
		token = c.asker.Token
	}
	if token != nil {
		key = token.Key
	}
	if token != nil && by.Address == "" {
		name = by.User
	}
	return by.Address + "\x00" + key + "\x00" + name
}

// sharesOf returns the names of a payer's group and of the payer.
func sharesOf(payer string) [2]string {
	return [...]string{payer[:max(0, strings.LastIndexByte(payer, 0))], payer}
}

// roomForIdem refuses a payer that has no room for another idempotency key.
func (c *change) roomForIdem(payer string) *Refusal {
	address, _ := splitPlace(payer)
	no := withinShares(&c.ses.remembered.shares, payer, c.freeInRoom(address))
	if no == nil {
		return c.s.withinAccount(accountOf(payer), "cluster")
	}
	if c.growsWithCluster() {
		no.Details.Reason = "cluster"
	}
	return no
}

// freeInRoom returns how much more memory the idempotency keys of an address could take in the room of the change.
func (c *change) freeInRoom(address string) int {
	most := rememberedKeys
	if c.growsWithCluster() {
		most = max(most, c.s.most.Bytes)
	}
	return min(most-c.ses.remembered.idemBytes, c.spare(address))
}

func (c *change) growsWithCluster() bool {
	return c.room == sharedMemoryRoom && c.has(responsesOutliveSessions)
}

// withinShares refuses a payer that has used up its share. A group may use half as much as is free, and a payer as much
// as its group has left. So there is always something for others.
func withinShares(shares *tree[int], payer string, free int) *Refusal {
	most := free / 2
	for _, name := range sharesOf(payer) {
		used, _ := shares.get(name)
		if used >= most {
			return overLimit(limitOfResponses, most, used+1)
		}
		most -= used
	}
	return nil
}

// pay adds to the bytes of the idempotency keys of a payer, of its group, and of all.
func (c *change) pay(payer string, bytes int) {
	mem := &c.write().remembered
	mem.idemBytes += bytes
	address, _ := splitPlace(payer)
	x := charge{address, Totals{Bytes: bytes}}
	if c.has(responsesOutliveSessions) {
		c.s.count(x) // not for the session, whose end does not free them
	} else {
		c.charge(x)
	}
	for _, name := range sharesOf(payer) {
		addCount(&mem.shares, c.s.gen, name, bytes)
	}
	c.s.countResponse(accountOf(payer), bytes)
}
