package api

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/access/token"
	"conclave/api/internal/protocol"
	"conclave/client/wire"
	"conclave/fsm"
	"conclave/internal/memnet"
	"conclave/internal/tier"
)

// strangers are callers without a valid token, by the reason of their refusal.
func strangers(f *keyFile) map[string]string {
	ada := token.Claims{User: "ada", Role: "host", Rooms: []string{"*"}}
	f.later.Store(int64(-2 * time.Hour))
	expired := f.token(ada)
	f.later.Store(int64(2 * time.Hour))
	early := f.token(ada)
	f.later.Store(0)
	return map[string]string{
		"missing": "", "malformed": "a.b.c", "signature": f.signedWith(writeKeys(f.t, otherSecret), ada), "expired": expired,
		"not_yet": early,
	}
}

// roles are the callers with a token for the room, under the policy of rooms for which nobody has set any.
var roles = []string{"viewer", "guest", "host", "server", "operator"}

// who may use a route or a verb.
var (
	everybody    = roles
	participants = []string{"guest", "host", "server", "operator"}
	watchers     = []string{"viewer", "host", "server", "operator"}
	hosts        = []string{"host", "server", "operator"}
	backends     = []string{"server", "operator"}
	operators    = []string{"operator"}
	public       = []string{}
)

// routeRules has a request for each route of the server, and who may send it. PEER is a peer of the room r.
var routeRules = map[string]struct {
	path, body string
	who        []string
}{
	"GET /livez":         {who: public},
	"GET /statusz":       {who: public},
	"GET /readyz":        {who: public},
	"GET /v1":            {who: public},
	"GET /":              {who: public},
	"GET /openapi.json":  {who: public},
	"GET /sdk/client.js": {who: public},
	"GET /console":       {who: public},
	"GET /console/":      {who: public},
	"GET /console/:file": {who: public},
	"GET /v1/caller":     {who: everybody},

	"GET /v1/rooms":          {who: backends},
	"GET /v1/rooms/:room":    {who: everybody},
	"PUT /v1/rooms/:room":    {who: hosts},
	"DELETE /v1/rooms/:room": {who: hosts},

	"GET /v1/rooms/:room/fit":                        {who: everybody},
	"GET /v1/rooms/:room/history":                    {who: backends},
	"GET /v1/rooms/:room/results/:id":                {who: backends},
	"GET /v1/rooms/:room/stores":                     {who: everybody},
	"GET /v1/rooms/:room/stores/:store":              {who: everybody},
	"PUT /v1/rooms/:room/stores/:store":              {body: `{"k":2}`, who: participants},
	"PATCH /v1/rooms/:room/stores/:store":            {body: `{"set":{"k":3}}`, who: participants},
	"GET /v1/rooms/:room/stores/:store/keys/:key":    {who: everybody},
	"PUT /v1/rooms/:room/stores/:store/keys/:key":    {body: `4`, who: participants},
	"PATCH /v1/rooms/:room/stores/:store/keys/:key":  {body: `{"add":1}`, who: participants},
	"DELETE /v1/rooms/:room/stores/:store/keys/:key": {who: participants},
	"POST /v1/rooms/:room/txn":                       {body: `{"then":[{"do":"put","key":"k","value":5}]}`, who: participants},

	"GET /v1/rooms/:room/locks":                {who: everybody},
	"GET /v1/rooms/:room/locks/:store/:key":    {who: everybody},
	"POST /v1/rooms/:room/locks/:store/:key":   {body: `{"ttl_ms":1000}`, who: participants},
	"PUT /v1/rooms/:room/locks/:store/:key":    {body: `{"fence":1,"owner":"o"}`, who: participants},
	"DELETE /v1/rooms/:room/locks/:store/:key": {path: "/v1/rooms/r/locks/default/held?break", who: hosts},

	"GET /v1/rooms/:room/peers":             {who: everybody},
	"GET /v1/rooms/:room/peers/:peer":       {who: everybody},
	"POST /v1/rooms/:room/peers":            {body: `{"ttl_ms":1000}`, who: participants},
	"PATCH /v1/rooms/:room/peers/:peer":     {body: `{"role":"viewer"}`, who: hosts},
	"DELETE /v1/rooms/:room/peers/:peer":    {who: hosts},
	"PUT /v1/rooms/:room/peers/:peer/alive": {who: backends},
	"PUT /v1/rooms/:room/barred/:user":      {who: backends},
	"DELETE /v1/rooms/:room/barred/:user":   {who: hosts},

	"POST /v1/rooms/:room/messages":              {body: `{"topic":"t","data":1}`, who: participants},
	"GET /v1/rooms/:room/barred":                 {who: backends},
	"GET /v1/rooms/:room/refusals":               {who: backends},
	"GET /v1/sessions":                           {who: backends},
	"GET /v1/rooms/:room/messages/:topic":        {path: "/v1/rooms/r/messages/t", who: participants},
	"DELETE /v1/rooms/:room/messages/:topic/:id": {path: "/v1/rooms/r/messages/t/m1", who: hosts},
	"GET /v1/rooms/:room/events":                 {who: watchers},
	"GET /v1/events":                             {who: backends},
	"POST /v1/batch":                             {body: `{"requests":[{"method":"GET","path":"/v1/rooms/r/locks"}]}`, who: everybody},
	"POST /v1/renewals":                          {body: `{"locks":[{"room":"r","key":"k","fence":1,"owner":"o"}]}`, who: backends},
	"POST /v1/seals":                             {body: `{"keys":["~a-random-name-of-a-client~2"]}`, who: everybody},
	"GET /v1/rooms/:room/socket":                 {who: public}, // see verbRules

	"GET /metrics":                         {who: operators},
	"GET /debug/pprof/:name":               {path: "/debug/pprof/heap", who: operators},
	"GET /v1/log-level":                    {who: operators},
	"PUT /v1/log-level":                    {body: `{"level":"info"}`, who: operators},
	"GET /v1/policy":                       {who: operators},
	"PUT /v1/policy":                       {path: "/v1/policy?rooms=x", body: `{"roles":{"host":{"all":true}}}`, who: operators},
	"DELETE /v1/policy":                    {path: "/v1/policy?rooms=x", who: operators},
	"POST /v1/policy/test":                 {body: `{"room":"r","action":"join"}`, who: operators},
	"POST /v1/policy/unrevoke":             {body: `{"user":"nobody"}`, who: operators},
	"POST /v1/policy/revoke":               {body: `{"user":"nobody"}`, who: operators},
	"GET /v1/cluster":                      {who: operators},
	"GET /v1/policy/revocations":           {who: operators},
	"GET /v1/policy/default":               {who: operators},
	"POST /v1/policy/check":                {body: `{"text":""}`, who: operators},
	"GET /v1/cluster/charts":               {who: operators},
	"GET /v1/webhooks":                     {who: operators},
	"GET /v1/webhooks/:name":               {path: "/v1/webhooks/h", who: operators},
	"PUT /v1/webhooks/:name":               {path: "/v1/webhooks/h", body: `{"url":"https://localhost:1","key":"k"}`, who: operators},
	"DELETE /v1/webhooks/:name":            {path: "/v1/webhooks/h", who: operators},
	"POST /v1/webhooks/:name/start":        {path: "/v1/webhooks/h/start", who: operators},
	"POST /v1/webhooks/:name/pause":        {path: "/v1/webhooks/h/pause", who: operators},
	"POST /v1/webhooks/:name/redeliver":    {path: "/v1/webhooks/h/redeliver", who: operators},
	"POST /v1/webhooks/:name/test":         {path: "/v1/webhooks/none/test", who: operators},
	"GET /v1/cluster/top":                  {who: operators},
	"GET /v1/cluster/limits":               {who: operators},
	"PUT /v1/cluster/limits":               {body: `{}`, who: operators},
	"GET /v1/cluster/snapshot":             {who: operators},
	"POST /v1/cluster/members":             {body: `{"id":"n9","peer_addr":"h:1"}`, who: operators},
	"DELETE /v1/cluster/members/:id":       {who: operators},
	"GET /v1/cluster/members/:id/debug":    {path: "/v1/cluster/members/n9/debug", who: operators},
	"POST /v1/cluster/members/:id/promote": {who: operators},
	"POST /v1/cluster/members/:id/demote":  {who: operators},
	"POST /v1/cluster/finish-upgrade":      {who: operators},
	"POST /v1/cluster/transfer":            {who: operators},
}

// furnish makes the room r as the requests need it, past the api, and returns a peer of it.
func (s *testServer) furnish() (peer string) {
	s.t.Helper()
	open, _ := s.svc.NewSession("", 300_000)
	do := func(c *fsm.Command) *fsm.Result {
		c.Room, c.Open = "r", open
		r, err := s.store.Do(s.t.Context(), c)
		if err != nil {
			s.t.Fatal(err)
		}
		return r
	}
	// The lock may be held already.
	do(&fsm.Command{Kind: fsm.CommandTxn, Txn: protocol.SingleOp(fsm.Operation{Kind: fsm.OpPut, Store: protocol.DefaultStore, Key: "k", Value: []byte("1")})})
	do(&fsm.Command{Kind: fsm.CommandAcquire, Caller: fsm.Caller{Owner: "o"}, Acquire: &fsm.Acquire{
		Store: protocol.DefaultStore, Key: "held", Lock: fsm.LockRequest{TTL: 3_600_000},
	}})
	return do(&fsm.Command{Kind: fsm.CommandJoin, Caller: fsm.Caller{User: protocol.RandomName("u"), Token: &fsm.Token{Role: "guest"}}, Join: &fsm.Join{
		Key: fsm.HashKey(protocol.RandomName("k")), TTL: 3_600_000,
	}}).Peer
}

// TestG13_EachRoute sends a request to each route that gin knows, as each caller. A new route must be added to the
// table.
func TestG13_EachRoute(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG13_EachRoute)
}

func testG13_EachRoute(t *testing.T) {
	s, keys := newGuarded(t)
	for name, routes := range map[string]gin.RoutesInfo{
		"for clients": s.routes().Routes(), "for operators": s.AdminHandler().(*gin.Engine).Routes(),
	} {
		for _, route := range routes {
			// LiveKit's webhooks have tokens of another kind: see livekit_test.go.
			if route.Method != "HEAD" && route.Path != liveKitPath && routeRules[route.Method+" "+route.Path].who == nil {
				t.Errorf("%s %s, %s, is not in the table", route.Method, route.Path, name)
			}
		}
	}
	ask := func(method, path, body, text string) (status int, code string, details string) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		req, err := http.NewRequestWithContext(ctx, method, s.http.URL+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		if text != "" {
			req.Header.Set("Authorization", "Bearer "+text)
		}
		res, err := s.http.Client().Do(req)
		if err != nil {
			t.Fatal(err)
		}
		defer res.Body.Close()
		if res.StatusCode < 400 {
			return res.StatusCode, "", ""
		}
		b := make([]byte, 4096)
		n, _ := res.Body.Read(b)
		return res.StatusCode, "", string(b[:n])
	}
	bad := strangers(keys)
	for name, rule := range routeRules {
		method, path, _ := strings.Cut(name, " ")
		if rule.path != "" {
			path = rule.path
		}
		peer := s.furnish()
		path = strings.NewReplacer(":room", "r", ":store", "default", ":key", "k", ":peer", peer, ":user", "nobody", ":id", "n9").Replace(path)
		isPublic := len(rule.who) == 0
		before := s.store.View().Rev()
		for reason, text := range bad {
			status, _, body := ask(method, path, rule.body, text)
			if refused := status == http.StatusUnauthorized && strings.Contains(body, `"reason":"`+reason+`"`); refused == isPublic {
				t.Errorf("%s with a token that is %s: %d %s", name, reason, status, body)
			}
		}
		if strings.Contains(path, "/rooms/r") && !isPublic {
			other := keys.token(token.Claims{User: "ada", Role: "server", Rooms: []string{"r2", "rr*"}})
			if status, _, body := ask(method, path, rule.body, other); status != http.StatusForbidden || !strings.Contains(body, `"action":"room"`) {
				t.Errorf("%s with a token for another room: %d %s", name, status, body)
			}
		}
		for _, role := range roles {
			if slices.Contains(rule.who, role) || isPublic {
				continue
			}
			if status, _, body := ask(method, path, rule.body, keys.of("ada", role)); status != http.StatusForbidden {
				t.Errorf("%s as %s: %d %s", name, role, status, body)
			}
		}
		if after := s.store.View().Rev(); after != before {
			t.Errorf("%s: a refused request has changed something", name)
		}
		for _, role := range rule.who {
			now := strings.ReplaceAll(path, peer, s.furnish())
			if status, _, body := ask(method, now, rule.body, keys.of("ada", role)); status == http.StatusForbidden || status == http.StatusUnauthorized {
				t.Errorf("%s as %s: %d %s", name, role, status, body)
			}
		}
	}
}

// verbRules has the members of a request for each verb, and who may send it. Viewers and operators only observe. PEER
// is another peer.
var verbRules = map[string]struct {
	members string
	who     []string
}{
	"get":         {`"key":"k"`, everybody},
	"list":        {"", everybody},
	"put":         {`"key":"k","value":1`, participants},
	"delete":      {`"key":"k"`, participants},
	"update":      {`"key":"k","value":1`, participants},
	"append":      {`"key":"a","values":[1]`, participants},
	"remove":      {`"key":"a","values":[1]`, participants},
	"add":         {`"key":"n","by":1`, participants},
	"patch":       {`"key":"o","merge":{}`, participants},
	"merge":       {`"set":{"k":1}`, participants},
	"replace":     {`"data":{"new":1}`, participants},
	"txn":         {`"then":[{"do":"put","key":"k","value":1}]`, participants},
	"writes":      {`"writes":[{"do":"put","key":"k","value":1}]`, participants},
	"watch":       {`"watch":[{}]`, everybody},
	"unwatch":     {`"watch":99`, everybody},
	"tally":       {`"prefix":"k"`, everybody},
	"acquire":     {`"key":"mine"`, peersOnly},
	"renew":       {`"key":"mine","fence":1`, peersOnly},
	"release":     {`"key":"mine","fence":1`, peersOnly},
	"cancel":      {`"request":1`, peersOnly},
	"locks":       {"", everybody},
	"validate":    {`"key":"k","fence":1`, everybody},
	"peers":       {"", everybody},
	"send":        {`"topic":"t","data":1`, participants},
	"messages":    {`"topic":"t"`, participants},
	"set_self":    {`"data":1`, peersOnly},
	"remove_peer": {`"peer":"PEER"`, hosts},
	"set_role":    {`"peer":"PEER","role":"guest"`, hosts},
	"end":         {"", hosts},
	"leave":       {"", everybody},
	"ping":        {"", everybody},
	"auth":        {"", peersOnly}, // with a token

	"delete_message": {`"topic":"t","message":"m1"`, hosts},
}

var peersOnly = []string{"guest", "host", "server"}

// TestG13_EachVerb sends each verb that the server knows, as each caller. A new verb must be added to the table.
func TestG13_EachVerb(t *testing.T) {
	tier.LongWithRace(t)
	memnet.Bubble(t, testG13_EachVerb)
}

func testG13_EachVerb(t *testing.T) {
	s, keys := newGuarded(t)
	sockets := s.sockets()
	for do := range socketVerbs(t) {
		if _, ok := verbRules[do]; !ok {
			t.Errorf("%s is not in the table", do)
		}
	}
	s.furnish()
	before := s.store.View().Rev()
	for reason, text := range strangers(keys) {
		c := sockets.dial("r")
		if e := c.fails(wire.Unauthenticated, "hello", fmt.Sprintf(`"v":1,"token":%q`, text)); e.Details["reason"] != reason {
			t.Errorf("hello with a token that is %s: %+v", reason, e)
		}
		for do, rule := range verbRules {
			c.fails(wire.BadRequest, do, rule.members)
		}
	}
	if after := s.store.View().Rev(); after != before {
		t.Error("a stranger has changed something")
	}
	for _, role := range roles {
		members := keys.hello("ada", role)
		if role == "viewer" || role == "operator" {
			members += `,"observe":true`
		}
		for do, rule := range verbRules {
			peer := s.furnish()
			c := sockets.join("r", members)
			if do == "auth" {
				rule.members = keys.hello("ada", role)
			}
			f := c.do(do, strings.ReplaceAll(rule.members, "PEER", peer))
			refused := f.Error != nil && (f.Error.Code == wire.Forbidden || strings.Contains(f.Error.Message, "only peers may use"))
			refused = refused || do == "writes" && strings.Contains(f.raw, `"forbidden"`)
			if refused == slices.Contains(rule.who, role) {
				t.Errorf("%s as %s: %s", do, role, f.raw)
			}
		}
	}
}
