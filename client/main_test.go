package client

import (
	"os"
	"testing"

	"conclave/internal/memnet"
)

func TestMain(m *testing.M) {
	memnet.RefuseDefaultTransport()
	os.Exit(m.Run())
}
