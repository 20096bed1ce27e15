package client

import (
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// serverURL is where a server is. It prints without the user and password that a proxy may want.
type serverURL struct {
	url   string // http or https, without a trailing slash
	login string // for the header Authorization
}

func (s serverURL) String() string { return s.url }

// logIn adds the user and password to a request, if there are any.
func (s serverURL) logIn(header http.Header) {
	if s.login != "" {
		header.Set("Authorization", s.login)
	}
}

// parseServer reads an item of Config.Servers. Its errors do not repeat the text, which may have a password anywhere.
func parseServer(text string) (s serverURL, err error) {
	if !strings.Contains(text, "://") {
		text = "http://" + text
	}
	u, err := url.Parse(text)
	switch malformed := err != nil || u.Host == ""; {
	case malformed && strings.Contains(text, "@"):
		return s, errors.New("want http://USER:PASSWORD@HOST:PORT, with / ? # % in a password as %2F %3F %23 %25")
	case malformed:
		return s, errors.New("want http://HOST:PORT")
	case u.RawQuery != "" || u.Fragment != "":
		return s, errors.New("leave out the part from ? or #")
	}
	switch u.Scheme {
	case "http", "https":
	case "ws", "wss":
		u.Scheme = "http" + strings.TrimPrefix(u.Scheme, "ws")
	default:
		return s, errors.New("the scheme is not http or https")
	}
	if _, err := strconv.ParseUint(u.Port(), 10, 16); err != nil && u.Port() != "" {
		return s, errors.New("want a port up to 65535")
	}
	if u.User != nil {
		password, _ := u.User.Password()
		s.login = "Basic " + base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+password))
		u.User = nil
	}
	s.url = strings.TrimSuffix(u.String(), "/")
	return s, nil
}

// serverName names an item of Config.Servers in an error: by its number, if it may have a secret. From an env file whose
// lines end in CR, it has all the lines that follow its own.
func serverName(index int, text string) string {
	if strings.ContainsAny(text, "@?#=\r\n") {
		return "number " + strconv.Itoa(index+1)
	}
	return strconv.Quote(text)
}
