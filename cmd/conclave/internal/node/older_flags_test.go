package node

import (
	"testing"

	"conclave/cmd/conclave/internal/cli"
)

func TestServe_insecure_gives_up_only_what_is_not_configured(t *testing.T) {
	for want, o := range map[[3]string]*serveOptions{
		{cli.AuthNone, tlsOff, tlsOff}: {},
		{cli.AuthNone, tlsOn, tlsOff}:  {tls: tlsOptions{httpCert: "web.pem"}},
		{cli.AuthTokens, tlsOn, tlsOn}: {auth: cli.AuthTokens, tls: tlsOptions{cert: "n1.pem"}},
	} {
		o.http, o.peer, o.tls.cluster, o.tls.minVersion = "0.0.0.0:7400", "0.0.0.0:7500", "conclave", "1.3"
		if err := (&olderFlags{insecure: true}).apply(o); err != nil {
			t.Fatal(err)
		}
		if err := o.tls.check(); err != nil || [3]string{o.auth, o.tls.http, o.tls.peer} != want {
			t.Errorf("got %s, %+v, %v; want %v", o.auth, o.tls, err, want)
		}
		for _, e := range o.exposed() {
			if !e.named {
				t.Errorf("%v: serve still asks for %s", want, e.flag)
			}
		}
	}
}
