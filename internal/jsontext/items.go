package jsontext

import (
	"bytes"
	"slices"
)

// ItemIndex has the places and ids of a stored array's items. The operations of a transaction on the same array share
// it, so that they read its text only once.
type ItemIndex struct {
	array  []byte
	items  []indexedItem
	values valueIDs

	// An operation marks the id i by setting marks[i] to round. So the next one need not clear the marks.
	marks []uint32
	round uint32
}

type indexedItem struct{ id, from, to uint32 }

// HasRead reports whether the index is of an array with these bytes. Storing an array copies it.
func (x *ItemIndex) HasRead(array []byte) bool { return len(array) > 0 && bytes.Equal(array, x.array) }

// Read reads an array, unless it did so before. It returns false if the text is no array.
func (x *ItemIndex) Read(array []byte) bool {
	if x.HasRead(array) {
		return true
	}
	var ok bool
	if x.items, ok = x.split(x.items[:0], array); !ok {
		array = nil
	}
	x.array = array
	return ok
}

// Reset empties the index, and keeps its buffers.
func (x *ItemIndex) Reset() {
	x.array, x.items, x.marks, x.round = nil, x.items[:0], x.marks[:0], 0
	x.values.keys.reset()
}

// split appends the items of an array to a list. ok is false if the text is anything else or more.
func (x *ItemIndex) split(items []indexedItem, array []byte) (_ []indexedItem, ok bool) {
	p := scanner{text: array}
	if !p.takeByte('[') {
		return items, false
	}
	items = slices.Grow(items, min(1+bytes.Count(array, []byte{','}), len(array)/2))
	for n := 0; p.nextItem(n, ']'); n++ {
		from := p.at
		id, ok := x.values.item(&p)
		if !ok {
			return items, false
		}
		items = append(items, indexedItem{id, uint32(from), uint32(p.at)})
	}
	return items, !p.broken && p.at == len(array)
}

// mark marks the ids of these items, and no others.
func (x *ItemIndex) mark(items []indexedItem) {
	x.marks = append(x.marks, make([]uint32, x.values.keys.len()-len(x.marks))...)
	x.round++
	for _, item := range items {
		x.marks[item.id] = x.round
	}
}

// Add appends those items of the given array that the array does not have, each once. It returns the new array.
func (x *ItemIndex) Add(given []byte) []byte {
	items, _ := x.split(nil, given)
	x.mark(x.items)
	fresh, size := items[:0], len(x.array)
	for _, item := range items {
		if x.marks[item.id] != x.round {
			x.marks[item.id] = x.round
			fresh, size = append(fresh, item), size+int(item.to-item.from)+1
		}
	}
	if len(fresh) == 0 {
		return x.array
	}
	array := append(make([]byte, 0, size), x.array[:len(x.array)-1]...)
	for _, item := range fresh {
		array = appendComma(array)
		from := uint32(len(array))
		array = append(array, given[item.from:item.to]...)
		x.items = append(x.items, indexedItem{item.id, from, uint32(len(array))})
	}
	x.array = append(array, ']')
	return x.array
}

// Remove removes all items that are equal to one of the given array. It returns the new array.
func (x *ItemIndex) Remove(given []byte) []byte {
	items, _ := x.split(nil, given)
	x.mark(items)
	if x.nextMarked(0) == len(x.items) {
		return x.array
	}
	array, kept := append(make([]byte, 0, len(x.array)), '['), x.items[:0]
	for next := 0; next < len(x.items); {
		run := x.items[next:x.nextMarked(next)] // neighbours that stay are copied together
		if next += len(run) + 1; len(run) == 0 {
			continue
		}
		array = appendComma(array)
		shift := uint32(len(array)) - run[0].from
		array = append(array, x.array[run[0].from:run[len(run)-1].to]...)
		for _, item := range run {
			kept = append(kept, indexedItem{item.id, item.from + shift, item.to + shift})
		}
	}
	x.array, x.items = append(array, ']'), kept
	return x.array
}

// nextMarked returns the index of the first marked item from i on, or the number of items.
func (x *ItemIndex) nextMarked(i int) int {
	for i < len(x.items) && x.marks[x.items[i].id] != x.round {
		i++
	}
	return i
}
