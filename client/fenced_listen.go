package client

import (
	"cmp"
	"context"
	"iter"
	"regexp"
	"strings"

	"conclave/client/wire"
)

var messageID = regexp.MustCompile(`^m[0-9a-z]+$`)

// Listen yields the messages of a topic in the room of a RoomHandler, once each and in order, over a connection of its
// own. It begins with those that the topic keeps (see Keep) after the id after, or with all of them for "". Without
// kept messages, whatever was sent before the call is missed. Ephemeral messages are left out.
//
// It ends with an error when ctx ends or the handler must stop, and without one if the handler has ended its room. It
// needs the handle that ServeRooms has passed. Elsewhere, use HTTP.Watch.
func (f *Fenced) Listen(ctx context.Context, topic, after string) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		var err error
		switch {
		case f.tenure == nil || f.room != f.tenure.room:
			err = wire.Errorf(wire.BadRequest, "Listen is for the room of a handler of ServeRooms; use HTTP.Watch")
		case topic == "" || strings.Contains(topic, "*"):
			err = wire.Errorf(wire.BadRequest, `Listen: %q must be a topic, without a "*"`, topic)
		case after != "" && !messageID.MatchString(after):
			err = wire.Errorf(wire.BadRequest, "Listen: %q is not the id of a message", after)
		default:
			err = f.tenure.listen(ctx, topic, after, func(e Event) bool { return yield(e, nil) })
		}
		if err != nil {
			yield(Event{}, err)
		}
	}
}

// listen follows O7 of writing-a-client.md.
func (t *tenure) listen(ctx context.Context, topic, after string, yield func(Event) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.ctx, cancel)()
	stream := t.h.Watch(t.room, KeptMessages(topic))
	stream.probes = true
	defer stream.Close()
	outages := newOutageLog(ctx, func(err error) { t.log.Warn("cannot listen, and keeps trying", "err", err) })
	defer outages.stop()
	read := outages.around(stream.read)
	for {
		if err := stream.await(ctx, read, func() bool { return len(stream.ready) > 0 }); err != nil {
			return cmp.Or(context.Cause(t.ctx), err)
		}
		u, err := stream.Next(ctx)
		if err != nil {
			return err
		}
		events := u.Events
		if u.Snapshot != nil {
			if u.Snapshot.Session != t.session {
				t.roomEnded()
				return context.Cause(t.ctx)
			}
			events = u.Snapshot.Messages
		}
		for _, e := range events {
			if e.Type == EventSession && e.State == "ended" {
				t.roomEnded()
				return context.Cause(t.ctx)
			}
			if err := cmp.Or(context.Cause(t.ctx), ctx.Err()); err != nil {
				return err
			}
			if e.Type != EventMessage || e.ID != "" && !isLaterMessage(e.ID, after) {
				continue
			}
			after = cmp.Or(e.ID, after)
			if !yield(e) {
				return nil
			}
		}
	}
}

// isLaterMessage compares two ids, which are numbers in base 36.
func isLaterMessage(id, than string) bool {
	return cmp.Or(cmp.Compare(len(id), len(than)), cmp.Compare(id, than)) > 0
}
