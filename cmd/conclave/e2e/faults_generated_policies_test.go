package e2e

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"time"

	"conclave/access/token"
	"conclave/client"
)

// policyLoad is a word of an app's rules at its limit, with the request that makes the most work of it.
type policyLoad struct {
	top, guest string // fields of the policy, and of its role guest
	reads      string // what that role may read, if not the key list
	watch      string // the keys of a webhook for key.ended
	verb       string
	loadEntry
}

// mostLines are as many lines as a role has room for beside join and read.
func mostLines(line func(i int) string) string { return "[" + joined(62, line) + "]" }

// widePrefixes are lines whose prefixes all match the keys of thousandKeys.
func widePrefixes(more func(i int) string) string {
	return mostLines(func(i int) string {
		return fmt.Sprintf(`{"store":"wide","key":"%s*",%s}`, strings.Repeat("v", i%32), more(i))
	})
}

// newKeys is a transaction that creates as many keys as it can, one by one, under the prefix of thousandKeys.
func newKeys(round int) string {
	return `"then":[` + joined(128, func(i int) string {
		return fmt.Sprintf(`{"do":"put","store":"wide","key":"%s/%d.%d","value":1}`, strings.Repeat("v", 32), round, i)
	}) + `]`
}

// mostFields is an object with as many fields as a rule may name.
func mostFields(value string) string {
	return "{" + joined(64, func(i int) string { return fmt.Sprintf(`"%d":%s`, i, value) }) + "}"
}

func itemTally(i int) string {
	return fmt.Sprintf(`"store":"s0","by":"item","prefix":"%s"`, strings.Repeat("v", i%2))
}

var policyLoads = map[string]policyLoad{
	"profile": {top: `"profile":"large",`, guest: `"write":true`, verb: "merge", loadEntry: verbLoads["merge"]},
	"reserve": {top: `"reserve":"50%",`, guest: `"write":true`, verb: "merge", loadEntry: verbLoads["merge"]},
	"exists": {
		guest: `"create":` + widePrefixes(func(i int) string { return fmt.Sprintf(`"exists":"%0200d*"`, i) }),
		verb:  "merge", loadEntry: verbLoads["merge"],
	},
	"max_keys": {
		guest: `"write":` + widePrefixes(func(i int) string { return fmt.Sprintf(`"max_keys":%d`, 990-i) }),
		verb:  "txn", loadEntry: loadEntry{request: newKeys},
	},
	"max_total": {
		guest: `"write":` + widePrefixes(func(i int) string { return fmt.Sprintf(`"max_total":%d`, 990-i) }),
		verb:  "txn", loadEntry: loadEntry{request: newKeys},
	},
	"max_ttl": {
		guest: `"claim":` + widePrefixes(func(i int) string { return fmt.Sprintf(`"max_keys":%d,"max_ttl":"%ds"`, 200-i, 1+i) }),
		verb:  "txn", loadEntry: loadEntry{request: func(i int) string { return strings.ReplaceAll(newKeys(i), "1}", `1,"bind":true}`) }},
	},
	"step": {
		guest: `"write":` + mostLines(func(i int) string {
			return fmt.Sprintf(`{"store":"wide","key":"%s*","value":{"min":-%d},"step":{"max":%[2]d}}`, strings.Repeat("v", i%32), i)
		}),
		verb: "merge", reads: `{"store":"wide"}`, loadEntry: loadEntry{request: func(round int) string {
			return `"store":"wide","set":{` + joined(1000, func(i int) string {
				return fmt.Sprintf(`"%s/%d":%d.%s`, strings.Repeat("v", 32), i, 61*(round%2), strings.Repeat("7", 63))
			}) + `}`
		}},
	},
	"value": {
		guest: `"send":` + mostLines(func(i int) string { return fmt.Sprintf(`{"value":{"max_length":%d}}`, 4000+i) }),
		verb:  "send", loadEntry: verbLoads["send"],
	},
	"items": { // each rule refuses only the last item
		guest: `"write":` + mostLines(func(i int) string { return fmt.Sprintf(`{"value":{"items":{"min":0,"max":%d}}}`, 1+i) }),
		verb:  "put", loadEntry: loadEntry{request: always(`"key":"k","value":[` + strings.Repeat("1,", 32_000) + `99]`)},
	},
	"fields": {
		guest: `"write":{"value":{"items":{"fields":` + mostFields(`{"items":{"max":1}}`) + `}}}`,
		verb:  "put", loadEntry: loadEntry{request: always(`"key":"k","value":[` + joined(115, always(mostFields(`[1]`))) + `]`)},
	},
	"items of messages": { // ephemeral messages are checked outside the log
		guest: `"send":` + mostLines(func(i int) string { return fmt.Sprintf(`{"value":{"items":{"min":0,"max":%d}}}`, 1+i) }),
		verb:  "send", loadEntry: loadEntry{request: always(`"topic":"t","ephemeral":true,"data":[` + strings.Repeat("1,", 2000) + `99]`)},
	},
	"every": {
		guest: `"send":` + mostLines(func(i int) string { return fmt.Sprintf(`{"topic":"t%d","every":"3600s"}`, i) }),
		verb:  "txn", loadEntry: loadEntry{request: always(`"then":[` + joined(62, func(i int) string {
			return fmt.Sprintf(`{"do":"send","topic":"t%d","data":1}`, i)
		}) + `]`)},
	},
	"own": {
		guest: `"delete_message":` + mostLines(always(`{"own":true}`)),
		verb:  "delete_message", loadEntry: verbLoads["delete_message"],
	},
	"min_users": {
		guest: `"tally":` + mostLines(func(i int) string {
			return fmt.Sprintf(`{"store":"s0","key":"%s*","by":"item","min_users":%d}`, strings.Repeat("v", i%2), 2+i)
		}),
		verb: "tally", loadEntry: loadEntry{request: itemTally},
	},
	"watch": {
		watch: joined(16, func(i int) string { return `"` + strings.Repeat("v", 16-i) + `*"` }), guest: `"write":true`,
		verb: "merge", loadEntry: verbLoads["merge"],
	},
}

// tokenFlags writes a keys file, and returns the flags of a node that uses it.
func (l *generatedLoad) tokenFlags() []string {
	l.keys = testKeys(l.t)
	saveFile(l.t, l.keys, strings.TrimSuffix(readFile(l.t, l.keys), "]")+", {id: results, secret_file: results}]")
	err := os.WriteFile(filepath.Join(filepath.Dir(l.keys), "results"), []byte(token.WebhookPrefix+strings.Repeat("A", 32)), 0o600)
	if err != nil {
		l.t.Fatal(err)
	}
	return []string{"--auth", "jwt", "--keys", l.keys}
}

// as returns the headers of a user's requests, none if the node wants no tokens.
func (l *generatedLoad) as(user, role string) http.Header {
	if l.keys == "" {
		return http.Header{}
	}
	return http.Header{"Authorization": {"Bearer " + signed(l.t, l.keys, user, role, time.Hour)}}
}

func (l *generatedLoad) operatorToken() client.TokenSource {
	return client.StaticToken(signed(l.t, l.keys, "test", "operator", time.Hour))
}

// setPolicy sets the policy, and a webhook whose receiver is down.
func (l *generatedLoad) setPolicy(p *policyLoad) {
	l.ask(http.MethodPut, "/v1/policy?rooms=*", `{`+p.top+`"roles":{"guest":{"join":true,"read":`+cmp.Or(p.reads, `"list"`)+`,`+p.guest+`}}}`)
	if p.watch == "" {
		return
	}
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	l.t.Cleanup(down.Close)
	l.ask(http.MethodPut, "/v1/webhooks/results",
		fmt.Sprintf(`{"url":%q,"key":"results","events":["key.ended"],"watch":[%s]}`, down.URL, p.watch))
}
