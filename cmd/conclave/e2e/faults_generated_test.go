package e2e

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/internal/tier"
)

// Each generated load gets a node of its own with these limits.
const (
	generatedStateBytes    = 32 << 20
	generatedRequestMemory = 16 << 20
)

// The node charges commands in bytes of work and in writes, which stand for this much CPU time. Its Raft and its timers
// take some that nobody causes.
const (
	timePerWorkByte = 4 * time.Nanosecond
	timePerCommand  = 200 * time.Microsecond
	unchargedTime   = 150 * time.Millisecond
)

// burst is the only shape of listLoads, whose requests are large already.
const burst = "a burst"

// loadShapes are the ways to use an entry.
var loadShapes = map[string]func(*generatedLoad){
	"many sockets": func(l *generatedLoad) {
		l.crowd("r", 100, 2, false)
		l.changeLargeValues("r", 10)
	},
	"the largest frame": func(l *generatedLoad) {
		l.padding = 2<<20 - 200<<10
		l.crowd("r", 2, 8, false)
		l.changeLargeValues("r", 100)
	},
	"stalled reading": func(l *generatedLoad) {
		l.crowd("r", 100, 8, true)
		l.changeLargeValues("r", 100)
	},
	"filling and emptying": func(l *generatedLoad) {
		write := l.writer("r")
		for i := range 30 {
			keys := joined(1000, func(j int) string { return fmt.Sprintf(`"%d":1`, j) })
			write(fmt.Sprintf(`"do":"merge","store":"s%d","set":{%s}`, i, keys))
		}
		l.crowd("r", 400, 1, true)
		write(`"do":"txn","then":[{"do":"put","key":"k","value":1},` +
			joined(30, func(i int) string { return fmt.Sprintf(`{"do":"replace","store":"s%d","data":{}}`, i) }) + `]`)
	},
	"many rooms at once": func(l *generatedLoad) {
		var writers []*generatedSocket
		for i := 0; i < 64 && !l.full; i++ {
			room := fmt.Sprint("r", i)
			l.writer(room)
			l.crowd(room, 1, max(1, min(32, 20_000/(1+len(l.request(0))))), false)
			s := l.dial(room, "operator", false)
			s.send(`"do":"hello","v":1,"observe":true`)
			s.response()
			writers = append(writers, s)
		}
		longest := joined(1000, func(i int) string { return fmt.Sprintf(`"%s/%0223d":%[2]d`, strings.Repeat("v", 32), i) })
		var writing sync.WaitGroup
		for _, s := range writers {
			writing.Go(func() {
				s.send(`"do":"merge","store":"s0","set":{` + longest + `}`)
				s.response()
			})
		}
		writing.Wait()
	},
	"many rooms": func(l *generatedLoad) {
		for i := 0; i < 190 && !l.full; i++ {
			room := fmt.Sprint("r", i)
			write := l.writer(room)
			l.crowd(room, 1, max(1, min(32, 20_000/(1+len(l.request(0))))), false)
			write(`"do":"merge","store":"s0","set":{` + thousandKeys(i) + `}`)
			write(`"do":"replace","store":"s0","data":{}`)
		}
	},
}

// Every verb, field of hello and word of an app's rules is used at its limit, in every shape. The live heap must stay
// within the bound of G12, the peak of the memory within twice that, and the node's CPU time within three times what it
// has charged. LOADS=all runs them all, as `make faults` does.
func TestG12_faults_of_generated_hostile_clients(t *testing.T) {
	tier.Long(t)
	tier.Exhaustive(t)
	tier.Alone(t)
	if raceEnabled || runtime.GOOS != "linux" {
		t.Skip("it needs the CPU time of a node without the race detector, from Linux")
	}
	var names []string
	lists := listLoads()
	for _, name := range slices.Sorted(maps.Keys(lists)) {
		names = append(names, name+", "+burst)
	}
	for _, name := range slices.Sorted(maps.Keys(routeLoads)) {
		names = append(names, name+", "+ofRoute)
	}
	for _, shape := range slices.Sorted(maps.Keys(loadShapes)) {
		for _, verb := range slices.Sorted(maps.Keys(verbLoads)) {
			names = append(names, verb+", "+shape)
		}
		for _, variant := range slices.Sorted(maps.Keys(variantLoads)) {
			names = append(names, variant+", "+shape)
		}
		for _, field := range slices.Sorted(maps.Keys(helloLoads)) {
			names = append(names, "hello "+field+", "+shape)
		}
		for _, word := range slices.Sorted(maps.Keys(policyLoads)) {
			names = append(names, "policy "+word+", "+shape)
		}
	}
	if os.Getenv("LOADS") != "all" {
		seed, _ := strconv.ParseUint(os.Getenv("SEED"), 10, 64)
		rand.New(rand.NewPCG(seed, 0)).Shuffle(len(names), func(i, j int) { names[i], names[j] = names[j], names[i] })
		names = append(names[:3], // and those that have exhausted a node
			"hello watch, filling and emptying", "hello interval_ms, filling and emptying", "tally, many rooms",
			"hello deltas, the largest frame", "tally by item, many rooms at once", "writes with long set, "+burst)
	}
	for _, name := range names {
		t.Run(name, func(t *testing.T) {
			entry, shape, _ := strings.Cut(name, ", ")
			l := &generatedLoad{t: t, verb: entry, entry: verbLoads[entry], sessions: map[string]string{}}
			if variant, ok := variantLoads[entry]; ok {
				l.verb, l.entry = strings.Fields(entry)[0], variant
			}
			if field, ok := strings.CutPrefix(entry, "hello "); ok {
				l.entry = helloLoads[field]
			}
			if word, ok := strings.CutPrefix(entry, "policy "); ok {
				l.policy = new(policyLoads[word])
				l.verb, l.entry = l.policy.verb, l.policy.loadEntry
			}
			if shape == ofRoute {
				l.run(routeLoads[entry])
				return
			}
			if shape == burst {
				l.verb, l.entry = strings.Fields(entry)[0], lists[entry]
				l.method, l.path = loadRoute(entry)
				l.run(func(l *generatedLoad) { l.crowd("r", 16, 2, false) })
				return
			}
			l.run(loadShapes[shape])
		})
	}
}

type generatedLoad struct {
	t            *testing.T
	node         *testNode
	verb         string
	method, path string // of a route, in place of verb
	entry        loadEntry
	padding      int               // spaces in each request
	sessions     map[string]string // by room
	sockets      int
	full         bool // the cluster admits no more peers

	policy *policyLoad // if it is set, each hostile socket has the token of another guest
	keys   string
}

func (l *generatedLoad) run(shape func(*generatedLoad)) {
	c := prepareCluster(l.t, 1)
	c.nodes[0].within = []string{"env", "-u", "GOGC"} // the bound is for the default
	flags := []string{"--request-memory", fmt.Sprint(generatedRequestMemory >> 20), "--address-share", "100"}
	if l.node = c.nodes[0]; l.policy != nil {
		flags = append(flags, l.tokenFlags()...)
		l.node.token = l.operatorToken()
	}
	c.found(flags...)
	l.ask(http.MethodPut, "/v1/cluster/limits", fmt.Sprintf(`{"bytes":%d}`, generatedStateBytes))
	if l.policy != nil {
		l.setPolicy(l.policy)
	}
	l.furnish("r")
	usedBefore, chargedBefore := l.cpu()
	shape(l)
	used, charged := l.awaitRest()
	used, charged = used-usedBefore, charged-chargedBefore
	l.ask(http.MethodGet, "/debug/pprof/heap?gc=1", "")
	l.ask(http.MethodGet, "/debug/pprof/heap?gc=1", "") // pools of buffers are emptied by the second collection
	heap := int(l.node.gauge("go_memstats_heap_alloc_bytes"))
	most := 4*generatedStateBytes + 2*generatedRequestMemory + l.sockets*128<<10 + 75_000_000
	l.t.Logf("heap %d of %d MiB; CPU time %v, charged %v", heap>>20, most>>20, used.Round(time.Millisecond),
		charged.Round(time.Millisecond))
	if heap > most {
		l.t.Error("the heap is above the bound")
	}
	peak := l.peakMemory()
	if l.t.Logf("peak %d of %d MiB", peak>>20, most*3/2>>20); peak > most*3/2 {
		l.t.Error("the peak of the memory was above the bound")
	}
	if used > 3*(charged+unchargedTime) {
		l.t.Error("the node has worked more than three times as long as it has charged")
	}
}

// peakMemory returns the most memory that the node has had resident. The heap at rest does not show what was allocated
// first and charged afterwards.
func (l *generatedLoad) peakMemory() int {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", l.node.cmd.Process.Pid))
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	var kib int
	if _, unread := fmt.Sscan(rest, &kib); unread != nil {
		l.t.Fatal(cmp.Or(err, unread))
	}
	return kib << 10
}

// cpu returns the CPU time that the node has used, and that it has charged.
func (l *generatedLoad) cpu() (used, charged time.Duration) {
	seconds := func(name string) time.Duration { return time.Duration(l.node.gauge(name) * float64(time.Second)) }
	return seconds("process_cpu_seconds_total"), seconds("conclave_client_work_seconds_total") +
		time.Duration(l.node.gauge("conclave_command_work_bytes_total"))*timePerWorkByte +
		time.Duration(l.node.gauge("conclave_commands_total"))*timePerCommand
}

// awaitRest waits until the node has done what it can, and returns what cpu does then.
func (l *generatedLoad) awaitRest() (used, charged time.Duration) {
	const step = 400 * time.Millisecond
	ticker := time.NewTicker(step)
	defer ticker.Stop()
	for last, end := -step, time.Now().Add(patience); ; <-ticker.C {
		if used, charged = l.cpu(); used-last <= step/10 {
			return used, charged
		}
		if last = used; time.Now().After(end) {
			l.t.Fatal("the node does not come to rest")
		}
	}
}

// ask makes a request, again while it is rate_limited.
func (l *generatedLoad) ask(method, path, body string) (text string) {
	eventually(l.t, "a request is within the rate limits", func() bool {
		text = l.askOnce(method, path, body)
		return !strings.Contains(text, `"code":"rate_limited"`)
	})
	return text
}

func (l *generatedLoad) askOnce(method, path, body string) string {
	r, err := http.NewRequestWithContext(l.t.Context(), method, l.node.url()+path, strings.NewReader(body))
	if err != nil {
		l.t.Fatal(err)
	}
	r.Header = l.as("test", "operator")
	r.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(r)
	if err != nil {
		l.t.Fatal(err)
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(response.Body)
	if response.StatusCode >= 300 && response.StatusCode != http.StatusTooManyRequests {
		l.t.Fatalf("%s %s: %s", method, path, text)
	}
	return string(text)
}

var sessionField = regexp.MustCompile(`"session":"([^"]+)"`)

// writer opens a room, and returns a function that makes a request in it, again while it is rate_limited.
func (l *generatedLoad) writer(room string) func(request string) {
	opened := l.ask(http.MethodPut, "/v1/rooms/"+room, `{"idle_timeout_ms":3600000,"keep":{"chat":500}}`)
	l.sessions[room] = sessionField.FindStringSubmatch(opened)[1]
	s := l.dial(room, "operator", false)
	s.send(`"do":"hello","v":1,"observe":true`)
	s.response()
	go s.stayAlive(l.t.Context())
	return func(request string) {
		l.t.Helper()
		eventually(l.t, "a write is within the rate limits", func() bool {
			s.send(request)
			response := s.response()
			limited := strings.Contains(response, `"rate_limited"`)
			if !limited && !clusterIsFull(response) && !strings.Contains(response, `"ok":`) && !l.entry.ends {
				l.t.Fatalf("%.100s: %s", request, response)
			}
			return !limited
		})
	}
}

// clusterIsFull reports a refusal that is expected if many rooms hold what an entry writes.
func clusterIsFull(response string) bool {
	return strings.Contains(response, "the cluster's limit of bytes")
}

// furnish gives a room what the entries refer to.
func (l *generatedLoad) furnish(room string) {
	write := l.writer(room)
	write(`"do":"put","key":"list","value":` + shuffled(0))
	write(`"do":"put","key":"object","value":{` + joined(5000, func(i int) string { return fmt.Sprintf(`"m%d":0`, i) }) + `}`)
	for range 5 {
		write(`"do":"txn","then":[` + joined(100, always(`{"do":"send","topic":"chat","data":1}`)) + `]`)
	}
	holder := l.dial(room, "operator", false)
	holder.send(`"do":"hello","v":1`)
	for i := range 100 {
		holder.send(fmt.Sprintf(`"do":"acquire","key":"l%d"`, i))
	}
	holder.response()
	go holder.discard()
}

func (l *generatedLoad) changeLargeValues(room string, times int) {
	write := l.writer(room)
	for i := range times {
		write(`"do":"put","key":"list","value":` + shuffled(i))
	}
}

// request returns a socket's i-th request, "" if the entry is a field of hello.
func (l *generatedLoad) request(i int) string {
	if l.entry.request == nil {
		return ""
	}
	return strings.TrimSuffix(`"do":"`+l.verb+`",`+l.entry.request(i), ",") + strings.Repeat(" ", l.padding)
}

// crowd opens sockets, each of which sends some requests. Stalled ones read nothing after the response to their hello.
func (l *generatedLoad) crowd(room string, sockets, requests int, stalled bool) {
	if l.method != "" {
		l.flood(room, sockets, requests)
		return
	}
	var all []*generatedSocket
	began := time.Now()
	for i := range sockets {
		if time.Since(began) > patience { // by now, the node closes stalled sockets as fast as it admits new ones
			l.t.Logf("the rate limits have admitted %d of %d sockets in %v", i, sockets, patience)
			break
		}
		s := l.dial(room, "guest", stalled)
		fields := strings.NewReplacer("SESSION", l.sessions[room], "INTERVAL", fmt.Sprint(10+i)).Replace(l.entry.hello)
		s.send(fmt.Sprintf(`"do":"hello","v":1,"client":"%0128d",%s`, l.sockets, cmp.Or(fields, `"agent":"load"`)))
		if response := s.response(); clusterIsFull(response) && room != "r" {
			l.full = true
			break
		} else if !strings.Contains(response, `"ok":`) {
			l.t.Fatalf("hello: %s", response)
		}
		all = append(all, s)
	}
	if l.entry.request == nil {
		requests = 0
	}
	texts := make([]string, requests)
	for i := range texts {
		texts[i] = l.request(i)
	}
	var sending sync.WaitGroup
	for _, s := range all {
		sending.Go(func() {
			for _, text := range texts {
				if s.send(text); stalled {
					continue
				}
				if response := s.response(); strings.Contains(response, `"bad_request"`) {
					l.t.Errorf("the entry is not valid: %s", response)
				}
			}
			if !stalled {
				go s.discard()
			}
		})
	}
	sending.Wait()
}

// generatedSocket ignores errors: the node may close it.
type generatedSocket struct {
	conn     *websocket.Conn
	id       int
	reserved int           // the further ids of the last request
	timeout  time.Duration // of a write
}

func (l *generatedLoad) dial(room, role string, stalled bool) *generatedSocket {
	s := &generatedSocket{timeout: patience}
	var from net.Dialer
	if role != "guest" { // or it would wait for the share of the hostile sockets' address
		from.LocalAddr = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}
	}
	dialer := websocket.Dialer{NetDialContext: func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := from.DialContext(ctx, network, addr)
		if tcp, ok := conn.(*net.TCPConn); ok && stalled {
			s.timeout, err = 3*time.Second, tcp.SetReadBuffer(16<<10)
		}
		return conn, err
	}}
	conn, response, err := dialer.DialContext(l.t.Context(), "ws://"+l.node.http+"/v1/rooms/"+room+"/socket",
		l.as(fmt.Sprint("user", l.sockets), role))
	if err != nil {
		l.t.Fatal(err)
	}
	response.Body.Close()
	l.t.Cleanup(func() { conn.Close() })
	s.conn = conn
	l.sockets++
	return s
}

func (s *generatedSocket) send(request string) {
	s.id += 1 + s.reserved
	s.reserved = 0
	if strings.HasPrefix(request, `"do":"writes"`) {
		s.reserved = 127
	}
	_ = s.conn.SetWriteDeadline(time.Now().Add(s.timeout))
	_ = s.conn.WriteMessage(websocket.TextMessage, fmt.Appendf(nil, `{"id":%d,%s}`, s.id, request))
}

// response returns the beginning of the response to the last request, or the error that has ended the socket.
func (s *generatedSocket) response() string {
	_ = s.conn.SetReadDeadline(time.Now().Add(patience))
	for start := make([]byte, 300); ; {
		_, r, err := s.conn.NextReader()
		if err != nil {
			return err.Error()
		}
		if n, _ := io.ReadFull(r, start); bytes.HasPrefix(start[:n], fmt.Appendf(nil, `{"id":%d,`, s.id)) {
			return string(start[:n])
		}
	}
}

// stayAlive sends pongs for a socket that reads no pings between its requests.
func (s *generatedSocket) stayAlive(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(5 * time.Second):
			_ = s.conn.WriteControl(websocket.PongMessage, nil, time.Now().Add(patience))
		}
	}
}

// discard reads until the socket is closed.
func (s *generatedSocket) discard() {
	_ = s.conn.SetReadDeadline(time.Time{})
	_, _ = io.Copy(io.Discard, s.conn.NetConn())
}
