package watch

import (
	"conclave/access"
	"conclave/api/internal/protocol"
)

// Hints returns the field "rights" for the response to hello, or nil if the watcher has not asked for it or no policy
// applies to it. From then on, the stream sends a frame whenever the watcher's role, token or policy changes.
func (s *Stream) Hints() []byte {
	w := s.Rights
	if !s.options.Rights || w == nil || w.gone || !w.now.May.Bound() {
		return nil
	}
	w.hinted = new(w.now.May)
	return protocol.Marshal(struct {
		Role  string                   `json:"role"`
		Allow map[string][]access.Hint `json:"allow"`
	}{w.hinted.Who.Role, w.hinted.Hints()})
}

// sendChangedHints runs before the events of a view, so a page has its new rights when it learns of its new role.
func (s *Stream) sendChangedHints() error {
	w := s.Rights
	if w == nil || w.hinted == nil || w.gone || w.hinted.Equal(&w.now.May) {
		return nil
	}
	frame := append(append([]byte(`{"rights":`), s.Hints()...), '}')
	s.remote.Charge(len(frame))
	return s.out.Frame(0, frame)
}
