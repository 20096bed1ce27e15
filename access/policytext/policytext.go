// Package policytext reads policies as people write them, in YAML, and says in which line of the text each part is. The
// command line and the API share it, so both take the same texts. It never decides what a policy allows: package access
// does. It has no goroutines.
package policytext

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"

	"conclave/access"
	"conclave/internal/plainjson"
	"conclave/internal/usertext"
)

// Remark is about one line of a text. As an error it is a mistake in that line.
type Remark struct {
	Line int // from 1
	Text string
}

func (r *Remark) Error() string { return fmt.Sprintf("line %d: %s", r.Line, r.Text) }

// Document is a text that is YAML. Whether it is a policy is up to access.Parse.
type Document struct {
	JSON json.RawMessage
	// Warnings are about lines that are valid, but probably mean something else.
	Warnings []Remark
	// Lines has the line of each part by its path, such as roles.guest.write[1].
	Lines map[string]int
}

// Read reads a policy in YAML or JSON. An error about one line is a *Remark or a *usertext.YAMLError.
func Read(text []byte) (*Document, error) {
	root, value, err := usertext.ParseYAML(text, usertext.Typed)
	if err != nil {
		return nil, err
	}
	d := &Document{Lines: map[string]int{}}
	if root != nil {
		if err := d.checkWords(root); err != nil {
			return nil, err
		}
		d.noteLines("", root)
	}
	if d.JSON, err = plainjson.Marshal(value); err != nil {
		return nil, err
	}
	if valid, err := access.Parse(d.JSON); err == nil {
		for _, w := range valid.Warnings() {
			d.Warnings = append(d.Warnings, Remark{Line: d.LineOf(w.Line), Text: w.Error()})
		}
	}
	return d, nil
}

// LineOf returns the line of a part. If the text does not have it, as behind an alias, that is the line of the nearest
// part around it, or 0.
func (d *Document) LineOf(path string) int {
	for d.Lines[path] == 0 && path != "" {
		path = path[:max(0, strings.LastIndexAny(path, ".["))]
	}
	return d.Lines[path]
}

func (d *Document) noteLines(path string, node ast.Node) {
	switch node := node.(type) {
	case *ast.AnchorNode:
		d.noteLines(path, node.Value)
	case *ast.MappingNode:
		for _, member := range node.Values {
			d.noteLines(path, member)
		}
	case *ast.MappingValueNode:
		name := node.Key.GetToken()
		at := strings.TrimPrefix(path+"."+name.Value, ".")
		d.Lines[at] = name.Position.Line
		d.noteLines(at, node.Value)
	case *ast.SequenceNode:
		for i, item := range node.Values {
			at := fmt.Sprintf("%s[%d]", path, i)
			d.Lines[at] = item.GetToken().Position.Line
			d.noteLines(at, item)
		}
	}
}

// switchWords are what older versions of YAML took as true and false.
var switchWords = map[string]string{"yes": "true", "on": "true", "no": "false", "off": "false"}

// typeWords are the names of types in other schema languages.
var typeWords = []string{"string", "int", "integer", "float", "bool", "any", "object", "array", "list"}

// partOfValue matches the path of a constraint on a field or an item. A field may be named like an action.
var partOfValue = regexp.MustCompile(`\.value\.(fields|items)\b`)

// checkWords looks at values without quotes. In JSON, the word yes and the key "yes" are the same. So `read: yes` is
// refused here: a server that gets JSON cannot tell.
func (d *Document) checkWords(root ast.Node) error {
	for _, node := range ast.Filter(ast.MappingValueType, root) {
		member := node.(*ast.MappingValueNode)
		name, value := member.Key.GetToken().Value, member.Value.GetToken()
		isCondition := strings.Contains(member.GetPath(), ".while.")
		isPart := partOfValue.MatchString(member.GetPath())
		isAction := !isCondition && !isPart && !strings.HasPrefix(member.GetPath(), "$.limits") &&
			access.Actions(name) != nil
		word := strings.ToLower(value.Value)
		remark := func(format string, args ...any) *Remark {
			return &Remark{value.Position.Line, fmt.Sprintf("%q ", value.Value) + fmt.Sprintf(format, args...)}
		}
		switch _, isText := member.Value.(*ast.StringNode); {
		case isAction && (value.Type == token.IntegerType || value.Type == token.FloatType):
			return remark("is a number: write true to allow %s, or a name in quotes", name)
		case isPart && value.Type == token.ImplicitNullType:
			d.Warnings = append(d.Warnings, Remark{
				member.Key.GetToken().Position.Line, fmt.Sprintf("%q has no constraint, so it allows only null", name),
			})
		case !isText || value.Type != token.StringType:
		case isAction && switchWords[word] != "":
			return remark("would be the name of a key: write true to allow %s, leave the line out to deny it, "+
				"or write the name in quotes", name)
		case isAction && slices.Contains([]string{"all", "any", "everything", "none", "allow", "deny", "y", "n"}, word):
			d.Warnings = append(d.Warnings, *remark("is one name; true allows all, and no line allows none"))
		case isAction && strings.Contains(word, ","):
			d.Warnings = append(d.Warnings, *remark("is one name; a list is written as [a, b]"))
		case isPart && name != "type" && slices.Contains(typeWords, word):
			d.Warnings = append(d.Warnings, *remark("allows only this word; a type is written as {type: text}"))
		case (isCondition || isPart) && switchWords[word] != "":
			d.Warnings = append(d.Warnings, *remark("is text, and not the value %s", switchWords[word]))
		}
	}
	return nil
}
