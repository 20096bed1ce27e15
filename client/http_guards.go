package client

import (
	"cmp"
	"net/http"
	"strings"

	"conclave/client/wire"
)

// nameGuards lists the guards of a request in its Content-Type, so that a node notices if a proxy has dropped one. This
// is the rule H16 of writing-a-client.md.
func nameGuards(h http.Header) {
	var names []string
	for _, g := range wire.Guards {
		if h[g.Header] != nil {
			names = append(names, g.Name)
		}
	}
	if names != nil {
		kind := cmp.Or(h.Get("Content-Type"), "application/json")
		h.Set("Content-Type", kind+"; "+wire.GuardsParameter+"="+strings.Join(names, "."))
	}
}
