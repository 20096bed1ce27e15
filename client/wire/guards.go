package wire

// GuardsParameter is the parameter of Content-Type in which a request names its guards, joined by dots. A proxy may drop
// a header that it does not know, but it passes on that one. A node refuses a request that lacks a guard which it names.
const GuardsParameter = "guards"

// Guard is a header without which a request must not be applied.
type Guard struct {
	Name   string // in GuardsParameter
	Header string // in its canonical form
}

// Guards are all guards.
var Guards = []Guard{
	{"fences", HeaderFences},
	{"session", "Conclave-Session"},
	{"idempotency-key", "Idempotency-Key"},
	{"if-match", "If-Match"},
	{"if-none-match", "If-None-Match"},
}

// HeaderOfGuard returns the header of the guard with a name, or "" if there is no such guard.
func HeaderOfGuard(name string) string {
	for _, g := range Guards {
		if g.Name == name {
			return g.Header
		}
	}
	return ""
}
