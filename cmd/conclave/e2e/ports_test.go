package e2e

import (
	"math/rand/v2"
	"net"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"testing"

	"conclave/cmd/conclave/internal/dev"
)

// The ports of these tests are below those of the TypeScript tests, and below those that the kernel gives to outgoing
// connections, which could take one while its node is down.
const lowestPort, portBlocks, portsInBlock = 10000, 100, 200

// ownPorts are the blocks of this process. It claims a block by listening on its first port until it exits, so tests in
// other processes never get the same ports.
var ownPorts struct {
	sync.Mutex
	claims    []net.Listener
	next, end int // what is left of the last block
}

// freePorts returns the first of n consecutive loopback ports on which nobody listens. It gives out each port once.
func freePorts(t *testing.T, n int) int {
	t.Helper()
	p := &ownPorts
	p.Lock()
	defer p.Unlock()
	free := 0
	for range 1000 {
		if p.next == p.end {
			first := lowestPort + portsInBlock*rand.IntN(portBlocks)
			if claim, err := new(net.ListenConfig).Listen(t.Context(), "tcp", loopbackAddr(first)); err == nil {
				p.claims, p.next, p.end, free = append(p.claims, claim), first+1, first+portsInBlock, 0
			}
			continue
		}
		usable := canListen(t, p.next)
		if p.next++; !usable {
			free = 0
			continue
		}
		if free++; free == n {
			return p.next - n
		}
	}
	t.Fatal("no free ports found")
	return 0
}

// freeDevPort returns a value for dev's --http-port. However many nodes dev runs, its page follows the ports of three.
func freeDevPort(t *testing.T) int {
	t.Helper()
	return freePorts(t, dev.Nodes+1)
}

// canListen tries a port. No other test may fork meanwhile: its child would keep the port until it calls exec, which
// on a busy machine can take longer than the start of a node.
func canListen(t *testing.T, port int) bool {
	if runtime.GOOS == "linux" { // on macOS, Listen takes this lock itself
		syscall.ForkLock.RLock()
		defer syscall.ForkLock.RUnlock()
	}
	l, err := new(net.ListenConfig).Listen(t.Context(), "tcp", loopbackAddr(port))
	if err == nil {
		l.Close()
	}
	return err == nil
}

func freeAddr(t *testing.T) string {
	t.Helper()
	return loopbackAddr(freePorts(t, 1))
}

func loopbackAddr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
