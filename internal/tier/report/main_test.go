package main

import (
	"strings"
	"testing"
	"time"
)

func TestReport_ShowsFailuresAndCounts(t *testing.T) {
	var out strings.Builder
	r, err := read(strings.NewReader(`
		{"Action":"build-output","Output":"undefined: x\n"}
		{"Action":"output","Package":"p","Test":"TestGood","Output":"noise\n"}
		{"Action":"output","Package":"p","Test":"TestBad","Output":"got 1, want 2\n"}
		{"Action":"output","Package":"p","Test":"TestLong","Output":"TestLong is in another tier: a long test\n"}
		{"Action":"output","Package":"p","Test":"TestOdd","Output":"no IPv6\n"}
		{"Action":"output","Package":"p","Test":"TestHangs","Output":"timed out\n"}
		{"Action":"pass","Package":"p","Test":"TestGood/case"}
		{"Action":"pass","Package":"p","Test":"TestGood"}
		{"Action":"fail","Package":"p","Test":"TestBad"}
		{"Action":"skip","Package":"p","Test":"TestLong"}
		{"Action":"skip","Package":"p","Test":"TestOdd"}
		{"Action":"fail","Package":"p"}`), &out)
	r.summarize(time.Second)
	const want = "undefined: x\n=== NAME  TestBad\ngot 1, want 2\nno IPv6\ntimed out\nFAIL  p TestBad\n\n" +
		"After 1s: 1 passed, 1 failed, 1 did not apply here.\nLeft out: 1 long tests"
	if err != nil || !strings.HasPrefix(out.String(), want) {
		t.Errorf("got %v and\n%s\nwant\n%s", err, &out, want)
	}
}
