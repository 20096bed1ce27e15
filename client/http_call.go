package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"conclave/client/wire"
)

// repeatLimit is how long a write is repeated after it was first sent. The servers remember its response for ten
// minutes, and would apply a later copy again. The limit also holds after "not applied", which may be the response to a
// proxy's own repeat.
const repeatLimit = 5 * time.Minute

// call is a request that may be sent several times.
type call struct {
	method, path string
	query        url.Values
	header       http.Header
	body         []byte
	repeat       bool          // an unknown outcome may be repeated
	ownKey       bool          // do chooses the Idempotency-Key
	acquires     bool          // it acquires a lock
	releases     bool          // it serves to release a lock, so it goes ahead of queued calls
	large        bool          // its response is a whole list, of any size
	onlyReads    bool          // a transaction writes nothing, so it queues with the reads
	writes       []string      // the escaped names of the rooms that it may change, other than by their locks
	settledBy    []wire.Code   // the refusals that also hold for the earlier attempts
	wait         time.Duration // how much longer than usual the server may take
	ofWait       bool          // it belongs to a wait for a lock, which has set giveUp
	patience     time.Duration // it is retried for this long, if that is longer than Config.Patience
	kind         batchKind     // ticketFor sets it
	err          error         // the body cannot be encoded

	renewal *singleRenewal // nil unless it renews the lock of a handle

	firstSent time.Time // when the first attempt began that had a connection; zero if there is none
	unsure    bool      // an attempt may have been applied
	slow      bool      // an attempt has reached responseLimit, so the cluster may just need longer
	refusal   error     // the last response that was not a success
	token     string    // of the last attempt
	keys      *sequence // borrowed for the first attempt, so that calls in a queue need none
	session   string    // that the last response has named
	status    int       // of the last response
	rev       uint64    // of the last response; 0 if it was a refusal

	leftBatch <-chan struct{} // closed at the end of the batch in which the call has given up; nil if there is none

	giveUp     time.Time // no attempt begins after it
	failures   int       // attempts in a row that have failed
	unverified int       // servers in a row whose certificates this client does not accept
}

// newCall makes a call; body is encoded as JSON unless it is nil. If that fails, do returns the error.
func newCall(method, path string, body any) *call {
	c := &call{method: method, path: path, query: url.Values{}, header: http.Header{}, repeat: method == http.MethodGet}
	if body != nil {
		c.setBody(body)
	}
	return c
}

func (c *call) setBody(body any) {
	c.body, c.err = marshalRequest(body)
	if c.err != nil {
		c.err = fmt.Errorf("encode request: %w", c.err)
	}
	c.header.Set("Content-Type", "application/json")
}

// write makes c a write that may be repeated: it has an Idempotency-Key, the caller's or one of its
// own.
func (c *call) write(key string) *call {
	c.ownKey, c.repeat, c.settledBy = key == "", true, rememberedInSequence
	if !c.ownKey {
		c.header.Set("Idempotency-Key", key)
		c.settledBy = remembered
	}
	return c
}

// inRoom splits the path into the escaped name of its room, and the rest. Both are empty if it names no room.
func (c *call) inRoom() (room, route string) {
	if path, ok := strings.CutPrefix(c.path, "/v1/rooms/"); ok {
		room, route, _ = strings.Cut(path, "/")
	}
	return room, route
}

func (c *call) name() string { return c.method + " " + c.path }

// target returns the path with the query.
func (c *call) target() string {
	if len(c.query) == 0 {
		return c.path
	}
	return c.path + "?" + c.query.Encode()
}

// doubt records that an attempt may have been applied.
func (c *call) doubt(sent time.Time) {
	c.firstSent = cmp.Or(c.firstSent, sent)
	c.unsure = c.method != http.MethodGet
}

// mayBeForgotten reports whether the servers could take a repeat for a new write. A repeated wait for a lock does no harm.
func (c *call) mayBeForgotten(sent time.Time) bool {
	return c.method != http.MethodGet && !c.ofWait && !sent.IsZero() && requestAge(sent) >= repeatLimit
}

// do sends a call until a server gives a final answer, and decodes that into out, unless out is
// nil. It follows the rules H1 to H5 of writing-a-client.md.
func (h *HTTP) do(ctx context.Context, c *call, out any) error {
	if c.err != nil {
		return c.err
	}
	switch {
	case h.patience < 0:
		c.giveUp = time.Now().Add(attemptLimit) // the only attempt may still have to queue
	case !c.ofWait:
		c.giveUp = time.Now().Add(max(h.patience, c.patience))
	}
	ticket := h.ticketFor(c)
	defer ticket.end()
	err := h.attemptUntilFinal(ctx, c, ticket, out)
	switch {
	case c.keys == nil:
	case len(c.writes) > 0 && MayHaveApplied(err):
		h.seals.add(ctx, c, c.keys)
	default:
		h.sequences.giveBack(c.keys, err)
	}
	c.keys = nil
	return err
}

// attemptUntilFinal makes the attempts of a call, each in a slot.
func (h *HTTP) attemptUntilFinal(ctx context.Context, c *call, ticket *ticket, out any) error {
	for {
		if err := ticket.takeSlot(ctx, c.giveUp); err != nil {
			return c.leftQueue(err)
		}
		server := h.current.Load()
		err := h.attemptInSlot(ctx, c, ticket, server, out)
		switch {
		case err == nil:
			return nil
		case errors.Is(err, errBehindSeals):
			err = h.seals.await(ctx, h.seals.pendingIn(c.writes), c)
		default:
			err = h.backOff(ctx, c, server, err, c.mayRetry)
		}
		if err != nil {
			return err
		}
	}
}

// attemptInSlot frees the slot even if the token source or a decoder panics, because a web server survives that.
func (h *HTTP) attemptInSlot(ctx context.Context, c *call, ticket *ticket, server uint32, out any) error {
	defer ticket.freeSlot()
	return h.cfg.withToken(ctx, func(token string) error {
		if c.firstSent.IsZero() && h.seals.pendingIn(c.writes) != nil {
			return errBehindSeals
		}
		if c.ownKey && c.keys == nil {
			c.keys = h.sequences.take()
			c.header.Set("Idempotency-Key", c.keys.nextKey())
		}
		c.token = token
		if c.renewal != nil {
			return h.attemptRenewal(ctx, c, server, token)
		}
		return h.attemptUnlessSilent(ctx, c, server, token, out)
	})
}

// leftQueue returns the error of a call that has got no slot.
func (c *call) leftQueue(err error) error {
	switch {
	case errors.Is(err, context.DeadlineExceeded):
		return &InterruptedError{Do: c.name(), MayHaveApplied: c.unsure, Err: err, Last: tooManyCalls()}
	case errors.Is(err, context.Canceled):
		return &InterruptedError{Do: c.name(), MayHaveApplied: c.unsure, Err: err}
	}
	return c.verdict(err)
}

// backOff follows a failed attempt. It returns nil when the next one is due, or else the error of the whole call.
func (h *HTTP) backOff(ctx context.Context, c *call, server uint32, err error, mayRetry func(error) bool) error {
	if ended(ctx, err) {
		if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the server may be silent, so the next call avoids it
			h.leave(server)
		}
		interrupted := &InterruptedError{Do: c.name(), MayHaveApplied: c.unsure, Err: ctx.Err()}
		if trouble := h.lookupTrouble(h.base(server), time.Now()); trouble != nil && c.firstSent.IsZero() {
			interrupted.Last = trouble
		}
		return interrupted
	}
	if c.method == http.MethodGet {
		err = readError(err)
	}
	if errors.As(err, new(*certificateError)) {
		c.unverified++
	} else {
		c.unverified = 0
	}
	pause := pauseFor(err, c.failures)
	c.failures++
	if !mayRetry(err) || h.patience < 0 || time.Now().Add(pause).After(c.giveUp) || c.unverified >= len(h.bases) {
		return c.verdict(c.mostTelling(err))
	}
	if !errors.Is(err, ErrRateLimited) && !errors.As(err, new(noFilesError)) {
		h.leave(server)
	}
	h.throttled.note(h.log, err)
	h.log.Debug("trying again", "call", c.name(), "server", h.base(server).url, "err", err)
	if sleep(ctx, pause) != nil {
		return &InterruptedError{Do: c.name(), MayHaveApplied: c.unsure, Err: ctx.Err(), Last: err}
	}
	if c.mayBeForgotten(c.firstSent) {
		return c.verdict(c.mostTelling(err))
	}
	return nil
}

// mayRetry reports whether another attempt is harmless, and may have another result.
func (c *call) mayRetry(err error) bool {
	e, ok := errors.AsType[*wire.Error](err)
	return ok && (e.Retry == wire.RetrySafe || e.Code == wire.UnknownOutcome && e.Retry == wire.RetryUnknown && c.repeat)
}

// mostTelling returns the error of a call that has given up. A server that has said why it is unavailable explains more
// than a later one that could not be reached.
func (c *call) mostTelling(last error) error {
	if errors.Is(last, ErrUnavailable) && errors.Is(c.refusal, ErrUnavailable) {
		return c.refusal
	}
	return last
}
