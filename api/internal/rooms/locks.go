package rooms

import (
	"context"
	"crypto/sha256"
	"net"
	"net/http"
	"strconv"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/limit"
	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/api/internal/watch"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/lock"
)

// AcquireLock answers POST …/locks/{store}/{key}. With wait_ms the request stays open until the lock is
// granted. If the client goes first, or cannot be told of the outcome, the acquire is undone.
func (s *Handlers) AcquireLock(c *gin.Context, in *web.Input) error {
	cmd := s.front.WithOpen(in, web.NewCommand(in, fsm.CommandAcquire))
	a := &fsm.Acquire{
		Store: in.Store(), Key: in.Key(), Node: s.node.ID(), Incarnation: s.node.Incarnation(),
		Name: protocol.RandomName("w"),
	}
	o := in.Object()
	if in.Held > 0 && in.Fault.Err == nil { // a request that waits must not keep a place in the budget
		in.Fault.Err = protocol.OverLimit("body_bytes", limit.FreeBytes, int64(len(in.Body)))
	}
	owner, named := o.Str("owner")
	if w := protocol.BadKey(owner); named && w != "" {
		o.Refuse("owner", "%s", w)
	}
	by := in.ClaimedCaller(owner)
	if nobody := (lock.Owner{}); by.LockOwner() == nobody {
		owner = generatedName(in, "o")
	}
	a.Instance = instanceOf(o, by)
	a.Wait, _ = o.Number("wait_ms", 0, protocol.MaxWait)
	if a.Wait > 0 && in.InBatch() {
		o.Refuse("wait_ms", "must be 0 in a batch; send a request that waits alone")
	}
	a.Lock = *o.LockRequest(by)
	a.Lock.Passive = isPassive(o, cmd, &a.Lock, by)
	o.Done()
	cmd.Acquire = a

	// After a stall, the requests of clients that have given up arrive together. A second one of the same owner would
	// extend the grant of the first, which then could not be undone.
	if hasLeft(c.Request) {
		return web.ErrClientGone
	}
	if a.Wait > 0 {
		addr := s.limits.ClientAddress(c.Request)
		if err := s.hub.BeginWait(addr); err != nil {
			return err
		}
		defer s.hub.EndWait(addr)
	}
	w := s.svc.Grants.Announce(cmd.Room, a.Store, a.Key)
	defer w.Forget()
	w.Instance, w.Name = a.Instance, a.Name
	// Wait for the outcome even if the client goes. Otherwise the small command that undoes a large acquire could
	// overtake it. The node's deadline bounds the wait.
	req := c.Request
	c.Request = req.WithContext(context.WithoutCancel(req.Context()))
	r, err := s.front.Do(in, cmd, owner)
	c.Request = req
	held := fsm.LeaseRef{
		Room: cmd.Room, Session: cmd.Session, Store: a.Store, Key: a.Key, Owner: cmd.Caller.LockOwner(),
	}
	undo := err != nil && protocol.WireError(err).Code == wire.UnknownOutcome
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
		undo, err = true, web.ErrClientGone
	}
	if undo && !s.undoAcquire(c.Request.Context(), cmd, held.Session, err) {
		err = wire.Errorf(wire.UnknownOutcome, "the wait could not be cancelled yet; the lock may still be granted")
	}
	if err != nil {
		return err
	}
	sess, err := protocol.LiveSession(s.node.View(), cmd.Room, held.Session)
	if err != nil {
		return err
	}
	// A fence is the revision of its grant. If the caller held the lock already, that is before r.Rev.
	return web.Answer(c, http.StatusOK, max(r.Rev, held.Fence), encodeHeld(sess, held, a.Lock.TTL, left))
}

// isPassive takes the flag with which a lock is no use of its room.
func isPassive(o *protocol.Object, cmd *fsm.Command, l *fsm.LockRequest, by fsm.Caller) bool {
	passive := o.Flag("passive")
	switch {
	case !passive:
	case by.Kind == fsm.CallerPeer:
		o.Refuse("passive", "is for named owners; a peer keeps its room alive anyway")
	case cmd.Open != nil:
		o.Refuse("passive", "is not possible with lasting or open_ms, because a passive lock opens no room")
	case l.Delay > 0:
		o.Refuse("passive", "is not possible with delay_ms, because a delay keeps the room alive")
	}
	return passive
}

// instanceOf takes the instance of an acquire, "" if it has none.
func instanceOf(o *protocol.Object, by fsm.Caller) string {
	instance, given := o.Str("instance")
	switch wrong := protocol.BadKey(instance); {
	case !given:
	case by.Kind == fsm.CallerPeer:
		o.Refuse("instance", "is for named owners; a peer is one instance")
	case wrong != "":
		o.Refuse("instance", "%s", wrong)
	case len(instance) > fsm.MaxInstanceBytes:
		o.Refuse("instance", "must have at most %d bytes", fsm.MaxInstanceBytes)
	}
	return instance
}

// generatedName makes a name for a request. With an Idempotency-Key all repeats of the request get the same name, so
// they own what the first one took, or wait in its place.
func generatedName(in *web.Input, prefix string) string {
	key, ok := in.Header("Idempotency-Key")
	if !ok {
		return protocol.RandomName(prefix)
	}
	sum := sha256.Sum256([]byte(prefix + "\n" + in.Request().URL.EscapedPath() + "\n" + key))
	return prefix + protocol.ShortName(sum[:16])
}

func encodeHeld(sess *fsm.Session, held fsm.LeaseRef, ttl, left int64) []byte {
	b := strconv.AppendUint([]byte(`{"fence":`), held.Fence, 10)
	b = protocol.AppendText(b, "owner", held.Owner.String())
	b = protocol.AppendText(b, "holder", sess.ShowOwner(held.Owner))
	if ttl > 0 {
		b = protocol.AppendNumber(b, "ttl_ms", uint64(ttl))
		b = protocol.AppendNumber(b, "expires_in_ms", uint64(left))
	}
	return append(b, '}')
}

// awaitGrant waits for the end of a queued acquire. The log ends the wait after wait_ms. If the client or the
// server goes first, the acquire must be undone.
func (s *Handlers) awaitGrant(
	req *http.Request, w *service.Wait, cmd *fsm.Command, r *fsm.Result,
) (fence uint64, undo bool, _ error) {
	defer limit.StopwatchOf(req.Context()).Waited(time.Now())
	ended := make(chan fsm.WaitEnd, 1)
	w.Queued(cmd.Caller.LockOwner(), r.Session, r.Waiter, func(g fsm.WaitEnd) { ended <- g })
	// Cluster time stops while there is no leader, so the wait needs a bound here too.
	limit := time.NewTimer(time.Duration(cmd.Acquire.Wait)*time.Millisecond + waitGrace)
	defer limit.Stop()
	look := time.NewTicker(s.hub.Pace.Ping / 4)
	defer look.Stop()
	for {
		_, linkChanged := s.svc.CutOff()
		if s.hub.Leaderless(time.Now()) {
			return 0, true, errLeaderless
		}
		select {
		case <-linkChanged:
		case g := <-ended:
			if g.Refusal != nil {
				return 0, false, g.Refusal
			}
			return g.Fence, false, nil
		case <-look.C:
			if hasLeft(req) {
				return 0, true, web.ErrClientGone
			}
		case <-req.Context().Done():
			return 0, true, web.ErrClientGone
		case <-s.svc.Closing:
			return 0, true, watch.ErrDraining
		case <-limit.C:
			return 0, true, wire.Errorf(wire.LockTimeout, "the lock was not granted within wait_ms")
		}
	}
}

// errLeaderless ends a wait whose end this node would not learn of. The node cannot cancel it at present either.
var errLeaderless = wire.Errorf(wire.UnknownOutcome, "this node has lost touch with the leader; wait at another node")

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
	return req.Context().Err() != nil || ok && limit.IsClosed(conn)
}

// undoAcquire ends the wait of an acquire, or takes its grant back, because of err. It reports whether err is true
// now. The client cannot tell an unknown outcome from one that is undone later, so it need not wait for that.
func (s *Handlers) undoAcquire(ctx context.Context, cmd *fsm.Command, session string, err error) bool {
	a := cmd.Acquire
	done := s.hub.CleanUp(s.node.NewLane(), &fsm.Command{
		Kind: fsm.CommandCancel, Room: cmd.Room, Session: session, Caller: cmd.Caller,
		Cancel: &fsm.Cancel{Store: a.Store, Key: a.Key, Name: a.Name, Idem: cmd.Idem, Instance: a.Instance},
	})
	if protocol.WireError(err).Code == wire.UnknownOutcome {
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
func (s *Handlers) leaseLeft(ctx context.Context, held fsm.LeaseRef, ttl int64) int64 {
	known := s.node.TimeLeft(ctx, []fsm.LeaseRef{held})
	if known == nil {
		return ttl
	}
	return max(known[held].Milliseconds(), 0)
}

// RenewLock answers PUT …/locks/{store}/{key}.
func (s *Handlers) RenewLock(c *gin.Context, in *web.Input) error {
	ref := fsm.LeaseRef{Room: in.Room(), Session: in.Session(), Store: in.Store(), Key: in.Key()}
	o := in.Object()
	if ref.Fence = o.Fence(); !o.Has("fence") {
		o.Refuse("fence", "is missing")
	}
	owner, _ := o.Str("owner")
	o.Done()
	if err := in.Done(); err != nil {
		return err
	}
	by, err := s.front.Caller(c.Request, ref.Room, owner)
	if err != nil {
		return err
	}
	if ref.Owner = by.LockOwner(); ref.Owner == (lock.Owner{}) {
		return protocol.BadRequest("owner", "is missing")
	}
	if err := s.svc.Allowed(c.Request.Context(), ref.Room, &by, service.KeepLock(ref.Store, ref.Key)); err != nil {
		return err
	}
	return s.renew(c, &by, ref)
}

// renew extends a lease and answers with the time left.
func (s *Handlers) renew(c *gin.Context, by *fsm.Caller, ref fsm.LeaseRef) error {
	left, err := s.node.Renew(c.Request.Context(), ref)
	if err != nil {
		return s.svc.ExplainNotHolder(by, ref.Room, ref.Store, ref.Key, ref.Fence, err)
	}
	return web.Answer(c, http.StatusOK, s.node.View().Rev(), protocol.AppendRenewed(nil, left))
}

// ReleaseLock answers DELETE …/locks/{store}/{key}.
func (s *Handlers) ReleaseLock(c *gin.Context, in *web.Input) error {
	cmd, owner := web.NewCommand(in, fsm.CommandTxn), in.Owner()
	op := fsm.Operation{
		Kind: fsm.OpRelease, Store: in.Store(), Key: in.Key(), Fence: in.Fence(), Break: in.Flag("break"),
	}
	if op.Fence == 0 && !op.Break {
		in.Refuse("fence", "is missing")
	}
	if !op.Break {
		in.RefuseFences()
	}
	cmd.Txn = protocol.SingleOp(op)
	r, err := s.front.Do(in, cmd, owner)
	if err != nil {
		return s.svc.ExplainNotHolder(&cmd.Caller, cmd.Room, op.Store, op.Key, op.Fence, err)
	}
	return web.Answer(c, http.StatusOK, r.Rev, protocol.RevBody(r.Rev)(nil))
}

// GetLock answers GET …/locks/{store}/{key}. With ?fence= it answers whether that is the fence of a
// current grant.
func (s *Handlers) GetLock(c *gin.Context, in *web.Input) error {
	store, key, fence, owner := in.Store(), in.Key(), in.Fence(), in.Owner()
	x, err := s.front.SessionForRead(in, service.ReadKeyOrOwn(store, key))
	if err != nil {
		return err
	}
	sess, v := x.Session, x.View
	if fence != 0 {
		valid, reason, err := s.svc.Validate(&x.Sight, sess, store, key, fence, owner)
		if err != nil {
			return err
		}
		return web.Answer(c, http.StatusOK, v.Rev(), append(protocol.AppendValid(nil, valid, reason), '}'))
	}
	l := x.SeenLock(store, key, sess.Lock(store, key))
	if l == nil {
		if err := service.ReadKey(store, key)(&x.Sight); err != nil {
			return err
		}
		return wire.Errorf(wire.NotFound,
			"nobody holds this lock or waits for it").With("store", store).With("key", key)
	}
	return in.AnswerLarge(v.Rev(), protocol.LockMemory(l), func(b []byte) []byte {
		left := s.svc.TimeLeft(c.Request.Context(), protocol.LeaseRefs(nil, sess, store, key, l))
		return protocol.AppendLock(b, sess, store, key, l, protocol.TimeLeftOf(left, sess, store, key))
	})
}

// ListLocks answers GET …/locks with a page of the locks, by <store>/<key>.
func (s *Handlers) ListLocks(c *gin.Context, in *web.Input) error {
	p, who := in.Page(true), in.Flag("who")
	x, err := s.front.SessionForRead(in, s.front.OnlyBackends(in, who))
	if err != nil {
		return err
	}
	found := service.FindLocks(x.Session, &x.Sight, p)
	found.Who = who
	return in.AnswerLarge(x.View.Rev(), found.Memory(), func(b []byte) []byte {
		found.Left = s.svc.TimeLeft(c.Request.Context(), found.LeaseRefs())
		return append(found.AppendTo(append(b, `{"locks":`...)).End(), '}')
	})
}
