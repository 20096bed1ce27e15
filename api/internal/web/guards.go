package web

import (
	"mime"
	"strings"

	"conclave/api/internal/protocol"
	"conclave/client/wire"
)

// requireGuards refuses a request that lacks a header which its Content-Type names: see wire.Guards.
func (in *Input) requireGuards() {
	h := in.c.Request.Header
	text := h.Get("Content-Type")
	if !strings.Contains(text, ";") {
		return
	}
	_, parameters, err := mime.ParseMediaType(text)
	if err != nil && strings.Contains(text, wire.GuardsParameter) {
		in.Refuse("Content-Type", "%v", err)
	}
	names, given := parameters[wire.GuardsParameter]
	if !given {
		return
	}
	for name := range strings.SplitSeq(names, ".") {
		header := wire.HeaderOfGuard(name)
		if header == "" {
			in.Refuse("Content-Type", "%.32q is not the name of a guard", name)
		} else if h[header] == nil && in.Fault.Err == nil {
			in.Fault.Err = protocol.BadRequest(header, "the client has sent this header, but it did not arrive, so the "+
				"request was refused; let your proxy pass it on").With("reason", "missing_guard")
		}
	}
}
