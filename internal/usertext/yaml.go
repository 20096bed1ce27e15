package usertext

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/lexer"
	"github.com/goccy/go-yaml/parser"
	"github.com/goccy/go-yaml/token"
)

// Scalars says what values without quotes are. The names of members are always text.
type Scalars int

const (
	// Typed has numbers, true and false. Digits that begin with 0, such as 007, are text.
	Typed Scalars = iota
	// AsWritten has only text and null.
	AsWritten
)

// YAMLError is a mistake in a line of YAML.
type YAMLError struct {
	Line   int
	Advice string // repeats nothing of the text; may be empty
	Detail string // of the library; may repeat a secret in the text
}

func (e *YAMLError) Error() string {
	switch {
	case e.Advice != "":
		return fmt.Sprintf("line %d: %s", e.Line, e.Advice)
	case e.Detail != "":
		return fmt.Sprintf("line %d is not YAML: %s", e.Line, e.Detail)
	}
	return fmt.Sprintf("line %d is not YAML", e.Line)
}

// ParseYAML returns the only document of a text, and its value. Both are nil if there is none.
func ParseYAML(text []byte, scalars Scalars) (document ast.Node, value any, err error) {
	if len(text) > maxYAML {
		return nil, nil, fmt.Errorf("the text has %d bytes, more than %d", len(text), maxYAML)
	}
	source := lineEnds.Replace(string(text))
	if strings.HasPrefix(source, `{\rtf`) {
		return nil, nil, errors.New("this is rich text (RTF): save it as plain text")
	}
	if err := checkScan(source); err != nil {
		return nil, nil, err
	}
	tokens := lexer.Tokenize(source)
	if err := checkTokens(tokens); err != nil {
		return nil, nil, err
	}
	if err := checkShape(tokens); err != nil {
		return nil, nil, err
	}
	keepText(tokens, scalars)
	file, err := parser.Parse(tokens, 0)
	if err != nil {
		return nil, nil, explain(source, err)
	}
	documents := 0
	for _, d := range file.Docs {
		if d.Body != nil && d.Body.Type() != ast.DirectiveType {
			document = d.Body
			documents++
		}
	}
	switch {
	case documents == 0:
		return nil, nil, nil
	case documents > 1:
		return nil, nil, fmt.Errorf("the file has %d documents; want one, without --- between its parts", documents)
	}
	if err := checkAliases(document); err != nil {
		return nil, nil, err
	}
	if err := yaml.NodeToValue(document, &value); err != nil {
		return nil, nil, explain(source, err)
	}
	return document, value, nil
}

// checkTokens refuses what YAML would take as part of a name, although it looks like syntax or like nothing.
func checkTokens(tokens token.Tokens) error {
	for _, t := range tokens {
		advice := ""
		if t.Type == token.StringType {
			switch plain := strings.Trim(t.Value, " \t\n"); {
			case Trim(plain) != plain || strings.Contains(plain, ":\u00a0") || strings.HasPrefix(plain, "-\u00a0"):
				advice = "there is a no-break space or an invisible character: type the line again"
			case strings.IndexFunc(plain, isTypographicQuote) == 0:
				advice = `there are typographic quotes: write " in their place`
			}
		}
		if advice != "" {
			return &YAMLError{Line: t.Position.Line, Advice: advice}
		}
	}
	return nil
}

func isTypographicQuote(r rune) bool {
	return strings.ContainsRune("“”‘’„", r)
}

var leadingZero = regexp.MustCompile(`^0\d+$`)

// keepText marks the scalars that must not become numbers or booleans.
func keepText(tokens token.Tokens, scalars Scalars) {
	for _, t := range tokens {
		isName := t.NextType() == token.MappingValueType
		switch t.Type {
		case token.NullType:
			if isName {
				t.Type = token.StringType
			}
		case token.IntegerType, token.BinaryIntegerType, token.OctetIntegerType, token.HexIntegerType, token.FloatType,
			token.InfinityType, token.NanType, token.BoolType:
			if isName || scalars == AsWritten || leadingZero.MatchString(t.Value) {
				t.Type = token.StringType
			}
		}
	}
}

// lineMistakes are usual reasons why a line is not YAML.
var lineMistakes = []struct {
	sign   *regexp.Regexp
	advice string
}{
	{regexp.MustCompile("^```"), "remove the lines of Markdown with ```"},
	{regexp.MustCompile(`^ *\t\s*\S`), "a tab indents it: use spaces"},
	{regexp.MustCompile(`(: |- |[\[,]) *\*(\W|$)`), `a * at the start of a value needs quotes: write "*"`},
	{regexp.MustCompile("(: |- |[\\[,]) *[@`%]"), "a value that begins with @, % or ` needs quotes"},
	{regexp.MustCompile(`"[A-Za-z]:\\[^\\]`), `a \ in double quotes begins an escape: use single quotes`},
	{regexp.MustCompile(`: \[[\da-f:]+\]:\d`), "an address in brackets needs quotes"},
	{regexp.MustCompile(`^\s*(export )?[\w-]+ ?=`), `write "name: value", with a colon in place of =`},
	{regexp.MustCompile(`^[\s-]*[a-z_-]+:[^\s\d/]\S*$`), "a space is missing after the colon"},
}

// explain turns an error of the library into ours. The library often notices a mistake only in the next line.
func explain(source string, err error) error {
	e := &YAMLError{Line: 1}
	if at, ok := errors.AsType[yaml.Error](err); ok && at.GetToken() != nil {
		e.Line, e.Detail = at.GetToken().Position.Line, at.GetMessage()
	} else {
		e.Detail = err.Error() // for a yaml.Error, this renders the source in quadratic time
	}
	lines := strings.Split(source, "\n")
	for _, number := range []int{e.Line, e.Line - 1, e.Line + 1} {
		if number < 1 || number > len(lines) || strings.Contains(e.Detail, "already defined") {
			continue
		}
		line, _, _ := strings.Cut(lines[number-1], "#")
		for _, m := range lineMistakes {
			if m.sign.MatchString(line) {
				return &YAMLError{Line: number, Advice: m.advice}
			}
		}
	}
	return e
}
