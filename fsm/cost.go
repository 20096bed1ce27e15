package fsm

import (
	"bytes"
	"strings"
)

// The cost of a command is about how many bytes applying it splits, compares or copies. One
// goroutine applies the commands of all rooms, so the api charges callers for its time. Costs are
// not part of the replicated state.

const (
	// commandCost is the cost of any command, entryCost that of each entry that it changes (places
	// in trees, the event) or wants to delete, and of each fence. The bytes of values come on top.
	commandCost = 512
	entryCost   = 512
	// scanCost is the cost of an entry that is only read.
	scanCost = 16
	// conditionCost is the cost of a condition of the policy. Each key that a command names may have many.
	conditionCost = 32
	// stepCost is the cost of the exact difference of two numbers, and countCost that of counting the keys of a prefix.
	stepCost  = 1024
	countCost = 512
	// itemCost is the cost of each item or field in the operand of a computed write.
	itemCost = 32
	// ordinaryItems are so many items of a stored value that comparing them takes about as long as any command.
	ordinaryItems = 256
)

// storeCost is the cost of storing a value as it was given, without parsing it.
func storeCost(value []byte) int { return len(value) / 8 }

// compareCost is the cost of comparing a stored value with a given one. One is parsed, and the
// other is read up to the first difference. Equal values have about the same size, so the given one
// is charged for it. No index is built, so even the smallest stored items cost no more
// than given ones.
func compareCost(stored, given []byte) int {
	return min(len(stored)+storedItemsCost(stored), 4*len(stored)) + 4*len(given)
}

// itemsCost is what splitting an operand costs besides its bytes. It parses nothing, so it counts every comma.
func itemsCost(operand []byte) int { return itemCost * bytes.Count(operand, []byte(",")) }

// storedItemsCost is what comparing the items of a stored value costs besides its bytes, which already pay for long
// items. It parses nothing, so it counts whatever could begin an item or a field.
func storedItemsCost(value []byte) int {
	items := bytes.Count(value, []byte(",")) + bytes.Count(value, []byte("[")) + bytes.Count(value, []byte("{"))
	return max(0, itemCost*(items-ordinaryItems)-len(value))
}

// comparedItemsCost estimates storedItemsCost for an operation that computes. e is nil if the entry is absent.
func (op *Operation) comparedItemsCost(e *Entry) int {
	switch {
	case op.Kind != OpRemove && !op.Unique:
		return 0
	case e != nil:
		return storedItemsCost(e.Value)
	case op.Options.hasInitial():
		return storedItemsCost(op.Options.Initial)
	}
	return 0
}

// cost returns what the command has cost so far.
func (c *change) cost() int { return commandCost + c.touched + int(c.most-c.work) }

// cost returns the cost of checking the condition on an entry, which is nil if absent.
func (x *If) cost(e *Entry) int {
	if x.Value == nil || e == nil {
		return 0
	}
	return compareCost(e.Value, x.Value)
}

// Cost estimates the cost of a transaction in this session, or of any other command if t is nil.
// s may be nil. coming returns how many bytes the writes that are not applied yet may add to a
// value. The Result of the command has the real cost.
func (s *Session) Cost(t *Txn, coming func(store, key string) int) int {
	if t == nil {
		return commandCost
	}
	n := 0
	if s != nil {
		tests := 0
		for i := range t.If {
			cond := &t.If[i]
			e := s.Entry(cond.Store, cond.Key)
			n, tests = n+cond.If.cost(e), tests+cond.testsCost(e)
			if cond.Prefix != nil {
				n += s.prefixCost(cond)
			}
		}
		n += min(tests, int(worksFor(&s.Limits))) // they end when that is spent
	}
	return commandCost + n + max(s.costOf(t.Then, coming), s.costOf(t.Else, coming))
}

// PolicyCost estimates the cost of the policy's conditions for a command, as if all of them were looked at for each key
// that it writes, and of checking its values. It comes on top of Session.Cost.
func (v *View) PolicyCost(cmd *Command) int {
	if cmd.Txn == nil || v.s.policies.len() == 0 { // the default policy has no conditions
		return 0
	}
	s := v.Session(cmd.Room)
	r, no := Rights{}, (*Refusal)(nil)
	if p := s.peerOf(&cmd.Caller); p != nil { // an estimate does not need the search for its member key
		r = PeerRights(p, v.s.policyFor(cmd.Room, s).policyOrNil())
	} else {
		r, no = v.Rights(cmd.Room, &cmd.Caller)
	}
	if no != nil || !r.bound {
		return 0
	}
	n, values := r.policy.Conditions(r.Who.Role), r.valuesCost(s, cmd.Txn)
	if n == 0 {
		return values
	}
	return values + n*conditionCost*max(s.writes(cmd.Txn.Then), s.writes(cmd.Txn.Else))
}

// writes returns how many keys a branch may write. s may be nil.
func (s *Session) writes(ops []Operation) (n int) {
	for i := range ops {
		switch op := &ops[i]; op.Kind {
		case OpMerge, OpReplace, OpDeletePrefix:
			n += len(op.Set) + len(op.Delete)
			if s != nil && op.Kind != OpMerge {
				if st, ok := s.stores.get(op.Store); ok {
					n += st.sweeps(op)
				}
			}
		default:
			n++
		}
	}
	return n
}

// costOf estimates the cost of a branch. Its operations see what earlier ones wrote.
func (s *Session) costOf(ops []Operation, coming func(store, key string) int) (n int) {
	if len(ops) == 1 && ops[0].Kind == OpPut && ops[0].If == nil { // the usual case needs no look at the session
		return entryCost + storeCost(ops[0].Value)
	}
	searches := 0
	var sizes map[string]int // of values as the operations so far leave them, by place
	for i := range ops {
		op := &ops[i]
		var e *Entry
		var st *store
		if s != nil {
			e = s.Entry(op.Store, op.Key)
			st, _ = s.stores.get(op.Store)
		}
		n += entryCost
		if op.If != nil {
			n += op.If.cost(e)
		}
		for j := range op.Set {
			n += entryCost + storeCost(op.Set[j].Value)
			if op.Kind == OpReplace { // it is compared with what is there
				n += 4 * len(op.Set[j].Value)
			}
		}
		n += op.names() * entryCost
		size, known := sizes[place(op.Store, op.Key)]
		if !known && op.Kind.Computes() {
			if size = coming(op.Store, op.Key); e != nil {
				size += len(e.Value)
			}
		}
		switch {
		case op.Kind == OpPut:
			n += storeCost(op.Value)
			size = len(op.Value)
		case op.Kind.Computes():
			n += (verbs[op.Kind].passes + op.Options.passes()) * (size + len(op.Value) + op.Options.size())
			n += itemsCost(op.Value)
			if !known { // later operations share the index
				n += op.comparedItemsCost(e)
			}
			if op.Steps && e != nil {
				searches += searchCost(op.Value, e)
			}
			if i == 0 || !op.addsLike(&ops[i-1]) {
				size += op.adds()
			}
		case op.Kind == OpReplace || op.Kind == OpDeletePrefix:
			if st != nil {
				keys := st.sweeps(op)
				n += keys*entryCost + st.bytes*keys/st.entries.len()
			}
			continue
		default:
			continue
		}
		if len(ops) > 1 {
			if sizes == nil {
				sizes = make(map[string]int, len(ops))
			}
			sizes[place(op.Store, op.Key)] = size
		}
	}
	if searches > 0 {
		n += min(searches, int(worksFor(&s.Limits)))
	}
	return n
}

// searchCost estimates what the steps of a patch spend on finding their fields: each may look at all of them. It parses
// nothing, so it counts whatever could be the name "op" of a step, and every comma as a field.
func searchCost(steps []byte, e *Entry) int {
	n := min(bytes.Count(steps, []byte(`"op"`))+bytes.Count(steps, []byte(`\u00`)), bytes.Count(steps, []byte("{")))
	if n <= fewSteps {
		return 0
	}
	return min(n, maxPatchSteps) * bytes.Count(e.Value, []byte(","))
}

// fewSteps search no more than the passes of a patch cover.
const fewSteps = 8

// Brings calls f for each value that a transaction may write, with the most bytes that it may add.
func (t *Txn) Brings(f func(store, key string, bytes int)) {
	t.BringsTo(func(store, key, _ string, bytes int) { f(store, key, bytes) })
}

// BringsTo is like Brings, and also names the number that an add changes. field is "" for all other operations.
func (t *Txn) BringsTo(f func(store, key, field string, bytes int)) {
	for _, branch := range [...][]Operation{t.Then, t.Else} {
		for i := range branch {
			op := &branch[i]
			if op.Kind.Stores() {
				f(op.Store, op.Key, op.numberField(), op.adds())
			}
			for j := range op.Set {
				f(op.Store, op.Set[j].Key, "", len(op.Set[j].Value))
			}
		}
	}
}

// numberField names the number that an add changes within its value. It is "" for other operations.
func (op *Operation) numberField() string {
	switch {
	case op.Kind != OpAdd:
		return ""
	case op.Options == nil:
		return "\x00"
	}
	return "\x00" + strings.Join(op.Options.Path, "\x00")
}

// addsLike reports whether two operations add to the same number, so that the second cannot make the value grow.
func (op *Operation) addsLike(other *Operation) bool {
	return op.Kind == OpAdd && op.Store == other.Store && op.Key == other.Key && op.numberField() == other.numberField()
}

// names returns how many keys an operation names without a value. No limit of the session bounds them.
func (op *Operation) names() int { return len(op.Delete) + len(op.Fences) }

// adds returns the most bytes that an operation adds to a value. The steps of a JSON patch can copy
// parts of the value many times: for them it is the largest value that most sessions allow.
func (op *Operation) adds() int {
	if op.Steps {
		return max(len(op.Value), 64<<10)
	}
	return len(op.Value) + op.Options.size()
}
