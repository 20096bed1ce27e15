package dev

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"conclave/cmd/conclave/internal/cli"
)

// peersFile is the file in the data directory that lists the addresses at which the nodes last knew each other.
const peersFile = "peers"

// LoopbackAddr returns the address of a port on 127.0.0.1.
func LoopbackAddr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// portPicker checks that ports are free. It holds them until release, so that port 0 never gives the same one twice.
type portPicker struct{ held []net.Listener }

// pick returns the address at an offset from the port of a flag, or any free address if that port is 0.
func (p *portPicker) pick(flag string, first, offset int) (string, error) {
	if first < 0 || first+Nodes >= 1<<16 {
		return "", cli.Usagef("--%s: want a port from 1 to %d, or 0 for free ports, got %d", flag, 1<<16-Nodes-1, first)
	}
	if first == 0 {
		offset = 0
	}
	return p.hold(LoopbackAddr(first + offset))
}

// hold listens on an address, and returns it with the port that it has got.
func (p *portPicker) hold(addr string) (string, error) {
	l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", addr)
	if err != nil {
		return "", fmt.Errorf("%w (is another dev running? Stop it, or set both --http-port and --peer-port)", err)
	}
	p.held = append(p.held, l)
	return l.Addr().String(), nil
}

func (p *portPicker) release() {
	for _, l := range p.held {
		_ = l.Close() // nobody has connected
	}
}

// addresses returns the nodes and the address of the page, after a check that their ports are free.
func (o *options) addresses() (nodes []*devNode, page string, err error) {
	former, err := o.formerPeers()
	if err != nil {
		return nil, "", err
	}
	var ports portPicker
	defer ports.release()
	for i := range o.nodes {
		node := &devNode{id: fmt.Sprintf("n%d", i+1)}
		if o.peerPort == 0 && len(former) == o.nodes {
			node.peer, err = ports.hold(former[i])
		} else {
			node.peer, err = ports.pick("peer-port", o.peerPort, i)
		}
		if err != nil {
			return nil, "", err
		}
		nodes = append(nodes, node)
	}
	// These come second, so that a free port is never one of the former peer ports.
	for i, node := range nodes {
		if node.http, err = ports.pick("http-port", o.httpPort, i); err != nil {
			return nil, "", err
		}
	}
	page = LoopbackAddr(o.httpPort + Nodes)
	if o.httpPort == 0 {
		page, err = ports.pick("http-port", 0, 0)
	}
	return nodes, page, err
}

// formerPeers returns the peer addresses of the last run with this data directory, if there was one.
//
// dev accepts a copied directory, because it starts all nodes from the same copy. But those nodes first call their
// former addresses, so the original cluster must not be running there.
func (o *options) formerPeers() ([]string, error) {
	if o.data == "" {
		return nil, nil
	}
	had := 0
	for exists(filepath.Join(o.data, fmt.Sprintf("n%d", had+1))) {
		had++
	}
	text, err := os.ReadFile(filepath.Join(o.data, peersFile))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	peers := strings.Fields(string(text))
	if had == 0 {
		return nil, nil
	}
	if had = max(had, len(peers)); had != o.nodes {
		return nil, cli.Usagef("%s has the data of another number of nodes: pass --nodes %d, or delete it", o.data, had)
	}
	for _, addr := range peers {
		l, err := new(net.ListenConfig).Listen(context.Background(), "tcp", addr)
		if err != nil {
			return nil, fmt.Errorf("%w (is another dev running with %s, or with the directory that it was copied from? "+
				"Stop that one first, or delete the copy to start with empty rooms)", err, o.data)
		}
		_ = l.Close() // nobody has connected
	}
	return peers, nil
}

func peerAddrs(nodes []*devNode) (addrs []string) {
	for _, n := range nodes {
		addrs = append(addrs, n.peer)
	}
	return addrs
}

func savePeers(data string, nodes []*devNode) error {
	return os.WriteFile(filepath.Join(data, peersFile), []byte(strings.Join(peerAddrs(nodes), "\n")+"\n"), 0o600)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
