package web

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"unicode"
)

// ParseOrigin returns an entry of Config.Origins as browsers send it: in lower case, without the default port and the
// last slash. It refuses what no browser sends.
func ParseOrigin(text string) (string, error) {
	if text == "*" || text == "null" || text == "file://" {
		return text, nil
	}
	u, err := url.Parse(text)
	switch {
	case strings.Contains(text, "*"):
		return "", errors.New("a * cannot be part of an origin: name each one, or write only * for all")
	case err != nil || u.Scheme == "" || u.Hostname() == "" || strings.ContainsAny(u.Host, `,;$"'`):
		return "", errors.New("want origins such as https://app.example.com or http://localhost:3000, with commas")
	case u.Scheme == "ws" || u.Scheme == "wss":
		return "", errors.New("want the origin of the page, which begins with https:// or http://")
	case strings.ContainsFunc(u.Host, func(r rune) bool { return r > unicode.MaxASCII }):
		return "", errors.New("want the name as browsers send it, with xn--: see location.origin in the page")
	}
	host := strings.TrimSuffix(strings.ToLower(u.Host), ":")
	origin := u.Scheme + "://" + strings.TrimSuffix(host, defaultPorts[u.Scheme])
	if u.User != nil || strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" {
		return "", fmt.Errorf("an origin has only scheme, host and port: write %s", origin)
	}
	return origin, nil
}

var defaultPorts = map[string]string{"http": ":80", "https": ":443"}

// hasOrigin reports whether a list has an origin. Apps on phones may send it with the default port.
func hasOrigin(list []string, origin string) bool {
	if slices.Contains(list, origin) {
		return true
	}
	origin, err := ParseOrigin(origin)
	return err == nil && slices.Contains(list, origin)
}
