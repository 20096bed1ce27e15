package api

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/cluster/cert"
	"conclave/internal/memnet"
)

// With this variable set to "on", the servers on real sockets use TLS. With "optional" they accept clients without it,
// too. A bubble would hang: a TLS connection holds a mutex while a write is blocked.
const variableTLS = "TLS"

// certificate is that of the servers of tests. Their clients do not verify it.
var certificate *cert.Certificate

func TestMain(m *testing.M) {
	websocket.DefaultDialer.NetDialContext = memnet.RefuseDefaultTransport()
	os.Exit(func() int {
		dir, err := os.MkdirTemp("", "conclave-api-")
		if err != nil {
			panic(err)
		}
		defer os.RemoveAll(dir)
		ca, err := cert.NewAuthority("conclave", time.Now())
		if err != nil {
			panic(err)
		}
		text, err := ca.Issue("n1", nil, nil, time.Now())
		if err != nil {
			panic(err)
		}
		path := filepath.Join(dir, "n1.pem")
		if err := os.WriteFile(path, text, 0o600); err != nil {
			panic(err)
		}
		if certificate, err = cert.OpenPair(path, path, nil); err != nil {
			panic(err)
		}
		return m.Run()
	}())
}
