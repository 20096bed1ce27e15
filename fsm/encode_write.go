package fsm

// writeEncoder encodes the command of a write without reflection, in the bytes that the library gives. Like decoder, it
// passes rare members to the library. A new member of Command or Operation must be excluded in encodesByHand, or be
// encoded here like one of Caller or Txn. TestEncodeCommand_GivesTheBytesOfTheLibrary sets each member.
type writeEncoder struct {
	out  []byte
	head int // where the head of the innermost map is: one byte, which counts its members
	err  error
}

// encodesByHand reports whether a command has only members that writeEncoder knows.
func (cmd *Command) encodesByHand() bool {
	return cmd.Join == nil && cmd.Attach == nil && cmd.SetPeer == nil &&
		cmd.Cancel == nil && cmd.Target == "" && cmd.Reason == "" && cmd.Limits == nil && cmd.Policy == nil &&
		cmd.Revoke == nil && !cmd.Bar && cmd.Webhook == nil && cmd.Call == nil && len(cmd.Seals) == 0
}

func (e *writeEncoder) command(cmd *Command) {
	defer e.end(e.begin())
	e.key(1).put(cborUint, uint64(cmd.Kind))
	e.string(2, cmd.Room)
	e.string(3, cmd.Session)
	e.key(4).caller(&cmd.Caller)
	e.string(5, cmd.Client)
	e.uint(6, cmd.Request)
	e.string(7, cmd.Idem)
	e.bytes(8, cmd.Hash)
	if cmd.Open != nil {
		e.key(9).open(cmd.Open)
	}
	if cmd.Txn != nil {
		e.key(10).txn(cmd.Txn)
	}
	if cmd.Acquire != nil {
		e.rest(11, cmd.Acquire)
	}
	e.uint(18, cmd.Hello)
	e.uint(25, cmd.Floor)
	e.uint(26, cmd.WaitFloor)
	if len(cmd.Fences) > 0 {
		e.rest(27, &cmd.Fences)
	}
	e.uint(28, cmd.Pipeline)
}

func (e *writeEncoder) caller(c *Caller) {
	defer e.end(e.begin())
	e.uint(1, uint64(c.Kind))
	e.string(2, c.Peer)
	e.uint(3, c.Gen)
	e.string(4, c.User)
	e.string(5, c.Owner)
	e.string(6, c.Address)
	if c.Token != nil {
		e.key(7).token(c.Token)
	}
}

func (e *writeEncoder) txn(t *Txn) {
	defer e.end(e.begin())
	if len(t.If) > 0 {
		e.rest(1, &t.If)
	}
	e.operations(2, t.Then)
	e.operations(3, t.Else)
	e.bool(4, t.Single)
	e.uint(5, t.Skips)
	e.bool(6, t.PassesBounds)
	e.bool(7, t.SumsOnly)
	if len(t.Rooms) > 0 {
		e.rest(8, &t.Rooms)
	}
}

func (e *writeEncoder) operations(key byte, ops []Operation) {
	if len(ops) == 0 {
		return
	}
	e.key(key).put(cborArray, uint64(len(ops)))
	for i := range ops {
		if op := &ops[i]; op.encodesByHand() {
			e.operation(op)
		} else {
			e.library(op)
		}
	}
}

// encodesByHand reports whether an operation has only members that writeEncoder knows.
func (op *Operation) encodesByHand() bool {
	return op.TTL >= 0 && op.Lock == nil && len(op.Set)+len(op.Delete)+len(op.Fences) == 0 && op.Message == nil
}

func (e *writeEncoder) operation(op *Operation) {
	defer e.end(e.begin())
	e.key(1).put(cborUint, uint64(op.Kind))
	e.string(2, op.Store)
	e.string(3, op.Key)
	e.bytes(4, op.Value)
	if op.If != nil {
		e.rest(5, op.If)
	}
	e.uint(6, op.Fence)
	e.uint(7, uint64(op.TTL))
	e.string(8, op.Bind)
	e.bool(10, op.Break)
	e.bool(11, op.Unique)
	e.bool(12, op.Steps)
	if op.Options != nil {
		e.rest(17, op.Options)
	}
	e.bool(18, op.AsPut)
	e.string(19, op.Room)
}

// begin begins a map of fewer than 24 members. Pass its result to end.
func (e *writeEncoder) begin() (outer int) {
	outer, e.head = e.head, len(e.out)
	e.put(cborMap, 0)
	return outer
}

func (e *writeEncoder) end(outer int) { e.head = outer }

// key begins a member of the innermost map.
func (e *writeEncoder) key(key byte) *writeEncoder {
	e.out[e.head]++
	e.put(cborUint, uint64(key))
	return e
}

func (e *writeEncoder) put(major byte, n uint64) { e.out = appendHead(e.out, major, n) }

func (e *writeEncoder) signed(n int64) {
	if n < 0 {
		e.library(n)
	} else {
		e.put(cborUint, uint64(n))
	}
}

// uint, int, string, bytes and bool add a member, unless it is empty.
func (e *writeEncoder) uint(key byte, n uint64) {
	if n != 0 {
		e.key(key).put(cborUint, n)
	}
}

func (e *writeEncoder) int(key byte, n int64) {
	if n != 0 {
		e.key(key).signed(n)
	}
}

func (e *writeEncoder) string(key byte, s string) {
	if s != "" {
		e.key(key).put(cborText, uint64(len(s)))
		e.out = append(e.out, s...)
	}
}

func (e *writeEncoder) bytes(key byte, b []byte) {
	if len(b) > 0 {
		e.key(key).put(cborBytes, uint64(len(b)))
		e.out = append(e.out, b...)
	}
}

func (e *writeEncoder) bool(key byte, set bool) {
	if set {
		e.key(key)
		e.out = append(e.out, cborTrue)
	}
}

// rest lets the library encode a member.
func (e *writeEncoder) rest(key byte, v any) { e.key(key).library(v) }

func (e *writeEncoder) library(v any) {
	data, err := encMode.Marshal(v)
	if err != nil {
		e.err = err
	}
	e.out = append(e.out, data...)
}
