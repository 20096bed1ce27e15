package tally

import "maps"

// bytesPerName is about what a name takes in a map, besides its text.
const bytesPerName = 80

// histogram counts how often each name occurs. The zero value is empty.
type histogram struct {
	counts    map[string]int
	mostNames int // that counts has had; a map keeps that size
	nameBytes int
}

// add counts a name n times, and returns by how much the number of different names has grown.
func (h *histogram) add(name string, n int) (grown int) {
	if h.counts == nil {
		h.counts = map[string]int{}
	}
	count := h.counts[name] + n
	if count == 0 {
		delete(h.counts, name)
		h.nameBytes -= len(name)
		return -1
	}
	if h.counts[name] = count; count != n {
		return 0
	}
	h.nameBytes, h.mostNames = h.nameBytes+len(name), max(h.mostNames, len(h.counts))
	return 1
}

func (h *histogram) bytes() int { return bytesPerName*h.mostNames + h.nameBytes }

// shrink gives back the memory of a map that has lost most of its names.
func (h *histogram) shrink() {
	if h.mostNames > 4*len(h.counts)+8 {
		h.counts, h.mostNames = maps.Collect(maps.All(h.counts)), len(h.counts)
	}
}
