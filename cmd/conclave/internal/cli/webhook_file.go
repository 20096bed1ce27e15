package cli

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"conclave/client/wire"
	"conclave/internal/usertext"
)

// ReadWebhook reads the settings of a webhook from a YAML file, or with "-" from stdin. Errors repeat no value: the URL
// may hold a token.
func ReadWebhook(path string, stdin io.Reader) (s wire.WebhookSettings, err error) {
	var text []byte
	if path != "-" {
		if text, err = usertext.ReadFile(path); err != nil {
			return s, err
		}
	} else {
		path = "standard input"
		text, err = usertext.Read(stdin)
	}
	if err == nil {
		s, err = parseWebhook(text)
	}
	if err != nil {
		return s, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

func parseWebhook(text []byte) (s wire.WebhookSettings, err error) {
	_, value, err := usertext.ParseYAML(text, usertext.AsWritten)
	if wrong, ok := errors.AsType[*usertext.YAMLError](err); ok {
		wrong.Detail = ""
	}
	if err != nil {
		return s, err
	}
	members, _ := value.(map[string]any)
	for _, name := range slices.Sorted(maps.Keys(members)) {
		if err := setWebhookMember(&s, name, members[name]); err != nil {
			return s, fmt.Errorf("%.20s: %w", name, err)
		}
	}
	if s.URL == "" || s.Key == "" {
		return s, errors.New(`want at least the lines "url: https://…" and "key: ID"`)
	}
	return s, nil
}

func setWebhookMember(s *wire.WebhookSettings, name string, value any) (err error) {
	text, _ := value.(string)
	text = usertext.Trim(text)
	texts := map[string]*string{"url": &s.URL, "key": &s.Key, "rooms": &s.Rooms}
	lists := map[string]*[]string{"events": &s.Events, "stores": &s.Stores, "watch": &s.Watch}
	switch {
	case texts[name] != nil:
		if *texts[name] = text; text == "" {
			return errors.New("want one string, not a list or nothing")
		}
		if name == "rooms" && CheckRoomPattern(text) != nil {
			return errors.New("want one room, or a prefix followed by *, not a list")
		}
	case lists[name] != nil:
		*lists[name], err = listOfNames(value)
	case name == "max_bytes":
		if s.MaxBytes, err = strconv.Atoi(text); err != nil || s.MaxBytes <= 0 {
			return errors.New("want a number of bytes in digits, such as 67108864")
		}
	case name == "max_body":
		if s.MaxBody, err = strconv.Atoi(text); err != nil || s.MaxBody <= 0 {
			return errors.New("want a number of bytes in digits, such as 100000")
		}
	case name == "allow_http":
		if s.AllowHTTP, err = strconv.ParseBool(text); err != nil {
			return errors.New("want true or false")
		}
	default:
		return errors.New("there is no such setting; " +
			"there are url, key, rooms, events, stores, watch, max_bytes, max_body, allow_http")
	}
	return err
}

// listOfNames reads a list, also if its brackets are missing.
func listOfNames(value any) (names []string, err error) {
	items, _ := value.([]any)
	if text, ok := value.(string); ok {
		for name := range strings.SplitSeq(text, ",") {
			items = append(items, name)
		}
	}
	for _, item := range items {
		name, _ := item.(string)
		names = append(names, usertext.Trim(name))
	}
	if names == nil || slices.Contains(names, "") {
		return nil, errors.New("want a list of names, such as [a, b]; leave the line out for the default")
	}
	return names, nil
}
