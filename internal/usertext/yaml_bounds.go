package usertext

import (
	"fmt"
	"slices"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// The bounds of a YAML document. The parser stores the full path of every node, and its work grows with the square of
// the number of fields in a mapping. The decoder expands aliases, a few of which can stand for billions of values. Each
// bound is therefore checked before the step that it protects.
const (
	maxYAML      = 1 << 20 // bytes
	maxDepth     = 64
	maxName      = 1024     // bytes; the YAML specification has the same limit for keys without "?"
	maxFields    = 1024     // of one mapping
	maxEmpty     = 4096     // values that are left out; the parser copies all later tokens for each one
	maxMarkers   = 1024     // "---" and "...", likewise
	maxPathBytes = 16 << 20 // of the paths of all tokens together
	maxValues    = 1 << 20  // with aliases expanded
)

// level is a collection that is open at some point of the text.
type level struct {
	kind    token.Type // of the token that begins its entries, or of its opening bracket
	column  int        // of its entries; 0 for brackets, which indentation does not close
	entries int
	name    int // the length of the current entry's name
}

// outline follows the nesting of a text by its tokens. Where the parser is lenient, it errs on the deep side.
type outline []level

// checkShape refuses a text that would take the parser too much memory or time.
func checkShape(tokens token.Tokens) error {
	tokens = slices.DeleteFunc(slices.Clone(tokens), func(t *token.Token) bool { return t.Type == token.CommentType })
	var open outline
	paths, empty, markers := 0, 0, 0
	for i, t := range tokens {
		open.follow(tokens, i)
		if lacksValue(tokens, i) {
			empty++
		}
		if t.Type == token.DocumentHeaderType || t.Type == token.DocumentEndType {
			markers++
		}
		var top level
		for _, top = range open {
			paths += top.name + len("[10]")
		}
		advice := ""
		switch {
		case len(open) > maxDepth:
			advice = fmt.Sprintf("this is nested too deep: the limit is %d levels", maxDepth)
		case top.name > maxName:
			advice = fmt.Sprintf("a field name is longer than %d bytes", maxName)
		case top.entries > maxFields && top.kind != token.SequenceEntryType && top.kind != token.SequenceStartType:
			advice = fmt.Sprintf("a mapping has more than %d fields", maxFields)
		case empty > maxEmpty:
			advice = fmt.Sprintf("more than %d fields and list items have no value", maxEmpty)
		case markers > maxMarkers:
			advice = "there are many documents; want one, without --- between its parts"
		case paths > maxPathBytes:
			advice = "too many values are nested deeply or under long field names"
		}
		if advice != "" {
			return &YAMLError{Line: t.Position.Line, Advice: advice}
		}
	}
	return nil
}

// follow updates the outline with the token at an index.
func (o *outline) follow(tokens token.Tokens, i int) {
	switch t := tokens[i]; t.Type {
	case token.SequenceStartType, token.MappingStartType:
		*o = append(*o, level{kind: t.Type})
	case token.SequenceEndType, token.MappingEndType:
		o.closeBlocks(0)
		*o = (*o)[:max(0, len(*o)-1)]
	case token.CollectEntryType:
		o.closeBlocks(0)
		o.top().entries++
	case token.SequenceEntryType, token.MappingKeyType:
		o.enter(t.Type, tokens, i)
	case token.MappingValueType:
		if i > 0 && o.top().kind != token.MappingKeyType {
			start := i - 1
			for start > 0 && isProperty(tokens, start-1) && tokens[start-1].Position.Line == t.Position.Line {
				start--
			}
			o.enter(t.Type, tokens, start)
			o.top().name = len(tokens[i-1].Value)
		} else if i > 0 {
			o.top().kind = t.Type // the explicit key is complete
		}
	default:
		if top := o.top(); top.kind == token.MappingKeyType {
			top.name += len(t.Value)
		}
	}
}

// enter begins an entry of a block collection at a token.
func (o *outline) enter(kind token.Type, tokens token.Tokens, i int) {
	column, isItem := max(1, tokens[i].Position.Column), kind == token.SequenceEntryType
	// The parser takes whatever follows an anchor or a tag as its value, however it is indented.
	if i == 0 || !isProperty(tokens, i-1) {
		o.closeBlocks(column)
		if top := o.top(); top.column == column && top.kind == token.SequenceEntryType && !isItem {
			*o = (*o)[:len(*o)-1] // a list may have the indentation of the field that it belongs to
		}
		if top := o.top(); top.column == column && (top.kind == token.SequenceEntryType) == isItem {
			*top = level{kind: kind, column: column, entries: top.entries + 1}
			return
		}
	}
	*o = append(*o, level{kind: kind, column: column, entries: 1})
}

// closeBlocks closes the block collections that are indented by more than a column.
func (o *outline) closeBlocks(column int) {
	for o.top().column > column {
		*o = (*o)[:len(*o)-1]
	}
}

// top returns the innermost collection, or a placeholder if none is open.
func (o outline) top() *level {
	if len(o) == 0 {
		return &level{}
	}
	return &o[len(o)-1]
}

// isProperty reports whether a token is a tag or a part of an anchor.
func isProperty(tokens token.Tokens, i int) bool {
	return tokens[i].Type == token.TagType || tokens[i].Type == token.AnchorType ||
		i > 0 && tokens[i-1].Type == token.AnchorType
}

// lacksValue reports whether a token is a "-" or ":" that no value follows.
func lacksValue(tokens token.Tokens, i int) bool {
	t := tokens[i]
	if t.Type != token.SequenceEntryType && t.Type != token.MappingValueType || i == 0 || i+1 == len(tokens) {
		return false
	}
	start, next := t.Position.Column, tokens[i+1]
	if t.Type == token.MappingValueType {
		start = tokens[i-1].Position.Column
	}
	isOwnList := t.Type == token.MappingValueType && next.Type == token.SequenceEntryType &&
		next.Position.Column == start
	return next.Position.Line > t.Position.Line && next.Position.Column <= start && !isOwnList
}

// expansion counts the values of a document as if each alias were replaced by what it stands for.
type expansion struct {
	anchors map[string][]ast.Node // a name may be defined more than once
	sizes   map[string]int
	values  int
}

// checkAliases refuses a document that would take the decoder too much memory or time.
func checkAliases(document ast.Node) error {
	e := &expansion{anchors: map[string][]ast.Node{}, sizes: map[string]int{}}
	for _, node := range ast.Filter(ast.AnchorType, document) {
		name := node.(*ast.AnchorNode).Name.GetToken().Value
		e.anchors[name] = append(e.anchors[name], node)
	}
	if ast.Walk(e, document); e.values > maxValues {
		return fmt.Errorf("its aliases stand for more than %d values", maxValues)
	}
	return nil
}

// Visit implements ast.Visitor.
func (e *expansion) Visit(node ast.Node) ast.Visitor {
	switch node := node.(type) {
	case *ast.AliasNode:
		e.values += e.sizeOf(node.Value.GetToken().Value)
	case *ast.StringNode:
		e.values += len(node.Value) / 16
	}
	if e.values++; e.values > maxValues {
		return nil
	}
	return e
}

// sizeOf returns the number of values that an alias stands for.
func (e *expansion) sizeOf(name string) int {
	size, known := e.sizes[name]
	if !known {
		e.sizes[name] = maxValues // an alias within its own anchor never ends
		for _, anchor := range e.anchors[name] {
			inner := expansion{anchors: e.anchors, sizes: e.sizes}
			ast.Walk(&inner, anchor)
			size = max(size, min(inner.values, maxValues))
		}
		e.sizes[name] = size
	}
	return size
}
