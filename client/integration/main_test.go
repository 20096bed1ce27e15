// Package integration tests the Go client against real nodes, and has its examples.
//
// These tests import the server, so they must stay out of package client: `go mod tidy` follows the tests of every
// package that an app imports, and would put the server's dependencies into the app's go.sum.
package integration

import (
	"os"
	"testing"

	"conclave/internal/memnet"
)

func TestMain(m *testing.M) {
	memnet.RefuseDefaultTransport()
	os.Exit(m.Run())
}
