package protocol

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"conclave/fsm"
	"conclave/internal/tier"
)

func liveHeap() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestG12_ADecodedRequestHoldsNoMoreThanItIsCharged_NoRace(t *testing.T) {
	tier.NoRace(t)
	list := func(n int, format string) string {
		items := make([]string, n)
		for i := range items {
			items[i] = strings.ReplaceAll(format, "#", fmt.Sprintf("%x", i))
		}
		return strings.Join(items, ",")
	}
	for name, op := range map[string]func(n int) string{
		"set":     func(n int) string { return `"do":"merge","s\u0065t":{` + list(n, `"#":1`) + `}` },
		"delete":  func(n int) string { return `"do":"merge","delete":[` + list(n, `"#"`) + `]` },
		"fences":  func(n int) string { return `"do":"delete","prefix":"","fences":{` + list(n, `"#":1`) + `}` },
		"data":    func(n int) string { return `"data":{` + list(n, `"#":1`) + `},"do":"replace"` },
		"to":      func(n int) string { return `"do":"send","topic":"t","data":1,"to":{"users":[` + list(n, `"#"`) + `]}` },
		"options": func(int) string { return `"do":"add","key":"k","by":1,"if":{"rev":1},"path":[` + list(16, `"#"`) + `]` },
	} {
		txn := func(ops, n int) string { return `"do":"txn","then":[` + list(ops, "{"+op(n)+"}") + `]` }
		for shape, text := range map[string]string{
			"txn":                       txn(128, 150),
			"txn of long lists":         txn(2, 10_000),
			"writes":                    `"writes":[` + list(128, "{"+op(1500)+"}") + `]`,
			"writes of transactions":    `"writes":[` + list(128, "{"+txn(100, 2)+"}") + `]`,
			"writes of a few long ones": `"writes":[` + list(16, "{"+op(10_000)+"}") + `]`,
		} {
			o, bad := ParseObject([]byte("{"+text+"}"), "message")
			if bad != nil {
				t.Fatal(bad)
			}
			charged, before := o.DecodedBytes(), liveHeap()
			var decoded any
			if o.Has("writes") {
				writes := o.Writes(fsm.Caller{})
				decoded, bad = writes, writes[0].Fault
			} else {
				decoded = o.Transaction(fsm.Caller{})
			}
			const noise = 32 << 10
			if held := liveHeap() - before; held > charged+noise || charged > 3<<20 || bad != nil || o.Fault.Err != nil {
				t.Errorf("%s in %s: holds %d bytes, and is charged %d: %v, %v", name, shape, held, charged, bad, o.Fault.Err)
			}
			runtime.KeepAlive(decoded)
		}
	}
}
