package e2e

import (
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
)

// ofRoute is the shape in the names of routeLoads.
const ofRoute = "a route"

// largeRooms together exceed the memory that a node keeps for slow readers.
const largeRooms = 14

// routeLoads are for the routes that carry many requests or rooms, or a response of any size.
var routeLoads = map[string]func(*generatedLoad){
	"batches of long lists": func(l *generatedLoad) {
		l.stall(64, http.MethodPost, "/v1/batch", batchOf(60,
			`"method":"PATCH","path":"/v1/rooms/r/stores/default/keys/k","body":{"remove":[`+joined(10_000, always("{}"))+`]}`))
	},
	"batches of large reads": func(l *generatedLoad) {
		l.stall(200, http.MethodPost, "/v1/batch",
			batchOf(256, `"method":"GET","path":"/v1/rooms/r/stores/default/keys/list"`))
	},
	"streams of a prefix": func(l *generatedLoad) {
		l.stall(64, http.MethodGet, "/v1/events", "")
		for i := range largeRooms {
			l.replaceLargeRoom(fmt.Sprint("r", i), i)
		}
	},
	"whole lists": func(l *generatedLoad) {
		for i := range largeRooms {
			l.replaceLargeRoom("large", i)
			l.stall(2, http.MethodGet, "/v1/rooms/large/stores/default?all", "")
		}
	},
}

func batchOf(parts int, fields string) string {
	return `{"requests":[` + joined(parts, always("{"+fields+"}")) + `]}`
}

// replaceLargeRoom ends the room of the previous step, and opens one with 1.8 MB.
func (l *generatedLoad) replaceLargeRoom(room string, step int) {
	for previous := range l.sessions {
		if previous != "r" {
			l.ask(http.MethodDelete, "/v1/rooms/"+previous, "")
			delete(l.sessions, previous)
		}
	}
	l.sessions[room] = ""
	l.ask(http.MethodPut, "/v1/rooms/"+room, `{"idle_timeout_ms":3600000,"profile":"large"}`)
	value := quotedText(60_000 + step)
	l.ask(http.MethodPatch, "/v1/rooms/"+room+"/stores/default",
		`{"set":{`+joined(30, func(i int) string { return fmt.Sprintf(`"%d":%s`, i, value) })+`}}`)
}

// stall sends a request on so many connections at once, and reads none of the responses.
func (l *generatedLoad) stall(connections int, method, path, body string) {
	var sending sync.WaitGroup
	for range connections {
		conn, err := new(net.Dialer).DialContext(l.t.Context(), "tcp", l.node.http)
		if err != nil {
			l.t.Fatal(err)
		}
		l.t.Cleanup(func() { conn.Close() })
		l.sockets++
		request, _ := http.NewRequestWithContext(l.t.Context(), method, l.node.url()+path, strings.NewReader(body))
		sending.Go(func() { _ = request.Write(conn) }) // the node may close the connection
	}
	sending.Wait()
}
