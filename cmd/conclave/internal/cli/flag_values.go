package cli

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"conclave/internal/usertext"
)

// ForgiveFlags lets the flags of all commands take their values as people write them, wherever they are set.
func ForgiveFlags(cmd *cobra.Command) {
	wrap := func(f *pflag.Flag) {
		switch f.Value.(type) {
		case *listValue, plainValue:
			return
		}
		if list, ok := f.Value.(pflag.SliceValue); ok && f.Value.Type() == "stringSlice" {
			f.Value = &listValue{Value: f.Value, SliceValue: list}
			f.DefValue = strings.TrimPrefix(f.DefValue, "[]") // otherwise the help shows it
		} else if WantedForms[f.Value.Type()] != "" {
			f.Value = plainValue{f.Value}
			if f.DefValue == "0s" {
				f.DefValue = "0"
			}
		}
	}
	cmd.PersistentFlags().VisitAll(wrap)
	cmd.Flags().VisitAll(wrap)
	for _, sub := range cmd.Commands() {
		ForgiveFlags(sub)
	}
}

// listValue is a list with commas or line breaks between its parts. Spaces around a part and empty parts do not count.
type listValue struct {
	pflag.Value
	pflag.SliceValue
	parts []string
}

func (l *listValue) Set(text string) error {
	reader := csv.NewReader(strings.NewReader(usertext.Trim(text)))
	reader.TrimLeadingSpace, reader.FieldsPerRecord = true, -1
	lines, err := reader.ReadAll()
	if err != nil {
		return errors.New("want a list such as a,b without brackets and quotes")
	}
	if l.parts == nil {
		l.parts = []string{} // commands tell an empty list from none
	}
	for _, part := range slices.Concat(lines...) {
		if part = usertext.Trim(part); part != "" {
			l.parts = append(l.parts, part)
		}
	}
	return l.Replace(l.parts)
}

// WantedForms describes the types of flags that are not text.
var WantedForms = map[string]string{
	"bool":        "true or false",
	"int":         "a whole number without a unit",
	"uint64":      "a whole number from 0, without a unit",
	"float64":     "a number such as 2.5",
	"duration":    "a duration such as 500ms, 15s, 5m or 24h",
	"stringToInt": "a list such as a=1,b=2",
}

// switchWords are other words for true and false.
var switchWords = map[string]string{"yes": "true", "on": "true", "no": "false", "off": "false"}

var leadingZeros = regexp.MustCompile(`^0+(\d+)$`)

// plainValue is a value that is not text, so that quotes and spaces cannot be a part of it.
type plainValue struct{ pflag.Value }

func (v plainValue) Set(text string) error {
	text = leadingZeros.ReplaceAllString(usertext.Unquote(text), "$1") // 010 is not 8
	switch v.Type() {
	case "bool":
		text = cmp.Or(switchWords[strings.ToLower(text)], text)
	case "stringToInt":
		text = strings.ReplaceAll(text, " ", "")
	}
	if v.Value.Set(text) != nil {
		return errors.New("want " + WantedForms[v.Type()])
	}
	return nil
}

// ExplainFlag says what to write in place of an argument that cobra refuses.
func ExplainFlag(cmd *cobra.Command, err error) error {
	if wrong, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		if wrong.GetFlag().Value.Type() == yamlType {
			return fmt.Errorf("--%s: %w", wrong.GetFlag().Name, wrong.Unwrap())
		}
		return fmt.Errorf("--%s: %w, got %q", wrong.GetFlag().Name, wrong.Unwrap(), wrong.GetValue())
	}
	unknown, ok := errors.AsType[*pflag.NotExistError](err)
	if !ok {
		return err
	}
	short := unknown.GetSpecifiedShortnames()
	if short == "" {
		return fmt.Errorf("%w%s", err, suggest(unknown.GetSpecifiedName(), "--", FlagNames(cmd)))
	}
	name, _, _ := strings.Cut(short, "=")
	for _, long := range []string{name, "h" + name} { // the h of -http counts as -h
		if cmd.Flags().Lookup(long) != nil {
			return fmt.Errorf("flags have two dashes: write --%s", long)
		}
	}
	return fmt.Errorf("-%s is no flag; if it is a value, write all flags first, and then -- before it: -- -%[1]s", short)
}

// suggest names the flag that was probably meant, as the end of a message.
func suggest(name, dashes string, flags map[string]*pflag.Flag) string {
	name = strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(name, "CONCLAVE_"), "_", "-"))
	for most := range min(3, len(name)/2) {
		for _, known := range slices.Sorted(maps.Keys(flags)) {
			if distance(name, known) == most && known != "config" {
				return "; did you mean " + dashes + known + "?"
			}
		}
	}
	return ""
}

// OnlyFlags is cobra.NoArgs with the usual causes of an argument.
func OnlyFlags(_ *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	advice := "write a list as a,b and put a value with spaces in quotes"
	if _, err := strconv.ParseBool(args[0]); err == nil || switchWords[args[0]] != "" {
		advice = "a switch takes its value after =, as in --replica=false"
	} else if strings.IndexAny(args[0], "–—") == 0 {
		advice = "write two plain dashes in place of the long one"
	}
	return fmt.Errorf("%q belongs to no flag: %s", args[0], advice)
}
