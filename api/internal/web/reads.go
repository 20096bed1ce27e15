package web

import (
	"cmp"
	"slices"
	"strings"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

// OnlyBackends refuses the users of apps, if restricted is true.
func (s *Front) OnlyBackends(in *Input, restricted bool) func(*service.Sight) error {
	return func(*service.Sight) error {
		if restricted && !s.SenderOf(in.Request()).IsBackend() {
			return wire.Errorf(wire.Forbidden, "only servers and operators may see this").With("action", "inspect")
		}
		return nil
	}
}

func (in *Input) Page(prefix bool) protocol.Page {
	return protocol.TakePage(in.Text, in.Number, in.Refuse, prefix)
}

// Choice takes a query parameter that is one of some words, "" if it is absent.
func (in *Input) Choice(name string, words ...string) string {
	word, ok := in.Text(name)
	if ok && !slices.Contains(words, word) {
		in.Refuse(name, "must be one of %s", strings.Join(words, ", "))
	}
	return word
}

// Consistency takes ?consistency= and ?min_rev=.
func (in *Input) Consistency() (q protocol.Consistency) {
	switch s, ok := in.Text("consistency"); {
	case !ok || s == "linearizable":
	case s == "stale":
		q.Stale = true
	default:
		in.Refuse("consistency", "must be linearizable or stale")
	}
	q.MinRev, _ = in.counter("min_rev")
	return q
}

// seen is a session in a view, as the caller of a request sees it.
type seen struct {
	*fsm.Session
	service.Sight
	View *fsm.View // of this room alone, because the response may block
	by   fsm.Caller
}

// SessionForRead takes the parameters that all reads of a room share, checks the request, and returns the session. may
// refuses callers that may not read what the request is about.
func (s *Front) SessionForRead(in *Input, may func(*service.Sight) error) (*seen, error) {
	room, want, q := in.Room(), in.Session(), in.Consistency()
	if err := in.Done(); err != nil {
		return nil, err
	}
	ctx := in.Request().Context()
	by, err := s.Caller(in.Request(), room, "")
	if err != nil {
		return nil, err
	}
	v, err := s.svc.View(ctx, q)
	if err != nil {
		return nil, err
	}
	x, err := s.svc.SightOf(v, room, &by)
	if err == nil {
		err = cmp.Or(may(&x), service.HasRights(&x))
	}
	if err != nil {
		return nil, err
	}
	sess, err := protocol.LiveSession(v, room, want)
	if err == nil { // also with not_found, so that a transaction can stay in the session that it has read
		in.c.Header(protocol.HeaderSession, sess.ID)
	}
	return &seen{sess, x, v.OfRoom(room), by}, err
}
