package client

import (
	"bytes"
	"encoding/json"

	"conclave/internal/jsontext"
)

// decodePage decodes the response to a List over HTTP in one pass, which also validates it. It returns false, and
// leaves out unchanged, unless the fields are as a node writes them. encoding/json takes 1.2 ms more for 1,000 entries,
// where the benchmark's list of 900 takes 1.8 ms of CPU time in all.
func decodePage(body []byte, out *Entries) bool {
	var page Entries
	if s := (scan{in: body}); !s.page(&page) || s.at != len(body) {
		return false
	}
	*out = page
	return true
}

func (s *scan) page(p *Entries) bool {
	if !s.textField(`{"store":`, &p.Store) || !s.numberField(`,"rev":`, &p.Rev) || !s.nextText(`,"entries":[`) {
		return false
	}
	const longestPage = 1000
	p.Entries = make([]Entry, 0, min(bytes.Count(s.in, []byte("{"))/2, longestPage)) // an entry has two objects or more
	var e Entry
	for !s.next(']') {
		if len(p.Entries) > 0 && !s.next(',') || !s.entry(&e) {
			return false
		}
		p.Entries = append(p.Entries, e)
	}
	s.textField(`,"next":`, &p.Next)
	return s.next('}')
}

// entry overwrites all fields of e.
func (s *scan) entry(e *Entry) bool {
	if !s.textField(`{"key":`, &e.Key) || !s.nextText(`,"value":`) {
		return false
	}
	e.Value = bytes.Clone(jsontext.First(s.in[s.at:]))
	s.at += len(e.Value)
	if e.Value == nil || !s.numberField(`,"version":`, &e.Version) || !s.numberField(`,"rev":`, &e.Rev) ||
		!s.numberField(`,"created_rev":`, &e.CreatedRev) || !s.textField(`,"by":{"kind":`, &e.By.Kind) {
		return false
	}
	s.textField(`,"peer":`, &e.By.Peer)
	s.textField(`,"ref":`, &e.By.Ref)
	s.textField(`,"user":`, &e.By.User)
	s.textField(`,"role":`, &e.By.Role)
	if !s.textField(`},"at":`, &e.At) {
		return false
	}
	s.textField(`,"expires_at":`, &e.ExpiresAt)
	s.textField(`,"bound_to":`, &e.BoundTo)
	return s.next('}')
}

func (s *scan) numberField(before string, to *uint64) (ok bool) {
	if s.nextText(before) {
		*to, ok = s.number()
	}
	return ok
}

// textField reads a fixed text and a string. If they do not come next, it reads nothing, and clears the string.
func (s *scan) textField(before string, to *string) bool {
	begin := s.at
	if s.nextText(before) {
		if from, end, ok := s.plain(); ok {
			if *to != string(s.in[from:end]) { // the entries of a page share equal strings
				*to = string(s.in[from:end])
			}
			return true
		}
		var text string
		quoted := jsontext.First(s.in[begin+len(before):])
		if json.Unmarshal(quoted, &text) == nil {
			*to, s.at = text, begin+len(before)+len(quoted)
			return true
		}
	}
	*to, s.at = "", begin
	return false
}
