package e2e

import (
	"bufio"
	"bytes"
	"context"
	bigendian "encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"time"
)

// The hostile loads of many connections. They do what a program can do that keeps to no
// protocol: stop in the middle, read nothing, come back at once.

// crowdSize is how many connections a hostile process has open.
const crowdSize = 1000

// hostileAddr is the address that hostile clients connect from.
const hostileAddr = "127.0.0.66"

// dial connects from the load's own address.
func (h *hostility) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(h.from)}}
	return d.DialContext(ctx, network, addr)
}

// The texts are prepared beforehand, since a copy for each connection would take the time
// of the honest clients, which are in this process too.

// crowd has each of a thousand connections do something that may take five seconds, and
// connects again a second later, until the load ends. What the nodes answer does not
// matter. The connections begin one after the other.
func (h *hostility) crowd(do func(conn net.Conn, i int)) {
	var begun atomic.Int64
	for i := range crowdSize {
		h.done.Go(func() {
			time.Sleep(time.Duration(i) * 5 * time.Millisecond)
			for h.ctx.Err() == nil {
				conn, err := h.dial(h.ctx, "tcp", h.c.nodes[i%len(h.c.nodes)].http)
				if err == nil {
					stop := context.AfterFunc(h.ctx, func() { conn.Close() })
					if conn.SetDeadline(time.Now().Add(5*time.Second)) == nil {
						if begun.Add(1)%crowdSize == 0 {
							h.rounds.Add(1)
						}
						do(conn, i)
					}
					stop()
					conn.Close()
				}
				select {
				case <-time.After(time.Second):
				case <-h.ctx.Done():
				}
			}
		})
	}
	<-h.ctx.Done()
}

// request is a request for something in the load's room, without the end of its head.
func (h *hostility) request(method, path string) string {
	return fmt.Sprintf("%s /v1/rooms/%s%s HTTP/1.1\r\nHost: localhost\r\n", method, h.room, path)
}

// upgrade makes a connection a WebSocket.
func (h *hostility) upgrade(conn net.Conn) bool {
	fmt.Fprint(conn, h.request("GET", "/socket"), "Connection: Upgrade\r\nUpgrade: websocket\r\n",
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n")
	r, err := http.ReadResponse(bufio.NewReader(conn), nil)
	return err == nil && r.StatusCode == http.StatusSwitchingProtocols
}

// frame is a text frame of a client, masked with zeros.
func frame(text string) string {
	b := []byte{0x81, 0x80 | 127}
	b = bigendian.BigEndian.AppendUint64(b, uint64(len(text)))
	return string(append(b, 0, 0, 0, 0)) + text
}

// observe is a hello that needs no log entry.
var observe = frame(`{"id":1,"do":"hello","v":1,"client":"c","observe":true}`)

// large is the most of a large body or frame that a hostile client sends.
var large = strings.Repeat(" ", 1<<20)

// fill puts 900 kB into the load's room.
func (h *hostility) fill() {
	p := h.peer(0)
	for i := range 15 {
		p.ask(fmt.Sprintf(`"do":"put","key":"k%d","value":"%s"}`, i, strings.Repeat("v", 60_000)))
	}
}

func (h *hostility) stalledBodies() {
	body := fmt.Appendf(nil, "%sContent-Length: %d\r\n\r\n%s", h.request("PUT", "/stores/default/keys/k"), len(large)+1, large)
	h.crowd(func(conn net.Conn, _ int) {
		_, _ = conn.Write(body)
		_, _ = io.Copy(io.Discard, conn)
	})
}

// stalledFrames: half of the sockets stop before hello, the others behind it.
func (h *hostility) stalledFrames() {
	early, late := []byte(frame(large[:32<<10])), []byte(observe+frame(large))
	h.crowd(func(conn net.Conn, i int) {
		if !h.upgrade(conn) {
			return
		}
		text := [2][]byte{early, late}[i%2]
		_, _ = conn.Write(text[:len(text)-1])
		_, _ = io.Copy(io.Discard, conn)
	})
}

// unreadAnswers: pages of a megabyte over HTTP and over sockets, snapshots, and requests
// that wait behind them.
func (h *hostility) unreadAnswers() {
	h.fill()
	pages := []byte(strings.Repeat(h.request("GET", "/stores/default")+"\r\n", 10))
	var asks [2][]byte
	for i, do := range []string{`"list"`, `"watch","watch":[{}]`} {
		asks[i] = []byte(observe)
		for id := range 10 {
			asks[i] = append(asks[i], frame(fmt.Sprintf(`{"id":%d,"do":%s%s}`, id+2, do, large[:30<<10]))...)
		}
	}
	h.crowd(func(conn net.Conn, i int) {
		if i%3 == 0 {
			_, _ = conn.Write(pages)
		} else if h.upgrade(conn) {
			_, _ = conn.Write(asks[i%2])
		}
		select {
		case <-time.After(4 * time.Second):
		case <-h.ctx.Done():
		}
	})
}

func (h *hostility) endlessHeads() {
	head := []byte(h.request("GET", "") + "X-Long: " + large[:30<<10])
	h.crowd(func(conn net.Conn, _ int) {
		_, _ = conn.Write(head)
		_, _ = io.Copy(io.Discard, conn)
	})
}

func (h *hostility) reads() {
	h.fill()
	h.crowd(func(conn net.Conn, i int) {
		request := h.request("GET", "/stores/default") + "\r\n"
		if i%2 == 0 {
			request = "GET /metrics HTTP/1.1\r\nHost: localhost\r\n\r\n"
		}
		for answers := bufio.NewReader(conn); ; {
			if _, err := io.WriteString(conn, request); err != nil {
				return
			}
			r, err := http.ReadResponse(answers, nil)
			if err != nil {
				return
			}
			if _, err := io.Copy(io.Discard, r.Body); err != nil {
				return
			}
		}
	})
}

// pipelines: thirty sockets of which each always has the next hundreds of requests ready.
func (h *hostility) pipelines() {
	h.peer(0).ask(`"do":"put","key":"k","value":1}`)
	texts := []byte(observe)
	for id := range 5_000 {
		texts = append(texts, frame(fmt.Sprintf(`{"id":%d,"do":"get","key":"k"}`, id+2))...)
	}
	for i := range 30 {
		h.done.Go(func() {
			for h.ctx.Err() == nil {
				conn, err := h.dial(h.ctx, "tcp", h.c.nodes[i%len(h.c.nodes)].http)
				if err != nil {
					continue
				}
				stop := context.AfterFunc(h.ctx, func() { conn.Close() })
				if h.upgrade(conn) {
					go func() { _, _ = conn.Write(texts) }()
					answers, b := 0, make([]byte, 64<<10)
					for answers < 5_000 {
						n, err := conn.Read(b)
						if err != nil {
							break
						}
						answers += bytes.Count(b[:n], []byte{0x81}) // the first byte of a frame
					}
					h.rounds.Add(1)
				}
				stop()
				conn.Close()
			}
		})
	}
	<-h.ctx.Done()
}

func (h *hostility) visits() {
	h.crowd(func(conn net.Conn, i int) {
		if h.upgrade(conn) {
			fmt.Fprint(conn, frame(fmt.Sprintf(`{"id":1,"do":"hello","v":1,"client":"c%d-%d"}`, i, time.Now().UnixNano())),
				frame(`{"id":2,"do":"leave"}`))
			_, _ = io.Copy(io.Discard, conn)
		}
	})
}

// visitOften is what honest guests do: one after the other joins, watches, writes, reads
// and leaves.
func (h *hostility) visitOften() {
	for i := 0; h.ctx.Err() == nil; i++ {
		p := h.peer(i)
		if p == nil {
			return
		}
		p.ask(`"do":"watch","watch":[{}]}`)
		p.ask(`"do":"put","key":"guest","value":1}`)
		p.ask(`"do":"list"}`)
		p.say(`"do":"leave"}`)
		h.rounds.Add(1)
		select {
		case <-time.After(100 * time.Millisecond):
		case <-h.ctx.Done():
		}
	}
}

// requests has each connection send a request every few seconds. The body is the same for
// all; path and headers may differ.
func (h *hostility) requests(method, body string, target func(n int64) (path, headers string)) {
	var sent atomic.Int64
	text := []byte(body)
	h.crowd(func(conn net.Conn, _ int) {
		path, headers := target(sent.Add(1))
		head := fmt.Appendf(nil, "%s /v1/rooms/%s%s HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n%s\r\n",
			method, h.room, path, len(text), headers)
		if _, err := (&net.Buffers{head, text}).WriteTo(conn); err != nil {
			return
		}
		if r, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
			_, _ = io.Copy(io.Discard, r.Body)
		}
		select {
		case <-time.After(3 * time.Second):
		case <-h.ctx.Done():
		}
	})
}

// anotherRoom is a path that makes another room of each request.
func anotherRoom(n int64) (path, headers string) { return fmt.Sprint("-", n), "" }

func (h *hostility) rooms() {
	value := strings.Repeat("v", 60_000)
	h.requests("PUT", fmt.Sprintf(`{"stores":{"default":{"a":%q}}}`, value), anotherRoom)
}

func (h *hostility) emptyStores() {
	var stores []string
	for i := range 5_000 {
		stores = append(stores, fmt.Sprintf(`"s%d":{}`, i))
	}
	h.requests("PUT", `{"stores":{`+strings.Join(stores, ",")+`}}`, anotherRoom)
}

func (h *hostility) appends() {
	h.peer(0).ask(`"do":"put","key":"list","value":["` + strings.Repeat("v", 60_000) + `"]}`)
	h.requests("POST", `{"then":[{"do":"append","key":"list","values":["n"],"unique":true}]}`,
		func(n int64) (path, headers string) { return "/txn", fmt.Sprintf("Idempotency-Key: %d\r\n", n) })
}

func (h *hostility) lateExpiries() {
	p := h.peer(0)
	puts := txn(126, func(i int) string { return fmt.Sprintf(`{"do":"put","key":"k%d","value":1,"ttl_ms":31536000000}`, i) })
	deletes := txn(126, func(i int) string { return fmt.Sprintf(`{"do":"delete","key":"k%d"}`, i) })
	h.each(10*time.Millisecond, func() { p.say(puts); p.say(deletes) })
}

func (h *hostility) recipients() {
	var names []string
	for i := range 1_000 {
		names = append(names, fmt.Sprintf(`"name-%d"`, i))
	}
	h.peer(0)
	h.requests("POST", `{"topic":"t","data":1,"to":{"refs":[`+strings.Join(names, ",")+`]}}`,
		func(int64) (path, headers string) { return "/messages", "" })
}
