package node

import (
	"cmp"

	"github.com/spf13/pflag"

	"conclave/cmd/conclave/internal/cli"
)

// olderFlags are flags of serve in version 3b41128. They work, but the help does not offer them.
type olderFlags struct {
	insecure bool
	logStore string
}

func (o *olderFlags) flags(f *pflag.FlagSet) {
	f.BoolVar(&o.insecure, "insecure", false, "shorthand for --auth none --tls off --peer-tls off")
	f.StringVar(&o.logStore, "log-store", "bolt", "bolt or wal; has no effect, and is accepted for compatibility")
	f.Lookup("insecure").Hidden, f.Lookup("log-store").Hidden = true, true
}

// apply sets the flags that these stand for. --insecure never turns off tokens or certificates that are configured.
func (o *olderFlags) apply(to *serveOptions) error {
	if o.logStore != "" && o.logStore != "bolt" && o.logStore != "wal" {
		return cli.Usagef("--log-store: want bolt or wal, got %q; you can leave the flag out", o.logStore)
	}
	if !o.insecure {
		return nil
	}
	to.auth = cmp.Or(to.auth, cli.AuthNone)
	if to.tls.cert == "" {
		to.tls.peer = cmp.Or(to.tls.peer, tlsOff)
	}
	if to.tls.cert == "" && to.tls.httpCert == "" {
		to.tls.http = cmp.Or(to.tls.http, tlsOff)
	}
	return nil
}
