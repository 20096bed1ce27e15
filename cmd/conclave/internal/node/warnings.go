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
	bySubject map[subject][]string
}

type subject struct {
	name   string
	advice bool
}

// set replaces the warnings about a subject, and logs those that are new. Empty sentences are left out.
func (w *warnings) set(logger *slog.Logger, name string, sentences ...string) {
	w.replace(logger.Warn, subject{name, false}, sentences)
}

// setError is like set, for what keeps the node from ever becoming ready. It is logged at every level.
func (w *warnings) setError(logger *slog.Logger, name string, sentences ...string) {
	w.replace(logger.Error, subject{name, false}, sentences)
}

// advise is like set, for what puts neither the service nor data at risk. It does not fail /statusz.
func (w *warnings) advise(logger *slog.Logger, name string, sentences ...string) {
	w.replace(logger.Warn, subject{name, true}, sentences)
}

func (w *warnings) replace(log func(string, ...any), about subject, sentences []string) {
	sentences = slices.DeleteFunc(sentences, func(s string) bool { return s == "" })
	w.mu.Lock()
	before := w.bySubject[about]
	if w.bySubject == nil {
		w.bySubject = map[subject][]string{}
	}
	w.bySubject[about] = sentences
	w.mu.Unlock()
	for _, sentence := range sentences {
		if !slices.Contains(before, sentence) {
			log(sentence)
		}
	}
}

// maxWarnings bounds the text that a node sends to the other members.
const maxWarnings = 8 << 10

// text returns either the warnings or the advice, one on each line.
func (w *warnings) text(advice bool) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	var text strings.Builder
	byName := func(a, b subject) int { return strings.Compare(a.name, b.name) }
	for _, about := range slices.SortedFunc(maps.Keys(w.bySubject), byName) {
		if about.advice != advice {
			continue
		}
		for _, sentence := range w.bySubject[about] {
			text.WriteString(strings.ReplaceAll(sentence, "\n", " ") + "\n")
		}
	}
	return strings.ToValidUTF8(text.String()[:min(text.Len(), maxWarnings)], "")
}
