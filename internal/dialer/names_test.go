package dialer

import (
	"context"
	"errors"
	"net"
	"testing"
	"time"
)

// The response codes of RFC 1035.
const (
	servFail = 2
	nxDomain = 3
)

// refuseQuery answers a query for IPv4 addresses with NXDOMAIN, and one for IPv6 addresses with the given code.
func refuseQuery(conn net.Conn, codeForIPv6 byte) {
	defer conn.Close()
	const flags, question, typeAAAA = 4, 14, 28 // a message on a stream begins with two bytes for its length
	message := make([]byte, 512)
	n, _ := conn.Read(message)
	end := question
	for message[end] != 0 {
		end++
	}
	message[flags] |= 0x80 // a response
	message[flags+1] = nxDomain
	if message[end+2] == typeAAAA {
		time.Sleep(10 * time.Millisecond) // a lenient resolver reports the first error
		message[flags+1] = codeForIPv6
	}
	_, _ = conn.Write(message[:n])
}

// A test cannot set the search domains, but the resolver hides the failure of one address family in the same way.
func TestLookUp_ANameIsGoneOnlyIfNoQueryHasFailed(t *testing.T) {
	for code, want := range map[byte]bool{servFail: false, nxDomain: true} {
		resolver := &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go refuseQuery(far, code)
			return near, nil
		}}
		_, err := lookUpWith(t.Context(), resolver, "n1.conclave.test.")
		if dns, ok := errors.AsType[*net.DNSError](err); !ok || dns.IsNotFound != want {
			t.Errorf("with the code %d: got %v", code, err)
		}
	}
}
