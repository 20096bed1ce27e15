package usertext

import (
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// URL returns a URL or an address for logs and errors: without user, password, query and fragment. It need not be
// valid, since a password with a slash is a usual reason for the error. An s3:// URL keeps its endpoint and region,
// without which it would lead to another store.
func URL(text string) string {
	scheme := schemeForm.FindString(text)
	rest := text[len(scheme):]
	at, query := strings.LastIndex(rest, "@"), strings.IndexAny(rest, "?#")
	if query >= 0 && query < at {
		if u, err := url.Parse(text); err != nil || u.Path == "" {
			return scheme + "…" // either part may be the secret
		}
	}
	if query >= 0 && at < 0 && rest[query] == '?' && strings.EqualFold(scheme, "s3://") {
		return scheme + rest[:query] + storeQuery(rest[query+1:])
	}
	if query >= 0 {
		rest = rest[:query]
	}
	return scheme + rest[strings.LastIndex(rest, "@")+1:]
}

// storeQuery returns the parameters that name a store, with their question mark.
func storeQuery(query string) string {
	kept := slices.DeleteFunc(strings.Split(query, "&"), func(parameter string) bool {
		plain, err := url.QueryUnescape(parameter)
		return err != nil || !storeForm.MatchString(plain)
	})
	if len(kept) == 0 {
		return ""
	}
	return "?" + strings.Join(kept, "&")
}

// URLsIn applies URL to all URLs in a message, such as the error of a library.
func URLsIn(message string) string {
	return urlForm.ReplaceAllStringFunc(message, func(found string) string {
		if inside, quoted := strings.CutPrefix(found, `"`); quoted {
			return `"` + URL(inside)
		}
		return URL(found)
	})
}

var (
	schemeForm = regexp.MustCompile(`^[\w+.-]+://`)
	urlForm    = regexp.MustCompile(`"\w+://(\\.|[^"\\\n])*|\w+://\S*[^\s:;,)\]"']`)
	storeForm  = regexp.MustCompile(`^(endpoint=(https?://)?([\w.-]+|\[[[:xdigit:]:]+\]?)(:\d+)?/?|region=[\w.-]+)$`)
)
