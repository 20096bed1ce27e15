package api

import (
	"context"
	"crypto/sha256"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
	"conclave/fsm"
	"conclave/lock"
)

// acquireLock answers POST …/locks/{store}/{key}. With wait_ms the request stays open until the lock is
// granted. If the client goes first, or cannot be told of the outcome, the acquire is undone.
func (s *Server) acquireLock(c *gin.Context, in *input) error {
	cmd := s.withOpen(in, newCommand(in, fsm.CommandAcquire))
	a := &fsm.Acquire{
		Store: in.store(), Key: in.key(), Node: s.node.ID(), Incarnation: s.node.Incarnation(), Name: randomName("w"),
	}
	o := in.object()
	if in.held > 0 && in.fault.err == nil { // a request that waits must not keep a place in the budget
		in.fault.err = overLimit("body_bytes", freeBytes, int64(len(in.body)))
	}
	owner, named := o.str("owner")
	if w := badKey(owner); named && w != "" {
		o.refuse("owner", "%s", w)
	}
	by := in.claimedCaller(owner)
	if nobody := (lock.Owner{}); by.LockOwner() == nobody {
		owner = in.generatedName("o")
	}
	a.Wait, _ = o.number("wait_ms", 0, maxWait)
	a.Lock = *o.lockRequest(by)
	o.done()
	cmd.Acquire = a

	if a.Wait > 0 {
		addr := s.clientAddress(c.Request)
		if err := s.hub.beginWait(addr); err != nil {
			return err
		}
		defer s.hub.endWait(addr)
	}
	w := s.grants.announce(cmd.Room, a.Store, a.Key)
	defer w.forget()
	// Wait for the outcome even if the client goes. Otherwise the small command that undoes a large acquire could
	// overtake it. The node's deadline bounds the wait.
	req := c.Request
	c.Request = req.WithContext(context.WithoutCancel(req.Context()))
	r, err := s.do(in, cmd, owner)
	c.Request = req
	held := fsm.LeaseRef{
		Room: cmd.Room, Session: cmd.Session, Store: a.Store, Key: a.Key, Owner: cmd.Caller.LockOwner(),
	}
	undo := err != nil && wireError(err).Code == wire.UnknownOutcome
	waited := err == nil && r.Waiting > 0
	if err == nil {
		held.Session, held.Fence = r.Session, r.Fence
	}
	if waited {
		held.Fence, undo, err = s.awaitGrant(c.Request, w, cmd, r)
	}
	left := a.Lock.TTL
	if err == nil && (waited || r.Repeated) { // otherwise the lease has just begun
		left = s.leaseLeft(c.Request.Context(), held, left)
	}
	if err == nil && hasLeft(c.Request) { // nothing may wait between this check and the answer
		undo, err = true, errRequestEnded
	}
	if undo && !s.undoAcquire(c.Request.Context(), cmd, held.Session, err) {
		err = wire.Errorf(wire.UnknownOutcome, "the wait could not be cancelled yet; the lock may still be granted")
	}
	if err != nil {
		return err
	}
	sess, err := liveSession(s.node.View(), cmd.Room, held.Session)
	if err != nil {
		return err
	}
	// A fence is the revision of its grant. If the caller held the lock already, that is before r.Rev.
	return answer(c, http.StatusOK, max(r.Rev, held.Fence), encodeHeld(sess, held, a.Lock.TTL, left))
}

// generatedName makes a name for a request. With an Idempotency-Key all repeats of the request get the same name, so
// they own what the first one took, or wait in its place.
func (in *input) generatedName(prefix string) string {
	key, ok := in.header("Idempotency-Key")
	if !ok {
		return randomName(prefix)
	}
	sum := sha256.Sum256([]byte(prefix + "\n" + in.request().URL.EscapedPath() + "\n" + key))
	return prefix + shortName(sum[:16])
}

func encodeHeld(sess *fsm.Session, held fsm.LeaseRef, ttl, left int64) []byte {
	b := strconv.AppendUint([]byte(`{"fence":`), held.Fence, 10)
	b = appendText(b, "owner", held.Owner.String())
	b = appendText(b, "holder", sess.ShowOwner(held.Owner))
	if ttl > 0 {
		b = appendNumber(b, "ttl_ms", uint64(ttl))
		b = appendNumber(b, "expires_in_ms", uint64(left))
	}
	return append(b, '}')
}

// awaitGrant waits for the end of a queued acquire. The log ends the wait after wait_ms. If the client or the
// server goes first, the acquire must be undone.
func (s *Server) awaitGrant(
	req *http.Request, w *wait, cmd *fsm.Command, r *fsm.Result,
) (fence uint64, undo bool, _ error) {
	ended := make(chan fsm.WaitEnd, 1)
	w.queued(cmd.Caller.LockOwner(), r.Session, r.Waiter, func(g fsm.WaitEnd) { ended <- g })
	// Cluster time stops while there is no leader, so the wait needs a bound here too.
	limit := time.NewTimer(time.Duration(cmd.Acquire.Wait)*time.Millisecond + waitGrace)
	defer limit.Stop()
	look := time.NewTicker(s.hub.pace.Ping / 4)
	defer look.Stop()
	for {
		select {
		case g := <-ended:
			if g.Refusal != nil {
				return 0, false, g.Refusal
			}
			return g.Fence, false, nil
		case <-look.C:
			if hasLeft(req) {
				return 0, true, errRequestEnded
			}
		case <-req.Context().Done():
			return 0, true, errRequestEnded
		case <-s.closing:
			return 0, true, errDraining
		case <-limit.C:
			return 0, true, wire.Errorf(wire.LockTimeout, "the lock was not granted within wait_ms")
		}
	}
}

// errRequestEnded is the error of a request whose client is gone. Nobody reads it.
var errRequestEnded = wire.Errorf(wire.UnknownOutcome, "the client ended the request")

// errDraining refuses a request that would wait on a node which is closing.
var errDraining = wire.Errorf(wire.Unavailable, "this node is draining; use another one")

const (
	// waitGrace is how long a request stays open after wait_ms, so that the leader can end the wait.
	waitGrace = 5 * time.Second
	// undoTimeout is how long a client waits for the end of its acquire.
	undoTimeout = 10 * time.Second
)

// connKey is the key of a request's connection in its context.
type connKey struct{}

// ConnContext is for the http.Server that serves the Handler. With it, a wait for a lock ends when its client closes
// the connection, even if the client has sent more than the request: then net/http does not notice.
func ConnContext(ctx context.Context, conn net.Conn) context.Context {
	return context.WithValue(ctx, connKey{}, conn)
}

// hasLeft reports whether the client of a request has closed the connection.
func hasLeft(req *http.Request) bool {
	conn, ok := req.Context().Value(connKey{}).(net.Conn)
	return req.Context().Err() != nil || ok && isClosed(conn)
}

// undoAcquire ends the wait of an acquire, or takes its grant back, because of err. It reports whether err is true
// now. The client cannot tell an unknown outcome from one that is undone later, so it need not wait for that.
func (s *Server) undoAcquire(ctx context.Context, cmd *fsm.Command, session string, err error) bool {
	a := cmd.Acquire
	done := s.hub.cleanUp(s.node.NewLane(), &fsm.Command{
		Kind: fsm.CommandCancel, Room: cmd.Room, Session: session, Caller: cmd.Caller,
		Cancel: &fsm.Cancel{Store: a.Store, Key: a.Key, Name: a.Name, Idem: cmd.Idem},
	})
	if wireError(err).Code == wire.UnknownOutcome {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, undoTimeout)
	defer cancel()
	select {
	case <-done:
		return true
	case <-ctx.Done():
		return false
	}
}

// leaseLeft is the time left of a lease in ms, as the leader knows it. If the leader does not answer, it
// is the whole TTL.
func (s *Server) leaseLeft(ctx context.Context, held fsm.LeaseRef, ttl int64) int64 {
	known := s.node.TimeLeft(ctx, []fsm.LeaseRef{held})
	if known == nil {
		return ttl
	}
	return max(known[held].Milliseconds(), 0)
}

// renewLock answers PUT …/locks/{store}/{key}.
func (s *Server) renewLock(c *gin.Context, in *input) error {
	ref := fsm.LeaseRef{Room: in.room(), Session: in.session(), Store: in.store(), Key: in.key()}
	o := in.object()
	if ref.Fence = o.fence(); !o.has("fence") {
		o.refuse("fence", "is missing")
	}
	owner, _ := o.str("owner")
	o.done()
	if err := in.done(); err != nil {
		return err
	}
	by, err := s.caller(c.Request, ref.Room, owner)
	if err != nil {
		return err
	}
	if ref.Owner = by.LockOwner(); ref.Owner == (lock.Owner{}) {
		return badRequest("owner", "is missing")
	}
	if err := s.allowed(c.Request.Context(), ref.Room, &by, keepLock(ref.Store, ref.Key)); err != nil {
		return err
	}
	return s.renew(c, &by, ref)
}

// renew extends a lease and answers with the time left.
func (s *Server) renew(c *gin.Context, by *fsm.Caller, ref fsm.LeaseRef) error {
	left, err := s.node.Renew(c.Request.Context(), ref)
	if err != nil {
		return s.explainNotHolder(by, ref.Room, ref.Store, ref.Key, ref.Fence, err)
	}
	return answer(c, http.StatusOK, s.node.View().Rev(), appendRenewed(nil, left))
}

// appendRenewed appends the answer to a renewal: the time left, or {} if the lease has no TTL.
func appendRenewed(b []byte, left time.Duration) []byte {
	if left <= 0 {
		return append(b, '{', '}')
	}
	b = strconv.AppendInt(append(b, `{"expires_in_ms":`...), left.Milliseconds(), 10)
	return append(b, '}')
}

// releaseLock answers DELETE …/locks/{store}/{key}.
func (s *Server) releaseLock(c *gin.Context, in *input) error {
	cmd, owner := newCommand(in, fsm.CommandTxn), in.owner()
	op := fsm.Operation{
		Kind: fsm.OpRelease, Store: in.store(), Key: in.key(), Fence: in.fence(), Break: in.flag("break"),
	}
	if op.Fence == 0 && !op.Break {
		in.refuse("fence", "is missing")
	}
	cmd.Txn = singleOp(op)
	r, err := s.do(in, cmd, owner)
	if err != nil {
		return s.explainNotHolder(&cmd.Caller, cmd.Room, op.Store, op.Key, op.Fence, err)
	}
	return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
}

// getLock answers GET …/locks/{store}/{key}. With ?fence= it answers whether that is the fence of a
// current grant.
func (s *Server) getLock(c *gin.Context, in *input) error {
	store, key, fence, owner := in.store(), in.key(), in.fence(), in.owner()
	x, err := s.sessionForRead(in, readKey(store, key))
	if err != nil {
		return err
	}
	sess, v := x.Session, x.view
	l := sess.Lock(store, key)
	if fence != 0 {
		reason := ""
		valid := holds(sess, store, key, fence, owner)
		if !valid {
			reason = s.howGrantEnded(sess.Room, store, key, fence)
		}
		return answer(c, http.StatusOK, v.Rev(), append(appendValid(nil, valid, reason), '}'))
	}
	if l == nil {
		return wire.Errorf(wire.NotFound,
			"nobody holds this lock or waits for it").With("store", store).With("key", key)
	}
	return in.answerLarge(v.Rev(), lockMemory(l), func(b []byte) []byte {
		left := s.timeLeft(c.Request.Context(), leaseRefs(nil, sess, store, key, l))
		return appendLock(b, sess, store, key, l, timeLeftOf(left, sess, store, key))
	})
}

// holds reports whether the fence belongs to a current grant, and to the owner if one is named: by the name that is
// its secret, or as everybody may see it.
func holds(sess *fsm.Session, store, key string, fence uint64, owner string) bool {
	h := sess.Lock(store, key).HolderWith(fence)
	return h != nil && (owner == "" || h.Owner.String() == owner || sess.ShowOwner(h.Owner) == owner)
}

// appendValid appends the answer about a fence without its closing brace. reason says how the grant ended,
// if that is known.
func appendValid(b []byte, valid bool, reason string) []byte {
	b = append(b, `{"valid":`...)
	b = strconv.AppendBool(b, valid)
	return appendText(b, "reason", reason)
}

// leaseRefs appends the references by which the leader knows the leases of a lock's holders and the lock's
// delay.
func leaseRefs(refs []fsm.LeaseRef, sess *fsm.Session, store, key string, l *lock.Lock) []fsm.LeaseRef {
	for h := range l.Holders() {
		if h.TTL > 0 {
			refs = append(refs, leaseRef(sess, store, key, h))
		}
	}
	if l.NotBefore != 0 {
		refs = append(refs, leaseRef(sess, store, key, &lock.Holder{}))
	}
	return refs
}

func leaseRef(sess *fsm.Session, store, key string, h *lock.Holder) fsm.LeaseRef {
	return fsm.LeaseRef{Room: sess.Room, Session: sess.ID, Store: store, Key: key, Fence: h.Fence, Owner: h.Owner}
}

// timeLeft asks the leader for the time left of leases. It asks nothing if there are none.
func (s *Server) timeLeft(ctx context.Context, refs []fsm.LeaseRef) map[fsm.LeaseRef]time.Duration {
	if len(refs) == 0 {
		return nil
	}
	return s.node.TimeLeft(ctx, refs)
}

// timeLeftOf looks up the time left of a lock's holder, or of the lock's delay if the holder is empty.
func timeLeftOf(left map[fsm.LeaseRef]time.Duration, sess *fsm.Session, store, key string) timeLeft {
	return func(h *lock.Holder) (int64, bool) {
		d, ok := left[leaseRef(sess, store, key, h)]
		return d.Milliseconds(), ok
	}
}

// listLocks answers GET …/locks with a page of the locks, by <store>/<key>.
func (s *Server) listLocks(c *gin.Context, in *input) error {
	p, who := in.page(true), in.flag("who")
	x, err := s.sessionForRead(in, s.onlyBackends(in, who))
	if err != nil {
		return err
	}
	found := findLocks(x.Session, &x.sight, p)
	found.who = who
	return in.answerLarge(x.view.Rev(), found.memory(), func(b []byte) []byte {
		found.left = s.timeLeft(c.Request.Context(), found.leaseRefs())
		return append(found.appendTo(append(b, `{"locks":`...)).end(), '}')
	})
}

// lockPage is a page of locks with the time left of their leases.
type lockPage struct {
	page
	sess  *fsm.Session
	found []namedLock
	bytes int  // about what they take on the wire
	more  bool // there are locks after them
	who   bool // say who the owners are
	left  map[fsm.LeaseRef]time.Duration
}

type namedLock struct {
	store, key string
	*lock.Lock
}

// findLocks finds the locks of a page that the caller sees. The caller must ask for the time left of their leases.
func findLocks(sess *fsm.Session, x *sight, p page) *lockPage {
	l := &lockPage{page: p, sess: sess}
	sess.LocksAfter(p.prefix, p.after, func(store, key string, lk *lock.Lock) bool {
		if !x.reads(store, key) {
			return true
		}
		if l.more = len(l.found) == p.limit || l.bytes > maxPageBytes; l.more {
			return false
		}
		l.found = append(l.found, namedLock{store, key, lk})
		l.bytes += fsm.LockBytes(lk)
		return true
	})
	return l
}

// memory is about how much memory the answer takes.
func (l *lockPage) memory() (n int) {
	for _, lk := range l.found {
		n += lockMemory(lk.Lock)
		if l.who {
			n += whoBytes * (lk.Holding() + lk.Waiting())
		}
	}
	return n
}

// lockMemory is about how much memory an answer about a lock takes, with the time left of its leases.
func lockMemory(l *lock.Lock) int {
	const lease = 600
	return fsm.LockBytes(l) + lease*l.Holding()
}

// leaseRefs returns the references of the leases of all locks on the page.
func (l *lockPage) leaseRefs() (refs []fsm.LeaseRef) {
	for _, n := range l.found {
		refs = leaseRefs(refs, l.sess, n.store, n.key, n.Lock)
	}
	return refs
}

// appendTo appends the page.
func (l *lockPage) appendTo(b []byte) *pager {
	g := l.begin(b)
	for _, n := range l.found {
		if !g.add(n.store+"/"+n.key, func(b []byte) []byte {
			return appendLockWith(b, l.sess, n.store, n.key, n.Lock, timeLeftOf(l.left, l.sess, n.store, n.key), l.who)
		}) {
			break
		}
	}
	g.more = g.more || l.more
	return g
}
