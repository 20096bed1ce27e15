package node

import (
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
)

// warnings are this node's problems that need an operator. `cluster status` shows them, whichever node it asks.
type warnings struct {
	mu        sync.Mutex
	bySubject map[string][]string
}

// set replaces the warnings about a subject, and logs those that are new. Empty sentences are left out.
func (w *warnings) set(logger *slog.Logger, subject string, sentences ...string) {
	sentences = slices.DeleteFunc(sentences, func(s string) bool { return s == "" })
	w.mu.Lock()
	before := w.bySubject[subject]
	if w.bySubject == nil {
		w.bySubject = map[string][]string{}
	}
	w.bySubject[subject] = sentences
	w.mu.Unlock()
	for _, sentence := range sentences {
		if !slices.Contains(before, sentence) {
			logger.Warn(sentence)
		}
	}
}

// maxWarnings bounds the text that a node sends to the other members.
const maxWarnings = 8 << 10

// text returns all warnings, one on each line.
func (w *warnings) text() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var text strings.Builder
	for _, subject := range slices.Sorted(maps.Keys(w.bySubject)) {
		for _, sentence := range w.bySubject[subject] {
			text.WriteString(strings.ReplaceAll(sentence, "\n", " ") + "\n")
		}
	}
	return strings.ToValidUTF8(text.String()[:min(text.Len(), maxWarnings)], "")
}
