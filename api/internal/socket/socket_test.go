package socket

import (
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/internal/memnet"
)

// A bug in what serves one connection ends that connection, not the node.
func TestSocket_APanicOfTheWriterOrATaskEndsOnlyItsConnection(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s := newServer(t)
		other := s.join("r")
		for _, plant := range []func(k *Socket){
			func(k *Socket) { k.push(item{send: func() error { panic("planted") }}) },
			func(k *Socket) { k.start(func() { panic("planted") }) },
		} {
			p, began := s.join("r"), time.Now()
			plant(p.socket)
			var err error
			for err == nil {
				_, _, err = p.ReadMessage()
			}
			if websocket.IsCloseError(err, websocket.CloseNormalClosure) || time.Since(began) > time.Second {
				t.Errorf("%v after %v, want a code after which the client comes back, at once", err, time.Since(began))
			}
			other.must(`"do":"put","key":"k","value":1`)
		}
	})
}
