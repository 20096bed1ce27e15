package socket

import (
	"slices"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

// read is a request that reads after the writes that were sent before it have their results. It holds up
// no request that was sent after it.
type read struct {
	r      *request
	stale  bool
	minRev uint64 // the view must have at least this revision

	// Exactly one is set. run answers from a view. quick and slow need no view; slow may block and runs on a
	// goroutine of its own.
	run   func(*fsm.View)
	quick func()
	slow  func()
}

// read checks the form of a request and queues its read.
func (k *Socket) read(r *request, rd read) {
	if bad := r.O.Done(); bad != nil {
		k.refuse(r, bad)
		return
	}
	rd.r = r
	if k.order.AddRead(rd) {
		k.start(k.runReads)
	}
}

// runReads runs reads in the order in which they were sent. All that are ready when a round begins share
// one linearizable view.
func (k *Socket) runReads() {
	for batch := k.order.NextReads(); batch != nil && !k.isClosed(); batch = k.order.NextReads() {
		// One read index serves all of them, since it is taken after all were received and after the writes
		// before them had results.
		var v *fsm.View
		var err error
		if slices.ContainsFunc(batch, func(rd read) bool { return rd.run != nil && !rd.stale }) {
			v, err = k.handler.node.Read(k.hub.Ctx)
		}
		for _, rd := range batch {
			k.runRead(rd, v, err)
		}
	}
}

// runRead runs one read with the linearizable view of its round.
func (k *Socket) runRead(rd read, v *fsm.View, err error) {
	switch {
	case rd.quick != nil:
		rd.quick()
		return
	case rd.slow != nil:
		k.start(rd.slow)
		return
	case rd.stale:
		v, err = k.handler.node.Stale()
	}
	// Wait on another goroutine, so that the reads behind this one go on.
	if err == nil && v.Rev() < rd.minRev {
		k.start(func() {
			v, err := k.handler.node.WaitRev(k.hub.Ctx, rd.minRev)
			k.answerRead(rd, v, err)
		})
		return
	}
	k.answerRead(rd, v, err)
}

func (k *Socket) answerRead(rd read, v *fsm.View, err error) {
	if err != nil {
		k.refuse(rd.r, k.clientError(rd.r, err))
		return
	}
	rd.run(v)
}

// readSession queues a read of the socket's session. It takes the fields consistency and min_rev. may refuses callers
// that may not read what the request is about. run writes the response, on the writer's goroutine.
//
// The read's own view only shows that this node is up to date, and run gets the writer's, which is no older. Otherwise
// each response that waits for a slow client would keep another state of all rooms in memory.
func (k *Socket) readSession(
	r *request, may func(*service.Sight) error, run func(*fsm.View, *fsm.Session, *service.Sight) error,
) {
	if bad := k.remote.MayRead(); bad != nil {
		k.refuse(r, bad)
		return
	}
	var rd read
	if s, ok := r.O.Str("consistency"); ok {
		if rd.stale = s == "stale"; !rd.stale && s != "linearizable" {
			r.O.Refuse("consistency", "must be linearizable or stale")
		}
	}
	if n := r.O.Counter("min_rev", 0); n != nil {
		rd.minRev = *n
	}
	respond := func() error {
		v := k.writer.view()
		x, err := k.handler.svc.SightOf(v, k.room, &k.caller)
		var session *fsm.Session
		if err == nil {
			session, err = protocol.LiveSession(v, k.room, k.session)
		}
		if err == nil {
			err = may(&x)
		}
		if err != nil {
			return k.writer.sendError(r, k.clientError(r, err))
		}
		return run(v, session, &x)
	}
	rd.run = func(*fsm.View) { k.pushAnswer(r, respond) }
	k.read(r, rd)
}

func (k *Socket) get(r *request) {
	op := r.O.Operation(r.do, k.caller)
	k.readSession(r, service.Anything, func(v *fsm.View, session *fsm.Session, x *service.Sight) error {
		e := x.SeenEntry(op.Store, session.Entry(op.Store, op.Key))
		if e == nil && !x.Reads(op.Store, op.Key) {
			err := service.ReadKey(op.Store, op.Key)(x)
			return k.writer.sendError(r, k.clientError(r, err))
		}
		if e != nil {
			r.answerBytes = len(e.Value)
		}
		return k.writer.sendOK(r, func(b []byte) []byte {
			b = append(b, `{"entry":`...)
			if e == nil {
				b = append(b, "null"...)
			} else {
				b = protocol.AppendEntry(b, e)
			}
			return append(protocol.AppendNumber(b, "rev", v.Rev()), '}')
		})
	})
}

func (k *Socket) list(r *request) {
	store, p := r.O.Store(), r.O.Page(true)
	k.readSession(r, service.Anything, func(v *fsm.View, session *fsm.Session, x *service.Sight) error {
		r.answerBytes = protocol.PageSize(session)
		return k.writer.sendOK(r, func(b []byte) []byte {
			b = service.AppendEntries(append(b, `{"entries":`...), session, x, store, p)
			return append(protocol.AppendNumber(b, "rev", v.Rev()), '}')
		})
	})
}

func (k *Socket) peers(r *request) {
	p := r.O.Page(false)
	k.readSession(r, service.Anything, func(v *fsm.View, session *fsm.Session, x *service.Sight) error {
		r.answerBytes = protocol.PageSize(session)
		return k.writer.sendOK(r, func(b []byte) []byte {
			return service.PagePeers(append(b, `{"peers":`...), session, x, p, false).EndAt(v.Rev())
		})
	})
}

// locks answers with a page of the locks of one store or of all, or with the lock that is named. The time
// left of leases comes from the leader. The writer asks for it, once memory is reserved for the answer.
func (k *Socket) locks(r *request) {
	if r.O.Has("key") {
		k.oneLock(r)
		return
	}
	p := r.O.Page(true)
	if r.O.Has("store") {
		if r.O.Has("prefix") {
			r.O.Refuse("prefix", "cannot be combined with store: it begins with the store, as in default/poll")
		}
		p.Prefix = r.O.Store() + "/"
	}
	k.readSession(r, service.Anything, func(v *fsm.View, session *fsm.Session, x *service.Sight) error {
		r.answerBytes = service.FindLocks(session, x, p).Memory()
		return k.writer.sendOK(r, func(b []byte) []byte {
			found := service.FindLocks(session, x, p)
			found.Left = k.handler.svc.TimeLeft(k.writer.ctx, found.LeaseRefs())
			return found.AppendTo(append(b, `{"locks":`...)).EndAt(v.Rev())
		})
	})
}

// oneLock answers with the named lock, or with an empty list if nobody holds or waits for it.
func (k *Socket) oneLock(r *request) {
	store, key := r.O.Store(), r.O.Key()
	k.readSession(r, service.Anything, func(v *fsm.View, session *fsm.Session, x *service.Sight) error {
		if err := x.ReadOwn(session, store, key); err != nil {
			return k.writer.sendError(r, k.clientError(r, err))
		}
		l := x.SeenLock(store, key, session.Lock(store, key))
		if l == nil {
			return k.writer.sendOK(r, func(b []byte) []byte {
				return append(protocol.AppendNumber(append(b, `{"locks":[]`...), "rev", v.Rev()), '}')
			})
		}
		r.answerBytes = protocol.LockMemory(l)
		return k.writer.sendOK(r, func(b []byte) []byte {
			left := k.handler.svc.TimeLeft(k.writer.ctx, protocol.LeaseRefs(nil, session, store, key, l))
			b = protocol.AppendLock(append(b, `{"locks":[`...), session, store, key, l,
				protocol.TimeLeftOf(left, session, store, key))
			return append(protocol.AppendNumber(append(b, ']'), "rev", v.Rev()), '}')
		})
	})
}

func (k *Socket) validate(r *request) {
	store, key, fence := r.O.Store(), r.O.Key(), r.O.Fence()
	if !r.O.Has("fence") {
		r.O.Refuse("fence", "is missing")
	}
	may := service.ReadKeyOrOwn(store, key)
	k.readSession(r, may, func(v *fsm.View, session *fsm.Session, x *service.Sight) error {
		valid, reason, err := k.handler.svc.Validate(x, session, store, key, fence, "")
		if err != nil {
			return k.writer.sendError(r, k.clientError(r, err))
		}
		return k.writer.sendOK(r, func(b []byte) []byte {
			return append(protocol.AppendNumber(protocol.AppendValid(b, valid, reason), "rev", v.Rev()), '}')
		})
	})
}

// watch adds filters to the stream. The writer answers it, since the snapshot and the events around it
// must be in order.
func (k *Socket) watch(r *request) {
	if bad := k.remote.MayRead(); bad != nil {
		k.refuse(r, bad)
		return
	}
	fs := r.O.Filters(r.ID)
	if len(fs) == 0 {
		r.O.Refuse("watch", "must have at least one filter; {} watches everything")
	}
	k.read(r, read{run: func(v *fsm.View) {
		x, err := k.handler.svc.SightOf(v, k.room, &k.caller)
		if err == nil {
			err = service.MayWatch(fs, &x)
		}
		if err != nil {
			k.refuse(r, k.clientError(r, err))
			return
		}
		k.pushAnswer(r, func() error { return k.addFilters(r, fs) })
	}})
}

// addFilters answers a watch. It runs on the writer's goroutine.
func (k *Socket) addFilters(r *request, fs protocol.Filters) error {
	if bad := slices.Concat(k.writer.stream.Filters, fs).Fits(); bad != nil {
		return k.writer.sendError(r, bad)
	}
	return k.writer.stream.Add(fs, r.ID, func(v *fsm.View, _ *fsm.Session) error {
		return k.writer.sendOK(r, protocol.RevBody(v.Rev()))
	})
}

// unwatch removes the filters of an earlier watch or of hello, or ends a tally.
func (k *Socket) unwatch(r *request) {
	id := r.O.Counter("watch", 1)
	if id == nil {
		r.O.Refuse("watch", "is missing")
	}
	index, one := r.O.Number("filter", 0, protocol.MaxFilters-1)
	k.read(r, read{quick: func() {
		k.pushAnswer(r, func() error { return k.removeFilters(r, *id, int(index), one) })
	}})
}

// removeFilters answers an unwatch. If one is set, it removes only the filter at index. It runs on the writer's
// goroutine.
func (k *Socket) removeFilters(r *request, watch uint64, index int, one bool) error {
	var left protocol.Filters
	switch {
	case one:
		left = k.writer.stream.Filters.WithoutOne(watch, index)
	case k.writer.stream.RemoveTally(watch):
		return k.writer.sendOK(r, emptyBody)
	default:
		left = k.writer.stream.Filters.Without(watch)
	}
	if len(left) == len(k.writer.stream.Filters) {
		none := wire.Errorf(wire.NotFound, "watch: request %d has no filters to remove", watch)
		return k.writer.sendError(r, none.With("watch", watch))
	}
	k.writer.stream.Watch(left)
	return k.writer.sendOK(r, emptyBody)
}
