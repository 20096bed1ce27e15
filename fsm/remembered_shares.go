package fsm

import "strings"

// Each remembered idempotency key has a payer, which belongs to a group. A payer's name is that of its group, a NUL, and
// its own. Users are grouped by address, because one client can make many peers. Backends have no address, so their group
// is the signing key, after an empty address and a NUL, and each subject is a payer.

// payer returns whose share of the memory a request uses.
func (c *change) payer(cmd *Command) string {
	switch by := &cmd.Caller; {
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

// sharesOf returns the names of a payer's group and of the payer.
func sharesOf(payer string) [2]string {
	return [...]string{payer[:max(0, strings.LastIndexByte(payer, 0))], payer}
}

// isBackendPayer reports whether a payer's group is a signing key.
func isBackendPayer(payer string) bool { return strings.HasPrefix(sharesOf(payer)[0], "\x00") }

// backendResponses are the bytes of the idempotency keys of backends in all rooms. The cluster's totals give an address a
// share, but not a backend, which could otherwise fill them with the responses of ever new rooms.
type backendResponses struct {
	bytes  int
	shares tree[int] // by group, and by payer
}

// roomForIdem refuses a payer that has no room for another idempotency key.
func (c *change) roomForIdem(payer string) *Refusal {
	mem, cluster := &c.ses.remembered, c.s.most.Bytes
	most, grows := rememberedKeys, c.room == sharedMemoryRoom && c.has(responsesOutliveSessions)
	if grows {
		most = max(most, cluster)
	}
	address, _ := splitPlace(payer)
	no := withinShares(&mem.shares, payer, min(most-mem.idemBytes, c.spare(address)))
	if no != nil && grows {
		no.Details.Reason = "cluster"
	}
	if no != nil || cluster == 0 || !isBackendPayer(payer) {
		return no
	}
	no = withinShares(&c.s.backends.shares, payer, max(0, cluster-c.s.backends.bytes))
	if no != nil {
		no.Details.Reason = "cluster"
	}
	return no
}

// withinShares refuses a payer that has used up its share. A group may use half as much as is free, and a payer as much
// as its group has left. So there is always something for others.
func withinShares(shares *tree[int], payer string, free int) *Refusal {
	most := free / 2
	for _, name := range sharesOf(payer) {
		used, _ := shares.get(name)
		if used >= most {
			return overLimit("request_memory", most, used+1)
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
	if isBackendPayer(payer) {
		c.s.backends.bytes += bytes
		for _, name := range sharesOf(payer) {
			addCount(&c.s.backends.shares, c.s.gen, name, bytes)
		}
	}
}
