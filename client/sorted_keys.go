package client

import (
	"iter"
	"slices"
	"sort"
	"strings"
)

// keysPerBlock is the size of a new block of sortedKeys. A block splits when it is twice as large.
const keysPerBlock = 256

// sortedKeys is a sorted set of keys. It is divided into blocks, so that a change moves only a few of them.
type sortedKeys struct {
	blocks [][]string // none is empty
}

func newSortedKeys(keys iter.Seq[string]) *sortedKeys {
	s := &sortedKeys{}
	for block := range slices.Chunk(slices.Sorted(keys), keysPerBlock) {
		s.blocks = append(s.blocks, slices.Clone(block))
	}
	return s
}

// search returns where key is, or where it belongs. There must be a block.
func (s *sortedKeys) search(key string) (block, index int, found bool) {
	block = sort.Search(len(s.blocks)-1, func(b int) bool { return s.blocks[b+1][0] > key })
	index, found = slices.BinarySearch(s.blocks[block], key)
	return block, index, found
}

func (s *sortedKeys) add(key string) {
	if len(s.blocks) == 0 {
		s.blocks = [][]string{{key}}
		return
	}
	b, i, found := s.search(key)
	if found {
		return
	}
	block := slices.Insert(s.blocks[b], i, key)
	s.blocks[b] = block
	if len(block) == 2*keysPerBlock {
		s.blocks = slices.Replace(s.blocks, b, b+1, slices.Clone(block[:keysPerBlock]), slices.Clone(block[keysPerBlock:]))
	}
}

func (s *sortedKeys) remove(key string) {
	if len(s.blocks) == 0 {
		return
	}
	b, i, found := s.search(key)
	if !found {
		return
	}
	s.blocks[b] = slices.Delete(s.blocks[b], i, i+1)
	if len(s.blocks[b]) == 0 {
		s.blocks = slices.Delete(s.blocks, b, b+1)
	}
}

// under yields the keys that start with prefix, in their order.
func (s *sortedKeys) under(prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if len(s.blocks) == 0 {
			return
		}
		first, start, _ := s.search(prefix)
		for _, block := range s.blocks[first:] {
			for _, key := range block[start:] {
				if !strings.HasPrefix(key, prefix) || !yield(key) {
					return
				}
			}
			start = 0
		}
	}
}
