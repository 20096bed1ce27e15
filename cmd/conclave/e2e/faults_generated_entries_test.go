package e2e

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// loadEntry is a verb or a field of hello at its limit. faults_generated_test.go crosses it with each shape of load.
type loadEntry struct {
	hello   string             // more fields of each hostile socket's hello
	request func(i int) string // the fields of a socket's i-th request after its verb; nil for a field of hello
	ends    bool               // the request may end the socket or the room
}

func joined(n int, item func(i int) string) string {
	items := make([]string, n)
	for i := range items {
		items[i] = item(i)
	}
	return strings.Join(items, ",")
}

func quotedText(bytes int) string { return `"` + strings.Repeat("x", bytes-2) + `"` }

// shuffled is a list of 60 kB in which no two items are neighbours as they were for the previous step.
func shuffled(step int) string {
	return "[" + joined(12_007, func(i int) string { return fmt.Sprint(i * (step + 2) % 12_007) }) + "]"
}

// thousandKeys are the fields of an object with different values and items, under a prefix of 32 bytes.
func thousandKeys(round int) string {
	return joined(1000, func(i int) string { return fmt.Sprintf(`"%s/%d":"%d.%d"`, strings.Repeat("v", 32), i, round, i) })
}

func always(fields string) func(int) string { return func(int) string { return fields } }

// mostPatterns are as many filters and patterns as one socket may have, without one that is left for a request.
var mostPatterns = `"watch":[{"types":["delete"]},` + joined(62, func(i int) string {
	return `{"keys":[` + joined(16, func(j int) string { return fmt.Sprintf(`"%s%d*"`, strings.Repeat("v", j), i) }) + `]}`
}) + `]`

// The room of each load has the keys list and object, both of 60 kB, the locks l0 to l99, and 500 kept messages.
var verbLoads = map[string]loadEntry{
	"get":     {request: always(`"key":"list"`)},
	"list":    {request: always(`"limit":1000`)},
	"put":     {request: func(i int) string { return `"key":"list","value":` + shuffled(i%4) }},
	"update":  {request: func(i int) string { return fmt.Sprintf(`"key":"object","value":{"m0":%d}`, i) }},
	"append":  {request: func(i int) string { return fmt.Sprintf(`"key":"list","values":[-%d],"unique":true`, i+1) }},
	"remove":  {request: func(i int) string { return fmt.Sprintf(`"key":"list","values":[%d]`, i) }},
	"add":     {request: always(`"key":"sum","by":1`)},
	"patch":   {request: always(`"key":"object","ops":[{"op":"copy","from":"/m1","path":"/m0"}]`)},
	"delete":  {request: func(i int) string { return []string{`"key":"list"`, `"prefix":"v"`}[i%2] }},
	"merge":   {request: func(i int) string { return `"store":"wide","set":{` + thousandKeys(i) + `}` }},
	"replace": {request: func(i int) string { return `"store":"wide","data":{` + thousandKeys(i) + `}` }},
	"txn": {request: func(i int) string {
		return `"then":[` + joined(128, func(j int) string { return fmt.Sprintf(`{"do":"put","key":"t%d","value":%d}`, j, i) }) + `]`
	}},
	"writes": {request: func(i int) string {
		return `"writes":[` + joined(128, func(j int) string {
			return fmt.Sprintf(`{"do":"update","key":"object","value":{"m0":%d}}`, 128*i+j)
		}) + `]`
	}},
	"watch":   {request: always(`"watch":[{}],"kept":true`)},
	"unwatch": {request: func(i int) string { return fmt.Sprintf(`"watch":%d`, i+1) }, hello: mostPatterns},
	"tally":   {request: nestedTally},

	"acquire":  {request: func(i int) string { return fmt.Sprintf(`"key":"l%d","wait_ms":60000,"data":%s`, i, quotedText(1024)) }},
	"renew":    {request: always(`"key":"l0","fence":1`)},
	"release":  {request: always(`"key":"l0","fence":1`)},
	"cancel":   {request: always(`"request":1`)},
	"locks":    {request: always(`"limit":1000`)},
	"validate": {request: always(`"key":"l0","fence":1`)},
	"peers":    {request: always(`"limit":1000`), hello: `"data":` + quotedText(4096)},
	"send": {hello: `"watch":[{"types":["message"]}]`, request: func(i int) string {
		return fmt.Sprintf(`"topic":%q,"ephemeral":%t,"data":%s`, []string{"chat", "~presence"}[i%2], i%2 == 1, quotedText(4096))
	}},
	"messages":       {request: always(`"topic":"chat","limit":1000`)},
	"delete_message": {request: always(`"topic":"chat","message":"m1"`)},
	"set_self":       {request: func(i int) string { return `"data":` + quotedText(4096-i) }},
	"remove_peer":    {request: always(`"peer":"p1"`)},
	"set_role":       {request: always(`"peer":"p1","role":"guest"`)},
	"end":            {request: always(``), ends: true},
	"leave":          {request: always(``), ends: true},
	"ping":           {request: always(``)},
	"auth":           {request: always(`"token":` + quotedText(4096))},
}

func nestedTally(i int) string { return `"store":"s0","prefix":"` + strings.Repeat("v", i%32) + `"` }

// variantLoads are further entries for verbs with an option that takes another path. A name begins with the verb.
var variantLoads = map[string]loadEntry{
	"writes without the announced floors": {hello: `"floors":true`, request: always(`"writes":[` +
		joined(128, always(`{"do":"add","key":"sum","by":1}`)) + `]`)},
	"tally by item": {request: func(i int) string { return `"by":"item",` + nestedTally(i) }},
	"add to a deep field": {request: always(`"key":"deep","by":1,"min":-1e60,"max":1e60,"path":[` + joined(16, always(`"a"`)) +
		`],"initial":` + strings.Repeat(`{"a":`, 15) + `{"list":` + shuffled(0) + strings.Repeat("}", 16))},
	"remove from a deep field": {request: always(`"key":"none","values":[1],"path":[` + joined(16, always(`"a"`)) +
		`],"initial":` + strings.Repeat(`{"a":`, 15) + `{"list":` + shuffled(0) + strings.Repeat("}", 16))},
	"append beyond its bound":  {request: always(`"key":"list","values":[-1],"unique":true,"max_length":12007`)},
	"patch with absent fields": {request: always(`"key":"object","ops":[` + joined(1000, always(`{"op":"absent","path":"/x"}`)) + `]`)},
	"txn with field tests": {request: always(`"then":[],"if":[` +
		joined(128, always(`{"key":"object","tests":[`+joined(8, always(`{"op":"absent","path":"/x"}`))+`]}`)) + `]`)},
}

var helloLoads = map[string]loadEntry{
	"agent":   {hello: `"agent":` + quotedText(30_000)},
	"client":  {}, // every socket has one of the greatest length
	"token":   {hello: `"token":` + quotedText(4096)},
	"name":    {hello: `"watch":[{"types":["peer"]}],"name":` + quotedText(128)},
	"ref":     {hello: `"watch":[{"types":["peer"]}],"ref":` + quotedText(128)},
	"data":    {hello: `"watch":[{"types":["peer"]}],"data":` + quotedText(4096)},
	"observe": {hello: `"observe":true,"watch":[{}]`},
	"profile": {hello: `"profile":"large","watch":[{}]`},
	"resume":  {hello: `"observe":true,"watch":[{}],"resume":{"session":"SESSION","rev":1}`},
	"watch":   {hello: mostPatterns},
	"kept":    {hello: `"watch":[{"types":["message"]}],"kept":true`},
	"keep":    {hello: `"keep":{` + joined(64, func(i int) string { return fmt.Sprintf(`"%d*":10000`, i) }) + `}`},
	"deltas":  {hello: `"watch":[{"keys":["list"]}],"deltas":true`},

	"interval_ms": {hello: `"watch":[{"types":["delete"]},{"keys":["list"]}],"deltas":true,"interval_ms":INTERVAL`},
	"kept_last":   {hello: `"watch":[` + joined(64, always(`{"topics":["*"]}`)) + `],"kept_last":499`},
	"peer_count":  {hello: `"watch":[{}],"peer_count":true`},
	"own_locks":   {hello: `"watch":[{}],"own_locks":true`},
	"rights":      {hello: `"watch":[{}],"rights":true`},
	"lasting":     {hello: `"lasting":true`},
	"silence_ms":  {hello: `"lasting":true,"silence_ms":315360000000`},
	"grace_ms":    {hello: `"grace_ms":600000`},
	"linger_ms":   {hello: `"linger_ms":86400000`},

	"heartbeat_timeout_ms": {hello: `"watch":[{}],"heartbeat_timeout_ms":1`},

	"floors": {hello: `"floors":true`},
}

// A feature that has no entry would be free until somebody thinks of charging for it.
func TestG12_EveryVerbAndOptionHasAHostileLoad(t *testing.T) {
	var spec struct {
		Components struct {
			Schemas map[string]struct {
				OneOf      []map[string]any `yaml:"oneOf"`
				Properties map[string]map[string]any
			}
		}
	}
	text, err := os.ReadFile("../../../api/openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &spec)
	}
	if err != nil {
		t.Fatal(err)
	}
	schemas := spec.Components.Schemas
	var verbs []string
	for _, request := range schemas["SocketRequest"].OneOf {
		verbs = append(verbs, fmt.Sprint(schemas[strings.TrimPrefix(fmt.Sprint(request["$ref"]), "#/components/schemas/")].Properties["do"]["const"]))
	}
	for _, c := range []struct {
		what       string
		all, fixed []string
		loads      map[string]loadEntry
	}{
		{"verbLoads", verbs, []string{"hello"}, verbLoads},
		{"helloLoads", slices.Collect(maps.Keys(schemas["HelloRequest"].Properties)), []string{"id", "do", "v"}, helloLoads},
	} {
		got := slices.Sorted(slices.Values(slices.AppendSeq(c.fixed, maps.Keys(c.loads))))
		if slices.Sort(c.all); !slices.Equal(got, slices.Compact(c.all)) {
			t.Errorf("%s covers\n%v, but openapi.yaml has\n%v", c.what, got, c.all)
		}
	}
}
