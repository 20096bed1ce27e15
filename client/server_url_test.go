package client

import (
	"strings"
	"testing"
)

func TestServerURL_is_refused_without_its_password(t *testing.T) {
	for _, server := range []string{
		"http://u:SECRET/x@a", "http://u:SECRET%zz@a", "http://u:SECRET#x@a", "http://u:x?SECRET@a", "u:SECRET x@a",
		"ftp://u:SECRET@a", "http://a?key=SECRET", "http://a?key=x@SECRET", "http://u:SECRET@", "http://u:SECRET@a:x",
		"u:SECRET://x@a", "http://a:74000",
	} {
		if _, err := NewHTTP(Config{Servers: []string{server}}); err == nil || strings.Contains(err.Error(), "SECRET") {
			t.Errorf("%s: got %v", server, err)
		}
	}
}
