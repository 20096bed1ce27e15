package fsm

import "reflect"

// The sizes in this file are upper bounds: an encoded log entry is never larger. Replicas stop at an entry that is too
// large, so entries are filled by these sizes. To encode each command only to measure it would cost more than all other
// work before the log.

// heads returns the most bytes that a struct takes besides its strings and lists: for each member a key of one byte,
// and a number or a length of up to nine.
func heads[T any]() int { return 9 + 10*reflect.TypeFor[T]().NumField() }

// itemHead is the most bytes for the length of a string or struct in a list.
const itemHead = 5

var (
	batchHeads     = heads[Batch]()
	registerHeads  = heads[Register]()
	controlHeads   = heads[Control]()
	peerGenHeads   = heads[PeerGen]()
	commandHeads   = heads[Command]() + heads[Caller]()
	totalsHeads    = heads[Totals]()
	tokenHeads     = heads[Token]()
	policyHeads    = heads[SetPolicy]()
	revokeHeads    = heads[Revoke]()
	openHeads      = heads[Open]() + heads[Limits]()
	txnHeads       = heads[Txn]()
	conditionHeads = heads[Condition]() + heads[If]() + heads[Prefix]()
	operationHeads = heads[Operation]()
	ifHeads        = heads[If]()
	keyValueHeads  = heads[KeyValue]()
	keyFenceHeads  = heads[KeyFence]()
	messageHeads   = heads[Message]()
	lockHeads      = heads[LockRequest]()
	acquireHeads   = heads[Acquire]() + heads[LockRequest]()
	joinHeads      = heads[Join]()
	attachHeads    = heads[Attach]()
	setPeerHeads   = heads[SetPeer]()
	fenceHeads     = heads[Fence]()
	txnRoomHeads   = heads[TxnRoom]()
	cancelHeads    = heads[Cancel]()
)

// Size returns an upper bound of the batch's encoded size.
func (b *Batch) Size() int {
	if b.Sealed != nil {
		return b.Sealed.size
	}
	n := batchHeads + len(b.Node)
	if r := b.Register; r != nil {
		n += registerHeads + len(r.PeerAddr) + len(r.HTTPAddr) + len(r.Version) + listSize(r.Features)
	}
	for i := range b.Commands {
		n += b.Commands[i].Size()
	}
	return n
}

// Size returns an upper bound of the control's encoded size.
func (c *Control) Size() int {
	n := controlHeads + len(c.Room) + len(c.Session) + len(c.Store) + len(c.Key) +
		len(c.Peer) + len(c.Node) + len(c.Cluster)
	for i := range c.Peers {
		n += peerGenHeads + len(c.Peers[i].Peer)
	}
	return n
}

// Size returns an upper bound of the command's encoded size.
func (cmd *Command) Size() int {
	n := commandHeads + len(cmd.Room) + len(cmd.Session) + len(cmd.Client) + len(cmd.Idem) + len(cmd.Hash) +
		len(cmd.Target) + len(cmd.Reason) + len(cmd.Caller.Peer) + len(cmd.Caller.User) + len(cmd.Caller.Owner) +
		len(cmd.Caller.Address)
	if t := cmd.Caller.Token; t != nil {
		n += t.size()
	}
	if cmd.Limits != nil {
		n += totalsHeads
	}
	if p := cmd.Policy; p != nil {
		n += policyHeads + len(p.Rooms) + len(p.Text)
	}
	if r := cmd.Revoke; r != nil {
		n += revokeHeads + len(r.User) + len(r.Key)
	}
	n += cmd.Open.size() + listSize(cmd.Seals)
	for i := range cmd.Fences {
		f := &cmd.Fences[i]
		n += fenceHeads + len(f.Room) + len(f.Store) + len(f.Key)
	}
	if t := cmd.Txn; t != nil {
		n += t.size()
	}
	if a := cmd.Acquire; a != nil {
		n += acquireHeads + len(a.Store) + len(a.Key) + len(a.Node) + len(a.Name) + len(a.Lock.Data) +
			len(a.Instance)
	}
	if j := cmd.Join; j != nil {
		n += joinHeads + len(j.Key) + len(j.Name) + len(j.Ref) + len(j.Role) + len(j.Data) + len(j.Node) + len(j.Peer)
	}
	if a := cmd.Attach; a != nil {
		n += attachHeads + len(a.Peer) + len(a.Key) + len(a.Node) + len(a.Client)
	}
	if s := cmd.SetPeer; s != nil {
		n += setPeerHeads + len(s.Data)
		for _, text := range []*string{s.Name, s.Ref, s.Role} {
			if text != nil {
				n += len(*text)
			}
		}
	}
	if c := cmd.Cancel; c != nil {
		n += cancelHeads + len(c.Store) + len(c.Key) + len(c.Name) + len(c.Idem) + len(c.Instance)
	}
	if w := cmd.Webhook; w != nil {
		n += w.size()
	}
	if e := cmd.Call; e != nil {
		n += heads[CallEvent]() + len(e.User)
	}
	return n
}

// size is 0 for the nil Open.
func (o *Open) size() int {
	if o == nil {
		return 0
	}
	n := openHeads + len(o.Profile) + len(o.Salt)
	for _, rule := range o.Keep {
		n += heads[Keep]() + len(rule.Topics)
	}
	return n
}

func (t *Token) size() int {
	n := tokenHeads + len(t.Role) + len(t.Peer) + len(t.Name) + len(t.Ref) + len(t.Key)
	for name, value := range t.Vars {
		n += 2*itemHead + len(name) + len(value)
	}
	return n
}

func (t *Txn) size() int {
	n := txnHeads
	for i := range t.Rooms {
		r := &t.Rooms[i]
		n += txnRoomHeads + len(r.Room) + len(r.Session) + r.Open.size()
	}
	for i := range t.If {
		c := &t.If[i]
		n += conditionHeads + len(c.Store) + len(c.Key) + len(c.If.Value) + len(c.Session) + len(c.Tests) + len(c.Room)
	}
	for i := range t.Then {
		n += t.Then[i].size()
	}
	for i := range t.Else {
		n += t.Else[i].size()
	}
	return n
}

func (op *Operation) size() int {
	n := operationHeads + len(op.Store) + len(op.Key) + len(op.Value) + len(op.Bind) + listSize(op.Delete)
	n += op.Options.size() + len(op.Room)
	if op.If != nil {
		n += ifHeads + len(op.If.Value)
	}
	if op.Lock != nil {
		n += lockHeads + len(op.Lock.Data)
	}
	for i := range op.Set {
		n += keyValueHeads + len(op.Set[i].Key) + len(op.Set[i].Value)
	}
	for i := range op.Fences {
		n += keyFenceHeads + len(op.Fences[i].Key)
	}
	if m := op.Message; m != nil {
		n += messageHeads + len(m.Topic) + len(m.Data)
		for _, list := range m.Recipients() {
			n += listSize(list)
		}
	}
	return n
}

func listSize(texts []string) (n int) {
	for _, text := range texts {
		n += itemHead + len(text)
	}
	return n
}
