package commands

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"conclave/client/wire"
	"conclave/cluster/disk"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/exitcode"
	"conclave/internal/plainjson"
	"conclave/internal/usertext"
)

// connectionRefused is how the client's error ends if nothing listens at a server's address.
const connectionRefused = "connection refused; check that a node is running at this address"

// report writes an error to stderr: its code first, for scripts, or with --json the error as the API returns it.
func report(w io.Writer, err error, asJSON bool) {
	var exit *exitcode.Error
	if errors.As(err, &exit) && exit.Err == nil {
		return
	}
	var refused *wire.Error
	if !errors.As(err, &refused) {
		code := wire.Unavailable
		if exitcode.Of(err) == cli.ExitUsage {
			code = "usage"
		} else if damaged := (*disk.DamagedError)(nil); errors.As(err, &damaged) {
			code = "damaged"
		} else if exitcode.Of(err) == cli.ExitFolder {
			code = "data_folder"
		} else if errors.Is(err, context.Canceled) {
			code = "interrupted"
		}
		refused = &wire.Error{Code: code, Message: err.Error(), Retry: wire.Codes[code].Retry}
	}
	if exitcode.Of(err) != cli.ExitRefused { // a refusal names no server, and its key may look like a URL
		shown := *refused
		shown.Message = usertext.URLsIn(shown.Message)
		refused = &shown
	}
	if refused.Code == wire.NoSession {
		shown := *refused
		shown.Message = strings.Replace(shown.Message, "client.OpenLasting()", "--lasting", 1)
		refused = &shown
	}
	if refused.Code == wire.Unauthenticated && refused.Details["reason"] == "missing" {
		shown := *refused
		shown.Message += ": set " + cli.TokenVariable + ", or pass --token-file. To sign one, an operator " +
			"passes --operator-key, and a backend sets CONCLAVE_KEY and CONCLAVE_SECRET"
		refused = &shown
	}
	if refused.Code == wire.Unavailable && strings.HasSuffix(refused.Message, connectionRefused) {
		shown := *refused
		shown.Message += ", or set --server; conclave dev starts a local cluster"
		refused = &shown
	}
	if asJSON {
		line, _ := plainjson.Marshal(refused) // of strings and decoded JSON: cannot fail
		fmt.Fprintf(cli.ForJSON(w), "%s\n", line)
		return
	}
	if errors.As(err, new(*wire.Error)) { // the text of a server
		cli.PrintLine(w, "%v", refused)
	} else {
		cli.PrintLines(w, refused.Error())
	}
	if refused.Code == wire.Conflict && refused.Details["exists"] == true {
		cli.PrintLine(w, "  it is at version %v, rev %v", refused.Details["version"], refused.Details["rev"])
		if value, ok := refused.Details["value"]; ok {
			text, _ := plainjson.Marshal(value) // it was decoded from JSON
			cli.PrintLine(w, "  its value is %.200s", text)
		}
	}
}
