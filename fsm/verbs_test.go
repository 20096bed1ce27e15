package fsm

import (
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

func TestVerbs_HaveARowForEachKind(t *testing.T) {
	source, err := os.ReadFile("command.go")
	if err != nil {
		t.Fatal(err)
	}
	kinds := regexp.MustCompile(`(?m)^\t(Op\w+) +OpKind = (\d+)`).FindAllStringSubmatch(string(source), -1)
	if len(kinds) != len(verbs)-1 {
		t.Fatalf("command.go has %d kinds of operations, and the table in verbs.go has %d rows", len(kinds), len(verbs)-1)
	}
	for _, m := range kinds {
		kind, _ := strconv.Atoi(m[2])
		if verb := verbs[kind]; verb.Name == "" || (verb.compute != nil) != (verb.passes > 0) {
			t.Errorf("the row of %s needs a name, and passes if and only if it computes", m[1])
		}
	}
}

func TestVerbs_ThatComputeCostTheSizeOfTheStoredValue(t *testing.T) {
	w := newWorld(t)
	w.joined("r")
	w.must(single("r", Caller{}, putOp("k", `"`+strings.Repeat("x", 50_000)+`"`)))
	for verb := range ComputingVerbs() {
		cmd := single("r", Caller{}, Operation{Kind: verb.Kind, Key: "k", Value: []byte("1")})
		if cost := w.s.Publish().Session("r").Cost(cmd.Txn, func(string, string) int { return 0 }); cost < 50_000 {
			t.Errorf("%s costs %d", verb.Name, cost)
		}
	}
}
