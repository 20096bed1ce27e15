package tcp

import (
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/hashicorp/raft"

	"conclave/cluster"
)

// Every connection between nodes begins with a handshake. The dialler sends a hello, the acceptor answers with a
// welcome:
//
//	hello    magic(4) version(1) kind(1)   node(str) dir(str) want(str) cluster(str)
//	welcome  magic(4) version(1) status(1) node(str) dir(str) cluster(str)
//
// A str is one byte for the length, then the text, so a handshake has at most 1,030 bytes. want is the server id that
// the dialler wants to reach. If another node has that address now, or the same node with another data folder, the
// connection is refused before any request. So it is if the nodes belong to clusters of different names. TLS, below the
// handshake, decides who may connect at all.
const (
	handshakeMagic   = "CNCV" // neither the start of a TLS record nor of an HTTP request
	handshakeVersion = 2

	maxName = 255 // bytes of a str
)

// connKind says what a connection is for.
type connKind byte

const (
	kindRaft    connKind = 1 // raft's requests, to a known server
	kindChannel connKind = 2 // the node channel, to a known server
	kindDial    connKind = 3 // the node channel, to the node at an address, whoever it is
)

func (k connKind) String() string {
	switch k {
	case kindRaft:
		return "raft connection"
	case kindChannel:
		return "channel connection"
	case kindDial:
		return "first contact"
	}
	return fmt.Sprintf("connection of kind %d", byte(k))
}

// connStatus is the answer to a hello.
type connStatus byte

const (
	statusWelcome    connStatus = 0
	statusWrongPeer  connStatus = 1 // this is not the wanted node
	statusNotSpoken  connStatus = 2 // this node does not know the version or the kind
	statusBadRequest connStatus = 3 // this kind must, or must not, name a wanted node
	statusNotOurs    connStatus = 4 // the nodes belong to different clusters
)

func (s connStatus) String() string {
	switch s {
	case statusWelcome:
		return "welcome"
	case statusWrongPeer:
		return "wrong peer"
	case statusNotSpoken:
		return "version or kind not spoken"
	case statusBadRequest:
		return "kind does not match what is wanted"
	case statusNotOurs:
		return "another cluster"
	}
	return fmt.Sprintf("status %d", byte(s))
}

// WrongPeerError says that another node than the wanted one answers at an address, or the same node with another data
// folder.
type WrongPeerError struct {
	Addr string
	Want raft.ServerID
	Got  cluster.Identity
}

func (e *WrongPeerError) Error() string {
	return fmt.Sprintf("wanted %s at %s, %s responds", e.Want, e.Addr, e.Got.ServerID())
}

type hello struct {
	version byte // as read; append writes this program's version
	kind    connKind
	from    cluster.Identity
	want    raft.ServerID
	cluster string // its name
}

type welcome struct {
	status  connStatus
	from    cluster.Identity
	cluster string
}

var (
	errNotAPeer  = errors.New("not a peer's handshake")
	errCannotMix = errors.New("runs a version that cannot be mixed with this one: " +
		"stop all nodes, then start them with this version")
	errTLS = errors.New("it uses TLS, and this node does not (--cert)")
)

// tlsRecord is the first byte of a TLS connection.
const tlsRecord = 22

// checkIdentity returns an error if an identity does not fit into a handshake.
func checkIdentity(i cluster.Identity) error {
	if i.Node == "" || i.Dir == "" || len(i.ServerID()) > maxName {
		return fmt.Errorf("identity %q has an empty part or is too long", i.ServerID())
	}
	return nil
}

func (h hello) append(b []byte) []byte {
	b = append(b, handshakeMagic...)
	b = append(b, handshakeVersion, byte(h.kind))
	return appendStrings(b, h.from.Node, h.from.Dir, string(h.want), h.cluster)
}

func (w welcome) append(b []byte) []byte {
	b = append(b, handshakeMagic...)
	b = append(b, handshakeVersion, byte(w.status))
	return appendStrings(b, w.from.Node, w.from.Dir, w.cluster)
}

// readHello reads exactly one hello. Later versions of the protocol must begin in the same way, so that this version
// can answer them.
func readHello(r io.Reader) (hello, error) {
	version, kind, s, err := readHandshake(r, 4)
	if err != nil {
		return hello{}, err
	}
	from := cluster.Identity{Node: s[0], Dir: s[1]}
	h := hello{version: version, kind: connKind(kind), from: from, want: raft.ServerID(s[2]), cluster: s[3]}
	return h, checkIdentity(h.from)
}

func readWelcome(r io.Reader) (welcome, error) {
	_, status, s, err := readHandshake(r, 3)
	if err != nil {
		return welcome{}, err
	}
	w := welcome{status: connStatus(status), from: cluster.Identity{Node: s[0], Dir: s[1]}, cluster: s[2]}
	return w, checkIdentity(w.from)
}

// readHandshake reads a hello or a welcome and not one byte more, since what follows belongs to the connection.
func readHandshake(r io.Reader, count int) (version, second byte, s []string, err error) {
	var head [len(handshakeMagic) + 2]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, 0, nil, err
	}
	if head[0] == tlsRecord {
		return 0, 0, nil, errTLS
	}
	if string(head[:len(handshakeMagic)]) != handshakeMagic {
		return 0, 0, nil, errNotAPeer
	}
	for range count {
		var length [1]byte
		if _, err := io.ReadFull(r, length[:]); err != nil {
			return 0, 0, nil, err
		}
		text := make([]byte, length[0])
		if _, err := io.ReadFull(r, text); err != nil {
			return 0, 0, nil, err
		}
		s = append(s, string(text))
		if head[len(head)-2] < handshakeVersion { // of the release 3b41128, which sends fewer texts
			return 0, 0, nil, fmt.Errorf("%q %w", s[0], errCannotMix)
		}
	}
	return head[len(head)-2], head[len(head)-1], s, nil
}

// answerHello returns the answer to a hello of the node self, which belongs to the cluster of that name.
func answerHello(h hello, self cluster.Identity, name string) welcome {
	status := statusWelcome
	switch {
	case h.version != handshakeVersion || h.kind < kindRaft || h.kind > kindDial:
		status = statusNotSpoken
	case h.cluster != name:
		status = statusNotOurs
	case (h.kind == kindDial) != (h.want == ""):
		status = statusBadRequest
	case h.want != "" && h.want != self.ServerID():
		status = statusWrongPeer
	}
	return welcome{status, self, name}
}

// dialHandshake makes the dialler's side of the handshake, and returns the identity of the node that answers.
func dialHandshake(conn io.ReadWriter, h hello, addr string) (cluster.Identity, error) {
	if _, err := conn.Write(h.append(nil)); err != nil {
		return cluster.Identity{}, fmt.Errorf("send handshake: %w", cause(err))
	}
	w, err := readWelcome(conn)
	if err != nil {
		return cluster.Identity{}, fmt.Errorf("read handshake: %w", cause(err))
	}
	switch {
	case w.status == statusNotOurs, w.status == statusWelcome && w.cluster != h.cluster:
		return w.from, fmt.Errorf("%s belongs to the cluster %q, and this node to %q (--cluster)", w.from.Node,
			w.cluster, h.cluster)
	case w.status == statusWrongPeer, w.status == statusWelcome && h.want != "" && w.from.ServerID() != h.want:
		return w.from, &WrongPeerError{Addr: addr, Want: h.want, Got: w.from}
	case w.status != statusWelcome:
		return w.from, fmt.Errorf("%s refused by %s: %s", h.kind, w.from.ServerID(), w.status)
	}
	return w.from, nil
}

// cause returns a network error without its addresses. So its text is the same each time, and is logged once.
func cause(err error) error {
	if op, ok := err.(*net.OpError); ok && op.Addr != nil {
		return op.Err
	}
	return err
}

// appendStrings appends strings of at most maxName bytes. checkIdentity ensures this for identities, Network.dial for
// wanted server ids.
func appendStrings(b []byte, s ...string) []byte {
	for _, s := range s {
		b = append(b, byte(len(s)))
		b = append(b, s...)
	}
	return b
}
