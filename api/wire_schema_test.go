package api

import (
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"conclave/client/wire"
	"conclave/internal/tier"
)

// wireComparison walks Go types and their schemas side by side. One struct often stands for several schemas, as
// wire.Op does for all operations, so its fields are compared with the union of their properties.
type wireComparison struct {
	*contract
	described map[reflect.Type]map[string]bool
	faults    []string
}

func newWireComparison(c *contract) *wireComparison {
	return &wireComparison{contract: c, described: map[reflect.Type]map[string]bool{}}
}

// jsonFields returns the types of a struct's fields by their names in JSON, including those of embedded structs.
func jsonFields(t reflect.Type) map[string]reflect.Type {
	fields := map[string]reflect.Type{}
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "" && name != "-" {
			fields[name] = f.Type
		}
	}
	return fields
}

var jsonTypes = map[reflect.Kind]string{
	reflect.String: "string", reflect.Bool: "boolean", reflect.Float64: "number",
	reflect.Int: "integer", reflect.Int64: "integer", reflect.Uint64: "integer",
	reflect.Slice: "array", reflect.Map: "object", reflect.Struct: "object",
}

// walk notes that t is encoded as schema describes. The properties in skip belong to the frame, not to t.
func (w *wireComparison) walk(t reflect.Type, schema map[string]any, skip ...string) {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if t == reflect.TypeFor[json.RawMessage]() || t.Kind() == reflect.Interface {
		return
	}
	for _, s := range w.alternatives(schema) {
		if kind, ok := s["type"].(string); ok && kind != "null" && kind != jsonTypes[t.Kind()] {
			w.faults = append(w.faults, fmt.Sprintf("%s is described as %s", t, kind))
		}
		switch t.Kind() {
		case reflect.Slice:
			w.walk(t.Elem(), under(s, "items"))
		case reflect.Map:
			w.walk(t.Elem(), under(s, "additionalProperties"))
		case reflect.Struct:
			w.walkFields(t, under(s, "properties"), skip)
		}
	}
}

func (w *wireComparison) walkFields(t reflect.Type, properties map[string]any, skip []string) {
	if w.described[t] == nil {
		w.described[t] = map[string]bool{}
	}
	fields := jsonFields(t)
	for name := range properties {
		if slices.Contains(skip, name) {
			continue
		}
		w.described[t][name] = true
		if field, ok := fields[name]; ok {
			w.walk(field, under(properties, name))
		}
	}
}

// differences lists what only one side has, for the structs of a package.
func (w *wireComparison) differences(pkg string) []string {
	all := slices.Clone(w.faults)
	for t, described := range w.described {
		if t.PkgPath() != pkg {
			continue
		}
		fields := jsonFields(t)
		for name := range maps.Keys(fields) {
			if !described[name] {
				all = append(all, fmt.Sprintf("%s has the field %s, which no schema describes", t, name))
			}
		}
		for name := range described {
			if fields[name] == nil {
				all = append(all, fmt.Sprintf("%s lacks the field %s of its schema", t, name))
			}
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// The structs of client/wire have the fields of their schemas and no others, with the same types.
func TestOpenAPI_matchesPackageWire(t *testing.T) {
	tier.LongWithRace(t)
	w := newWireComparison(mustContract(t))
	w.walk(reflect.TypeFor[wire.Frame](), w.named("SocketFrame"))
	w.walk(reflect.TypeFor[wire.PrefixFrame](), w.named("PrefixFrame"))
	w.walk(reflect.TypeFor[wire.Batch](), w.named("Batch"))
	w.walk(reflect.TypeFor[wire.Txn](), w.named("Txn"))
	w.walk(reflect.TypeFor[wire.Renewals](), w.named("Renewals"))
	w.walk(reflect.TypeFor[wire.RenewalsResult](), w.named("RenewalsResult"))
	w.walk(reflect.TypeFor[wire.Problem](), w.named("Problem"))
	w.walk(reflect.TypeFor[wire.Hello](), w.named("HelloRequest"))
	for verb, schemas := range w.requestSchemas() {
		shape := verbShapes[verb]
		w.walk(reflect.TypeOf(shape.answered()), under(w.named("SocketResults"), "properties", verb))
		for _, schema := range schemas {
			// The Go client adds the options of reads in a struct of its own, and the session and the floors when it sends.
			w.walk(reflect.TypeOf(shape.asked()), schema, "id", "do", "consistency", "min_rev", "session", "floor", "wait_floor")
		}
	}
	// GetLock and GetPolicy respond with one of two types.
	alternatives := map[string]any{
		"Lock": wire.Lock{}, "Valid": wire.Valid{}, "Policy": wire.Policy{}, "Policies": wire.Policies{},
	}
	for name, value := range alternatives {
		w.walk(reflect.TypeOf(value), w.named(name))
	}
	for path := range under(w.doc, "paths") {
		for method := range under(w.doc, "paths", path) {
			op := under(w.doc, "paths", path, method)
			id, _ := op["operationId"].(string)
			if answerShapes[id] == nil || id == "getLock" || id == "getPolicy" {
				continue
			}
			for _, status := range []string{"200", "201"} {
				if schema := under(op, "responses", status, "content", "application/json", "schema"); schema != nil {
					w.walk(reflect.TypeOf(answerShapes[id]()), schema)
				}
			}
		}
	}
	for _, difference := range w.differences(reflect.TypeFor[wire.Op]().PkgPath()) {
		t.Error(difference)
	}
}

func TestOpenAPI_findsAStructThatHasDrifted(t *testing.T) {
	tier.LongWithRace(t)
	type drifted struct {
		Peers  []string `json:"peers"`
		Refs   []int    `json:"refs"`
		Roles  []string `json:"roles"`
		Groups []string `json:"groups"`
	}
	w := newWireComparison(mustContract(t))
	w.walk(reflect.TypeFor[drifted](), w.named("To"))
	want := []string{
		"api.drifted has the field groups, which no schema describes",
		"api.drifted lacks the field users of its schema",
		"int is described as string",
	}
	if d := cmp.Diff(want, w.differences(reflect.TypeFor[drifted]().PkgPath())); d != "" {
		t.Errorf("-want +got:\n%s", d)
	}
}
