package stack

import (
	"context"
	"slices"
	"time"

	"conclave/client"
)

// A reader of the show joins with the last message of the chat, and pages back while fans send and delete others.

const chatPage = 2 // messages

// page is a response to a request for the messages before an id, or "end".
type page struct {
	before string
	*client.MessagesPage
}

// chat is what a Mirror had after it had loaded all older messages. A page may be newer than the events, so the Mirror
// may already lack messages that were deleted up to a later revision.
type chat struct {
	rev, later uint64
	ids        []string
}

// keptFor is the life of a kept message. until is 0 if it was never deleted.
type keptFor struct {
	id           string
	since, until uint64
}

func idsOf(messages []client.Event) (ids []string) {
	for _, m := range messages {
		ids = append(ids, m.ID)
	}
	return ids
}

func (d *device) readChat() {
	for h := d.http(); d.rest(upTo(d.rand, time.Second)); {
		ctx, cancel := context.WithTimeout(d.ctx, 10*time.Second)
		err := d.pageBack(func(opts ...client.ListOption) (*client.MessagesPage, error) {
			return h.Messages(ctx, show, "chat", opts...)
		})
		if err == nil {
			err = d.visitChat(ctx)
		}
		if cancel(); whyRefused(err) != "" {
			d.failed(show, "read the chat", err)
		}
	}
}

func (d *device) pageBack(read func(...client.ListOption) (*client.MessagesPage, error)) error {
	for before := "end"; before != ""; {
		p, err := read(client.Before(before), client.Limit(chatPage))
		if err != nil {
			return err
		}
		add(d.rec, &d.rec.show.pages, page{before, p})
		before = p.Next
	}
	return nil
}

// visitChat reads the chat over a socket: page by page, and with a Mirror.
func (d *device) visitChat(ctx context.Context) error {
	c, err := client.Dial(ctx, d.config())
	if err != nil {
		return err
	}
	defer c.Close()
	room, err := c.Join(ctx, show, client.JoinOptions{})
	if err != nil {
		return err
	}
	m, err := room.Mirror(ctx, client.LastMessages(1, "chat"))
	if err != nil {
		return err
	}
	defer m.Close()
	err = d.pageBack(func(opts ...client.ListOption) (*client.MessagesPage, error) {
		return room.Messages(ctx, "chat", opts...)
	})
	for err == nil && m.HasOlder("chat") {
		err = m.LoadOlder(ctx, "chat", chatPage)
	}
	if err != nil {
		return err
	}
	var seen chat
	err = m.Until(ctx, func() bool {
		if !m.HasOlder("chat") { // otherwise it has begun anew
			seen = chat{rev: m.Rev(), ids: idsOf(m.Messages("chat"))}
		}
		return true
	})
	if err != nil || seen.rev == 0 {
		return err
	}
	last, err := room.Messages(ctx, "chat", client.Limit(1))
	if err == nil {
		seen.later = last.Rev
		add(d.rec, &d.rec.show.chats, seen)
	}
	return err
}

// keptAt returns the messages that were sent up to a revision, and not deleted up to a later one.
func (s *showState) keptAt(rev, later uint64) (ids []string) {
	for _, m := range s.messages {
		if m.since <= rev && (m.until == 0 || m.until > later) {
			ids = append(ids, m.id)
		}
	}
	return ids
}

// checkChat: each page has exactly the messages of its revision, and a Mirror has neither a gap nor a deleted message.
func (s *showState) checkChat(r *showRecord) {
	for _, p := range r.pages {
		sentUpTo := p.Rev
		if i := s.indexOf(p.before); i >= 0 {
			sentUpTo = s.messages[i].since - 1 // a revision has one message at most
		}
		older := s.keptAt(sentUpTo, p.Rev)
		if got := idsOf(p.Messages); !slices.Equal(got, older[max(0, len(older)-chatPage):]) ||
			(p.Next != "") != (len(older) > chatPage) {
			s.complain("the page before %s at rev %d has %v and then %q, of %v", p.before, p.Rev, got, p.Next, older)
		}
	}
	for _, c := range r.chats {
		lasting := s.keptAt(c.rev, max(c.rev, c.later))
		want := slices.DeleteFunc(s.keptAt(c.rev, c.rev), func(id string) bool {
			return !slices.Contains(lasting, id) && !slices.Contains(c.ids, id)
		})
		if !slices.Equal(c.ids, want) {
			s.complain("a mirror has the messages %v at rev %d, want %v", c.ids, c.rev, want)
		}
	}
}

func (s *showState) indexOf(id string) int {
	return slices.IndexFunc(s.messages, func(m keptFor) bool { return m.id == id })
}
