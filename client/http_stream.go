package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"conclave/client/wire"
)

// streamSilence is how long a stream may be silent. Servers send at least a bookmark every 20 s, so
// after two missed ones the connection counts as lost.
const streamSilence = 45 * time.Second

var errSilentStream = errors.New("the server does not respond")

// Stream watches a room over HTTP and delivers the same Updates as a Watch. When its connection
// breaks, it goes on at the next server: no event is missing and none comes twice, or the next
// Update is a Snapshot with the Reset that says why.
//
// Nothing runs between two calls of Next. A program that does not call it leaves the events with
// the server. One goroutine at a time may use a Stream.
type Stream struct {
	h       *HTTP
	path    string
	query   string
	filters []Filter // if there are several: the server is asked for everything
	refused error    // what is wrong with the filters
	// probes makes the stream leave a silent server before streamSilence is over. That costs the client a probe every
	// 5 s, also between two calls of Next, so only loops that close their stream set it.
	probes bool

	server uint32          // of the latest request
	body   io.ReadCloser   // of the running request, nil between two
	own    context.Context // of the running request
	cancel context.CancelFunc
	lines  *bufio.Reader
	quiet  *time.Timer // ends the request when the server goes silent

	position string // where to resume: after the last update returned
	received string // the last id received: the position once ready is empty
	rev      uint64
	opened   bool // a node has accepted the watch
	started  bool // a snapshot was delivered, or the caller brought a position
	pages    pages
	reset    string
	ready    []Update

	unreadable unreadableFrames
}

// Watch watches what the filters let through, as Room.Watch does; without any, everything that the
// caller may read. It does not connect to a server yet: the first call of Next does, and returns a
// refusal. The interface takes one filter, so with several the server sends the events of the whole
// room, and the Stream picks those that pass.
func (h *HTTP) Watch(room string, filters ...Filter) *Stream {
	return h.WatchAfter(room, "", filters...)
}

// WatchAfter continues a watch after a position that Stream.Position returned, perhaps in another
// process. It does not begin with a Snapshot, unless the servers no longer know all events since
// then.
func (h *HTTP) WatchAfter(room, position string, filters ...Filter) *Stream {
	s := &Stream{
		h: h, path: roomPath(room, "events"), position: position, received: position, started: position != "",
		refused: checkFilters(filters),
	}
	if len(filters) > 1 {
		s.filters = slices.Clone(filters)
	} else if len(filters) == 1 {
		f, q := filters[0], url.Values{}
		setString(q, "store", f.Store)
		for name, values := range map[string][]string{"key": f.Keys, "type": f.Types, "topic": f.Topics} {
			if len(values) > 0 {
				q[name] = values
			}
		}
		s.query = q.Encode()
	}
	if asksForKept(filters) {
		s.query = strings.TrimPrefix(s.query+"&kept=true", "&")
	}
	if last := keptLast(filters); last > 0 {
		s.query += fmt.Sprint("&kept_last=", last)
	}
	return s
}

// Position returns where WatchAfter goes on: after the last Update that Next returned.
func (s *Stream) Position() string { return s.position }

// Rev returns the revision up to which everything was delivered.
func (s *Stream) Rev() uint64 { return s.rev }

// Next waits for the next Update. It returns the refusal of a server, or an error when ctx ends.
// While no server can be reached, it tries again. Once a server has accepted the watch, it also does
// so after a proxy's refusal or an error of the TokenSource. A snapshot replaces events that stay
// unreadable; if that is unreadable too, the error is ErrInternal.
func (s *Stream) Next(ctx context.Context) (Update, error) {
	if err := s.await(ctx, s.read, func() bool { return len(s.ready) > 0 }); err != nil {
		return Update{}, err
	}
	u := s.ready[0]
	s.ready = s.ready[1:]
	if len(s.ready) == 0 {
		s.position = s.received
	}
	return u, nil
}

// await calls read until ready is true, and moves to the next server after each failure.
func (s *Stream) await(ctx context.Context, read func(context.Context) error, ready func() bool) error {
	if s.refused != nil {
		return s.refused
	}
	for n := 0; !ready(); {
		err := read(ctx)
		if err == nil {
			n = 0
			continue
		}
		s.hangUp()
		if ctx.Err() != nil {
			return fmt.Errorf("watch %s: %w", s.path, ctx.Err())
		}
		if final := s.unreadable.note(err, s.rev); final != nil {
			return fmt.Errorf("watch %s: %w", s.path, final)
		}
		if s.opened && isFinalRefusal(err) {
			s.h.log.Error("watch ended", "path", s.path, "position", s.position, "err", err)
			return err
		}
		if e, ok := errors.AsType[*wire.Error](err); !s.opened && (!ok || e.Retry == wire.RetryNever) {
			return err
		}
		s.h.log.Info("watch interrupted", "path", s.path, "position", s.position, "failures", n+1, "err", err)
		s.h.leave(s.server)
		if sleep(ctx, backoff(n)) != nil {
			return fmt.Errorf("watch %s: %w: %w", s.path, ctx.Err(), err)
		}
		n++
	}
	return nil
}

// All returns an iterator over the updates. It ends with an error when ctx ends or a server refuses
// the watch.
func (s *Stream) All(ctx context.Context) iter.Seq2[Update, error] {
	return all(ctx, s.Next)
}

// all makes an iterator of a Next.
func all(ctx context.Context, next func(context.Context) (Update, error)) iter.Seq2[Update, error] {
	return func(yield func(Update, error) bool) {
		for {
			u, err := next(ctx)
			if !yield(u, err) || err != nil {
				return
			}
		}
	}
}

// Close ends the stream. It always returns nil.
func (s *Stream) Close() error {
	s.hangUp()
	return nil
}

// hangUp ends the running request. It drops the pages of an incomplete snapshot: the position is
// still after the last complete update.
func (s *Stream) hangUp() {
	if s.body == nil {
		return
	}
	s.quiet.Stop()
	s.cancel()
	s.body.Close()
	s.body, s.reset = nil, ""
	s.pages.take()
}

// readFrame decodes a Server-Sent Event into frame, and returns its id. It connects first if there is no connection.
func (s *Stream) readFrame(ctx context.Context, frame any) (id string, _ error) {
	if s.body == nil {
		err := s.h.cfg.withToken(ctx, func(token string) error { return s.connect(ctx, token) })
		if err != nil {
			return "", err
		}
	}
	stop := context.AfterFunc(ctx, s.cancel)
	defer stop()
	id, data, err := s.message()
	if errors.Is(err, bufio.ErrTooLong) {
		return "", fmt.Errorf("%w: %w", errUnreadable, wire.Errorf(wire.Unavailable, "it exceeds %d bytes", maxFrame))
	}
	if err != nil {
		return "", wire.Errorf(wire.Unavailable, "stream broke: %v", cmp.Or(context.Cause(s.own), err))
	}
	if err := decodeStreamed(data, frame); err != nil {
		return "", fmt.Errorf("%w: %w", errUnreadable, wire.Errorf(wire.Unavailable, "stream is garbled: %v", err))
	}
	s.opened = true
	return id, nil
}

// read turns the next frame into updates.
func (s *Stream) read(ctx context.Context) error {
	var f wire.Frame
	id, err := s.readFrame(ctx, &f)
	if err != nil {
		return err
	}
	if f.Rev != nil && f.Reset == "" && !more(&f) {
		s.unreadable.reached(*f.Rev)
	}
	if id != "" {
		s.received = id
	}
	if s.receive(&f); len(s.ready) == 0 {
		s.position = s.received
	}
	return nil
}

// connect starts a request after the position.
func (s *Stream) connect(ctx context.Context, token string) error {
	c := &call{method: http.MethodGet, path: s.path, header: http.Header{}}
	if s.query != "" {
		c.path += "?" + s.query
	}
	if s.position != "" && !s.unreadable.needsSnapshot {
		c.header.Set("Last-Event-ID", s.position)
	}
	s.server = s.h.current.Load()
	base := s.h.base(s.server)
	own, end := context.WithCancelCause(context.WithoutCancel(ctx))
	cancel := func() { end(nil) }
	stop := context.AfterFunc(ctx, cancel)
	defer stop()
	if s.h.ctx.Err() == nil { // Close ends the connection. A Stream that is still in use connects again
		unregister := context.AfterFunc(s.h.ctx, cancel)
		context.AfterFunc(own, func() { unregister() })
	}
	quiet := time.AfterFunc(attemptLimit, func() { end(errSilentStream) })
	stopProbes := s.h.leaveIfSilent(own, s.server, func() { end(errSilentServer) })
	resp, err := s.h.send(own, c, base, token)
	if s.probes {
		context.AfterFunc(own, stopProbes)
	} else {
		stopProbes()
	}
	if err != nil {
		err = cmp.Or(context.Cause(own), err) // HTTP/2 does not report the cause
		quiet.Stop()
		cancel()
		return notAnswered(ctx, c, base, err, false)
	}
	if err := streamRefusal(resp); err != nil {
		quiet.Stop()
		resp.Body.Close()
		cancel()
		return err
	}
	quiet.Reset(streamSilence)
	s.body, s.own, s.cancel, s.quiet = resp.Body, own, cancel, quiet
	s.lines = bufio.NewReaderSize(resp.Body, 32<<10)
	return nil
}

// streamRefusal returns nil if a response is a stream of events.
func streamRefusal(resp *http.Response) error {
	if resp.StatusCode != http.StatusOK {
		return readError(answerError(resp))
	}
	if kind := resp.Header.Get("Content-Type"); !strings.HasPrefix(kind, "text/event-stream") {
		return foreignError{wire.Errorf(wire.BadRequest,
			"the response has the content type %.80q, not text/event-stream; check the server's address", kind)}
	}
	return nil
}

// message reads the lines of one event, up to the empty line that ends it.
func (s *Stream) message() (id string, data []byte, err error) {
	for {
		line, err := s.readLine(maxFrame - len(data))
		if err != nil {
			return "", nil, err
		}
		if len(line) == 0 {
			if data != nil {
				return id, data, nil
			}
			id = ""
			continue
		}
		name, value, _ := bytes.Cut(line, []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch string(name) {
		case "id":
			id = strings.Clone(string(value))
		case "data":
			if data != nil {
				data = append(data, '\n')
			}
			data = append(data, value...)
		}
	}
}

// readLine returns the next line without its end, or bufio.ErrTooLong. On a slow link, a long line may take longer than
// streamSilence, so each part of it counts as a sign of life.
func (s *Stream) readLine(most int) (line []byte, _ error) {
	for {
		part, err := s.lines.ReadSlice('\n')
		s.quiet.Reset(streamSilence)
		line = append(line, part...)
		switch {
		case len(line) > most:
			return nil, bufio.ErrTooLong
		case err == nil:
			return bytes.TrimRight(line, "\r\n"), nil
		case !errors.Is(err, bufio.ErrBufferFull):
			return nil, err
		}
	}
}

// receive turns a frame into updates.
func (s *Stream) receive(f *wire.Frame) {
	switch {
	case f.Reset != "":
		s.reset = f.Reset
		s.pages.take()
	case f.Snapshot != nil:
		s.pages.add(f.Snapshot)
		if more(f) {
			return
		}
		u := Update{Snapshot: s.pages.take(), Reset: s.reset}
		if s.filters != nil {
			u.Snapshot = only(s.filters, u.Snapshot)
		}
		if s.started && u.Reset == "" {
			u.Reset = "compacted" // the server could not resume, and says so by a snapshot
		}
		s.started, s.reset = true, ""
		if f.Rev != nil {
			u.Rev, s.rev = *f.Rev, *f.Rev
		}
		s.ready = append(s.ready, u)
	case len(f.Ephemeral) > 0:
		if messages := passingMessages(s.filters, f.Ephemeral); len(messages) > 0 {
			s.ready = append(s.ready, Update{Rev: s.rev, Ephemeral: messages})
		}
	default:
		s.ready = append(s.ready, byRevision(passing(s.filters, f.Events))...)
		if f.Rev != nil {
			s.rev = *f.Rev
		}
	}
}
