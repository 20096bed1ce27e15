package e2e

import (
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/goccy/go-yaml"
)

func shortNames(n int, format string) string {
	return joined(n, func(i int) string { return fmt.Sprintf(format, i) })
}

func sendTo(list string) func(int) string {
	return func(n int) string {
		return fmt.Sprintf(`"do":"send","topic":"t","data":1,"to":{%q:[%s]}`, list, shortNames(min(n, 10_000), `"%x"`))
	}
}

// listOperations has an operation for each field that takes a list, with up to n short items.
var listOperations = map[string]func(n int) string{
	"set":    func(n int) string { return `"do":"merge","store":"wide","set":{` + shortNames(n, `"%x":1`) + `}` },
	"data":   func(n int) string { return `"do":"replace","store":"wide","data":{` + shortNames(n, `"%x":1`) + `}` },
	"delete": func(n int) string { return `"do":"merge","store":"wide","delete":[` + shortNames(n, `"%x"`) + `]` },
	"fences": func(n int) string { return `"do":"delete","prefix":"v","fences":{` + shortNames(n, `"%x":1`) + `}` },
	"values": func(n int) string { return `"do":"remove","key":"list","values":[` + shortNames(n, `-%d`) + `]` },
	"ops": func(n int) string {
		return `"do":"patch","key":"object","ops":[` + shortNames(1+n/5, `{"op":"absent","path":"/%x"}`) + `]`
	},
	"path": func(n int) string {
		return `"do":"add","key":"deep","by":1,"path":[` + shortNames(min(n, 16), `"%x"`) + `]`
	},
	"path to a list": func(n int) string {
		return `"do":"append","key":"deep","values":[1],"path":[` + shortNames(min(n, 16), `"%x"`) + `]`
	},
	"fences of a merge": func(n int) string {
		return `"do":"merge","store":"wide","set":{"a":1},"fences":{` + shortNames(n, `"%x":1`) + `}`
	},
	"fences of a replace": func(n int) string {
		return `"do":"replace","store":"wide","data":{"a":1},"fences":{` + shortNames(n, `"%x":1`) + `}`
	},

	"peers": sendTo("peers"), "refs": sendTo("refs"), "roles": sendTo("roles"), "users": sendTo("users"),
}

// listLoads puts each of these operations into each request that can carry it. A name begins with the verb, or with the
// method and the path of a route below its room.
func listLoads() map[string]loadEntry {
	loads := map[string]loadEntry{}
	add := func(name string, fields func() string) {
		text := sync.OnceValue(fields)
		loads[name] = loadEntry{request: func(int) string { return text() }}
	}
	for field, op := range listOperations {
		branches := func(ops, n int) string {
			list := joined(ops, always("{"+op(n)+"}"))
			return `"if":[{"key":"list","tests":[{"op":"absent","path":"/x"}]}],"then":[` + list + `],"else":[` + list + `]`
		}
		verb, _, _ := strings.Cut(strings.TrimPrefix(op(1), `"do":"`), `"`)
		add(verb+" with long "+field, func() string { _, fields, _ := strings.Cut(op(20_000), ","); return fields })
		add("txn with long "+field, func() string { return branches(128, 150) })
		add("POST /txn with long "+field, func() string { return branches(128, 150) })
		add("writes with long "+field, func() string { return `"writes":[` + joined(128, always("{"+op(1500)+"}")) + `]` })
		add("writes with transactions of "+field, func() string {
			return `"writes":[` + joined(128, always(`{"do":"txn",`+branches(50, 2)+"}")) + `]`
		})
		if verb == "send" {
			add("POST /messages with long "+field, func() string { return strings.TrimPrefix(op(20_000), `"do":"send",`) })
		}
	}
	keys := func() string { return shortNames(6000, `"%x":1`) }
	add("PUT /stores/{store} with many keys", func() string { return shortNames(20_000, `"%x":1`) })
	add("PATCH /stores/{store} with many keys", func() string {
		return `"set":{` + keys() + `},"fences":{` + keys() + `},"delete":[` + shortNames(6000, `"-%x"`) + `]`
	})
	add("PUT  with many keys", func() string { return `"keep":{"chat":1},"stores":{"a":{` + keys() + `},"b":{` + keys() + `}}` })
	for _, verb := range []string{"append", "remove"} {
		add("PATCH /stores/{store}/keys/{key} with long "+verb, func() string {
			return fmt.Sprintf(`"path":["a"],%q:[%s]`, verb, shortNames(20_000, `%d`))
		})
	}
	add("POST /txn with many rooms", func() string {
		return `"then":[{"do":"delete","key":"k"}],"rooms":{` + shortNames(20_000, `"%x":{}`) + `}`
	})
	add("watch with many patterns", func() string {
		return `"watch":[{"types":["put","message"],"keys":[` + shortNames(500, `"%x"`) + `],"topics":[` + shortNames(500, `"%x"`) + `]}]`
	})
	return loads
}

// loadRoute returns the method and the path of a load's name, or two empty strings if it is for a socket.
func loadRoute(name string) (method, path string) {
	words := strings.Split(name, " ")
	if words[0] != strings.ToUpper(words[0]) {
		return "", ""
	}
	return words[0], words[1]
}

// flood is crowd for a route.
func (l *generatedLoad) flood(room string, clients, requests int) {
	path := "/v1/rooms/" + room + strings.NewReplacer("{store}", "wide", "{key}", "deep").Replace(l.path)
	body := "{" + l.entry.request(0) + "}"
	var sending sync.WaitGroup
	for range clients {
		sending.Go(func() {
			for range requests {
				r, _ := http.NewRequestWithContext(l.t.Context(), l.method, l.node.url()+path, strings.NewReader(body))
				r.Header.Set("Content-Type", "application/json")
				response, err := http.DefaultClient.Do(r)
				if err != nil {
					continue // the node may close the connection
				}
				text, _ := io.ReadAll(response.Body)
				response.Body.Close()
				if response.StatusCode == http.StatusBadRequest {
					l.t.Errorf("the entry is not valid: %.300s", text)
				}
			}
		})
	}
	sending.Wait()
}

type specNode = map[string]any

// listFields adds the names of the fields of a schema that take a list, at any depth. The schema itself has the given name.
func listFields(spec, schema specNode, name string, found map[string]bool) {
	schema = resolved(spec, schema)
	if _, isMap := schema["additionalProperties"].(specNode); isMap || schema["type"] == "array" {
		found[name] = true
	}
	for key, value := range schema {
		switch key {
		case "items":
			listFields(spec, value.(specNode), name, found)
		case "oneOf", "anyOf", "allOf":
			for _, other := range value.([]any) {
				listFields(spec, other.(specNode), name, found)
			}
		case "properties":
			for field, other := range value.(specNode) {
				listFields(spec, other.(specNode), field, found)
			}
		}
	}
}

func resolved(spec, n specNode) specNode {
	ref, isRef := n["$ref"].(string)
	if !isRef {
		return n
	}
	n = spec
	for _, step := range strings.Split(ref, "/")[1:] {
		n = n[step].(specNode)
	}
	return resolved(spec, n)
}

// A list of short items takes many times the memory of its text, so each one needs a load in each request that can have it.
func TestG12_EveryListHasAHostileLoad(t *testing.T) {
	var spec specNode
	text, err := os.ReadFile("../../../api/openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &spec)
	}
	if err != nil {
		t.Fatal(err)
	}
	lists := map[string]map[string]bool{} // by verb or route
	note := func(request string, schema any) {
		if lists[request] == nil {
			lists[request] = map[string]bool{}
		}
		listFields(spec, schema.(specNode), "", lists[request])
	}
	for _, ref := range resolved(spec, specNode{"$ref": "#/components/schemas/SocketRequest"})["oneOf"].([]any) {
		verb := resolved(spec, ref.(specNode))["properties"].(specNode)["do"].(specNode)["const"]
		note(fmt.Sprint(verb), ref)
	}
	maps.Copy(lists["writes"], lists["txn"]) // the schema leaves its items open
	for path, methods := range spec["paths"].(specNode) {
		below, ofRoom := strings.CutPrefix(path, "/v1/rooms/{room}") // the other routes with lists are for operators
		for method, operation := range methods.(specNode) {
			operation, _ := operation.(specNode)
			if body, hasBody := operation["requestBody"].(specNode); hasBody && ofRoom {
				for _, content := range resolved(spec, body)["content"].(specNode) {
					note(strings.ToUpper(method)+" "+below, content.(specNode)["schema"])
				}
			}
		}
	}

	sent := map[string]string{}
	for _, entry := range helloLoads {
		sent["hello"] += entry.hello
	}
	for _, loads := range []map[string]loadEntry{verbLoads, variantLoads, listLoads()} {
		for name, entry := range loads {
			request, _, _ := strings.Cut(name, " ")
			if method, path := loadRoute(name); method != "" {
				request = method + " " + path
			}
			sent[request] += entry.request(0) + " "
		}
	}
	if len(lists["writes"]) < 10 || len(lists["POST /txn"]) < 10 {
		t.Fatalf("the lists of openapi.yaml were not found: %v", lists)
	}
	for request, fields := range lists {
		for _, field := range slices.Sorted(maps.Keys(fields)) {
			has := func(start string) bool { return strings.Contains(sent[request], fmt.Sprintf("%q:%s", field, start)) }
			if sent[request] == "" || field != "" && !has("[") && !has("{") {
				t.Errorf("%s: no generated load has a list in %q", request, field)
			}
		}
	}
}
