package fsm

// A client that gives up a write does not know whether it is still on its way. A seal uses up the next number of that
// write's sequence. From then on the write is refused, so it cannot overwrite what the client writes later.

// maxSeals is how many keys one CommandSeal may use up.
const maxSeals = 256

// seal applies CommandSeal. If a sequence needs a record and cannot have one, the others are sealed all the same.
func (c *change) seal(cmd *Command) Result {
	if t := cmd.Caller.Token; t != nil && c.s.revoked(cmd.Caller.User, t) {
		return c.refused(revokedToken())
	}
	r, payer := Result{Rev: c.s.rev}, c.payer(cmd)
	for _, key := range cmd.Seals {
		c.touched += entryCost
		u := c.s.sequenceOf(cmd.Caller.User, key)
		if u.last(c.s.now) >= u.number {
			continue
		}
		if no := c.admitSequence(cmd, &u); no != nil {
			r.Refusal = no
			continue
		}
		c.keepInSequence(&u, idem{expires: c.s.now + rememberFor, payer: payer})
	}
	return r
}

// seals checks the keys of a CommandSeal.
func (f *form) seals(cmd *Command) {
	f.check("keys", len(cmd.Seals) > 0 && len(cmd.Seals) <= maxSeals)
	f.check("caller", cmd.Caller.Kind == CallerServer && cmd.Client == "" && cmd.Idem == "" && len(cmd.Fences) == 0)
	for _, key := range cmd.Seals {
		f.check("keys", IsSequenceKey(key))
	}
}
