package e2e

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
)

// story is what the clients of one room did with some version, and what they were told. Every later version must tell
// the same. It is written in requests and frames, so that it does not depend on today's client.
type story struct {
	Room    string
	Writes  []*storyRequest // each has an Idempotency-Key, so a repeat gets the same answer
	Reads   []*storyRequest // of all that the room had in the end
	Sockets []*storySocket
	Fenced  string            // the path of a write under a lock over HTTP
	Bot     map[string]string // the headers of a peer over HTTP
	Rev     float64           // the highest that a client was told
}

type storyRequest struct {
	Method, Path, Body string
	Header             map[string]string
	Status             int
	Answer             map[string]any
}

type storySocket struct {
	Client, Session, Peer, Key string
	LastID                     int
	Fence                      float64 // of the lock on the key Client
	Frames                     []string
	Answers                    []map[string]any

	ws *websocket.Conn
}

// tellStory uses all that leaves something in a room. It calls midway with all sockets closed.
func tellStory(n *testNode, room string, midway func()) *story {
	s := &story{Room: room, Sockets: []*storySocket{{Client: "ada"}, {Client: "bob"}}}
	const hour, keys = `"ttl_ms":3600000`, "/stores/default/keys/"
	s.ask(n, 201, "PUT", "", "{}", nil) // a session that has ended
	s.ask(n, 200, "DELETE", "", "", nil)
	opened := s.ask(n, 201, "PUT", "", `{"grace_ms":600000,"stores":{"votes":{"a":[1.50,null]}}}`, nil).Answer
	write := func(status int, method, path, body string) map[string]any {
		header := map[string]string{"Idempotency-Key": rand.Text(), "Conclave-Session": opened["session"].(string)}
		s.Writes = append(s.Writes, s.ask(n, status, method, path, body, header))
		return s.Writes[len(s.Writes)-1].Answer
	}
	bot := s.ask(n, 201, "POST", "/peers", `{"name":"bot",`+hour+`}`, nil).Answer
	s.Bot = map[string]string{"Conclave-Peer": bot["peer"].(string), "Conclave-Peer-Key": bot["resume_key"].(string)}
	fence := write(200, "POST", "/locks/default/stage", `{"owner":"eve",`+hour+`}`)["fence"]
	s.Fenced = fmt.Sprintf("%sstage?owner=eve&fence=%.0f", keys, fence)

	for _, half := range []string{"early", "late"} {
		write(201, "PUT", keys+half+"?ttl_ms=3600000&bind="+s.Bot["Conclave-Peer"], `{"text":"Größe 1.50 €"}`)
		write(412, "PUT", keys+half+"?if_version=7", "1")
		write(423, "PUT", keys+"stage", `"intruder"`)
		write(200, "PATCH", "/stores/votes/keys/a", `{"append":["`+half+`"]}`)
		write(200, "POST", "/locks/default/seats", `{"owner":"`+half+`","permits":2,`+hour+`}`)
		write(200, "POST", "/messages", `{"topic":"chat","data":1}`)
		for _, k := range s.Sockets {
			k.connect(n, room)
			k.play(n.t, half+"/"+k.Client)
			k.ws.Close()
		}
		guest := &storySocket{Client: half}
		guest.connect(n, room)
		guest.must(n.t, `"do":"put","key":"guest","value":1,"bind":true`)
		guest.must(n.t, `"do":"acquire","key":"door"`)
		guest.must(n.t, `"do":"leave"`)
		guest.ws.Close()
		s.repeat(n)
		if half == "early" {
			midway()
		}
	}
	s.Rev = write(200, "PATCH", keys+"sum", `{"add":1e20}`)["rev"].(float64)
	for _, path := range []string{"", "/stores/default", "/stores/votes", "/locks", "/peers"} {
		read := s.ask(n, 200, "GET", path, "", nil)
		delete(read.Answer, "rev") // of the cluster, which goes on
		s.Reads = append(s.Reads, read)
	}
	return s
}

// play makes the writes of a browser, on keys that begin with key.
func (k *storySocket) play(t *testing.T, key string) {
	if k.Fence == 0 {
		k.Fence = k.must(t, `"do":"acquire","key":%q,"data":1`, k.Client)["fence"].(float64)
		k.must(t, `"do":"acquire","key":"doc","mode":"shared"`)
	}
	k.must(t, `"do":"put","key":%q,"value":%q,"fence":%.0f`, k.Client, key, k.Fence)
	rev := k.must(t, `"do":"put","key":%q,"value":{"a":[1]},"bind":true,"if":{"absent":true}`, key)["rev"]
	k.must(t, `"do":"patch","key":%q,"merge":{"b":2},"if":{"rev":%.0f}`, key, rev)
	k.must(t, `"do":"patch","key":%q,"ops":[{"op":"add","path":"/a/-","value":3}]`, key)
	k.must(t, `"do":"append","key":"chat","values":["hi",%q],"unique":true`, key)
	k.must(t, `"do":"merge","store":"votes","set":{%q:1}`, key)
	for range 2 { // both branches
		k.must(t, `"do":"txn","if":[{"key":"flag","absent":true}],"else":[{"do":"delete","key":"flag"}],`+
			`"then":[{"do":"put","key":"flag","value":1},{"do":"add","key":"sum","by":0.1}]`)
	}
	k.must(t, `"do":"set_self","data":%q`, key)
}

// check compares the room with what its clients were told, and lets them go on. It leaves the room as it is.
func (s *story) check(n *testNode) {
	n.t.Helper()
	s.repeat(n)
	for _, r := range s.Reads {
		// Since 41fff5e a lock over HTTP does not show its owner's name. The write with Fenced checks it.
		sameAnswer(n.t, s.Room+r.Path, s.ask(n, 200, "GET", r.Path, "", nil).Answer, r.Answer,
			"expires_in_ms", "state", "owner")
	}
	s.ask(n, 200, "PUT", "/peers/"+s.Bot["Conclave-Peer"]+"/alive", "", s.Bot)
	rev := s.ask(n, 201, "PUT", s.Fenced, "1", nil).Answer["rev"].(float64)
	if rev <= s.Rev {
		n.t.Errorf("%s: a write has the revision %v, and %v was given out before", s.Room, rev, s.Rev)
	}
	s.Rev = s.ask(n, 200, "DELETE", s.Fenced, "", nil).Answer["rev"].(float64)
}

// repeat resumes all peers, and sends all writes again. A repeat need not have the values of the first answer.
func (s *story) repeat(n *testNode) {
	n.t.Helper()
	for _, w := range s.Writes {
		got := s.ask(n, w.Status, w.Method, w.Path, w.Body, w.Header).Answer
		sameAnswer(n.t, s.Room+w.Path, got, w.Answer, "value", "expires_in_ms", "owner", "title", "detail")
	}
	for _, k := range s.Sockets {
		k.connect(n, s.Room)
		for i, frame := range k.Frames {
			sameAnswer(n.t, frame, k.send(n.t, frame), k.Answers[i], "value")
		}
		k.ws.Close()
	}
}

// sameAnswer checks that got has all that want has, except the members of some names. Answers may have new members.
func sameAnswer(t *testing.T, at string, got, want any, except ...string) {
	t.Helper()
	same := false
	switch want := want.(type) {
	case map[string]any:
		members, ok := got.(map[string]any)
		same = ok && (!strings.Contains(at, ".value") || len(members) == len(want))
		for name := range want {
			if same && !slices.Contains(except, name) {
				sameAnswer(t, at+"."+name, members[name], want[name], except...)
			}
		}
	case []any:
		items, ok := got.([]any)
		same = ok && len(items) == len(want)
		for i := 0; same && i < len(want); i++ {
			sameAnswer(t, fmt.Sprintf("%s[%d]", at, i), items[i], want[i], except...)
		}
	default:
		same = got == want
	}
	if !same {
		t.Errorf("%s: got %v, want %v", at, got, want)
	}
}

// ask sends a request about the room, whose answer must have the status.
func (s *story) ask(n *testNode, status int, method, path, body string, header map[string]string) *storyRequest {
	n.t.Helper()
	req, err := http.NewRequestWithContext(n.t.Context(), method, n.url()+"/v1/rooms/"+s.Room+path,
		strings.NewReader(body))
	noError(n.t, err)
	req.Close = true // the node may be another process next time
	req.Header.Set("Content-Type", "application/json")
	for name, value := range header {
		req.Header.Set(name, value)
	}
	res, err := (&http.Client{Timeout: patience}).Do(req)
	noError(n.t, err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	r := &storyRequest{Method: method, Path: path, Body: body, Header: header, Status: status}
	if err != nil || res.StatusCode != status || json.Unmarshal(text, &r.Answer) != nil {
		n.t.Fatalf("%s %s: got %d %s, %v; want %d", method, req.URL, res.StatusCode, text, err, status)
	}
	return r
}

// connect joins the room. From the second time on it must resume as the same peer.
func (k *storySocket) connect(n *testNode, room string) {
	n.t.Helper()
	dialer := websocket.Dialer{TLSClientConfig: n.trusted(), HandshakeTimeout: patience}
	ws, _, err := dialer.Dial("ws"+strings.TrimPrefix(n.url(), "http")+"/v1/rooms/"+room+"/socket", nil)
	noError(n.t, err)
	k.ws = ws
	who := fmt.Sprintf(`"name":%q`, k.Client)
	if k.Peer != "" {
		who = fmt.Sprintf(`"resume":{"session":%q,"peer":%q,"key":%q}`, k.Session, k.Peer, k.Key)
	}
	k.LastID++
	ok := k.send(n.t, fmt.Sprintf(`{"id":%d,"do":"hello","v":1,"client":%q,%s}`, k.LastID, k.Client, who))
	if k.Peer != "" && ok["peer"] != k.Peer {
		n.t.Fatalf("%s does not resume as %s: %v", k.Client, k.Peer, ok)
	}
	k.Session, k.Peer, k.Key = ok["session"].(string), ok["peer"].(string), ok["resume_key"].(string)
}

// must sends a new request with these members, and keeps it with its answer.
func (k *storySocket) must(t *testing.T, format string, args ...any) map[string]any {
	t.Helper()
	k.LastID++
	frame := fmt.Sprintf(`{"id":%d,%s}`, k.LastID, fmt.Sprintf(format, args...))
	ok := k.send(t, frame)
	k.Frames, k.Answers = append(k.Frames, frame), append(k.Answers, ok)
	return ok
}

// send returns the answer to a frame, which must not be an error.
func (k *storySocket) send(t *testing.T, frame string) map[string]any {
	t.Helper()
	noError(t, k.ws.SetReadDeadline(time.Now().Add(patience)))
	noError(t, k.ws.WriteMessage(websocket.TextMessage, []byte(frame)))
	for {
		var got struct{ OK, Error map[string]any }
		if err := k.ws.ReadJSON(&got); err != nil || got.Error != nil {
			t.Fatalf("%s: %v, %v", frame, got.Error, err)
		}
		if got.OK != nil {
			return got.OK
		}
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
