//go:build unix

package api

import (
	"bufio"
	"bytes"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"conclave/access/token"
	"conclave/api/internal/protocol"
)

// BenchmarkMembers_Overhead compares two large rooms with 1,000 member keys, of which only one has `member` in its
// policy. They take turns, and it reports the median ratio of this process's CPU time. There is no Raft and no disk, so a
// real node's ratio is closer to 1. The watchers answer no pings, so keep -benchtime at a few seconds.
func BenchmarkMembers_Overhead(b *testing.B) {
	const members, putsInATurn = 1000, 200
	for _, watchers := range []int{0, members} {
		b.Run(fmt.Sprint("watchers=", watchers), func(b *testing.B) {
			networks.Store(b.Name(), realSockets{})
			keys, large := newKeyFile(b), protocol.Builtin["large"]
			large.Limits.WritesPerS, large.Limits.WritesBurst = 10_000, 10_000
			began := time.Now()
			s := newTestServer(b, Config{
				Auth: keys.Verifier, AddressShare: 100, Profile: "fast", Profiles: map[string]protocol.Profile{"fast": large},
				clock: func() time.Duration { return 1000 * time.Since(began) }, // so that no rate limit applies
			})
			var turns [2]func()
			for i, member := range []string{"", `"member":"member/$user",`} {
				room, sockets := fmt.Sprint("room", i), s.sockets()
				s.do("PUT", "/v1/policy?rooms="+room, `{"roles":{"user":{`+member+`"join":true,"observe":true,"read":true,"write":true}}}`,
					keys.operator()...).want(200)
				hello := func(user int) string {
					return fmt.Sprintf(`"token":%q`, keys.token(token.Claims{User: fmt.Sprint("user", user), Role: "user", Rooms: []string{room}}))
				}
				for user := range members {
					sockets.put(room, fmt.Sprint("member/user", user), "1")
				}
				writer := sockets.join(room, hello(0)).ws
				readers := make([]*bufio.Reader, watchers)
				for user := range readers {
					readers[user] = bufio.NewReader(rawSocket(b, sockets, room, `{"id":1,"do":"hello","v":1,"observe":true,"watch":[{"keys":["k"]}],`+hello(user)+`}`))
				}
				id := 1
				put := func(n int) {
					var frames []byte
					for range n {
						id++
						request := fmt.Sprintf(`{"id":%d,"do":"put","key":"k","value":%[1]d}`, id)
						frames = append(append(frames, 0x81, 0x80|byte(len(request)), 0, 0, 0, 0), request...)
					}
					_ = writer.NetConn().SetDeadline(time.Now().Add(time.Minute))
					if _, err := writer.NetConn().Write(frames); err != nil {
						b.Fatal(err)
					}
					for n > 0 {
						_, frame, err := writer.ReadMessage()
						if err != nil || bytes.Contains(frame, []byte(`"error"`)) {
							b.Fatalf("%s, %v", frame, err)
						}
						n -= bytes.Count(frame, []byte(`"ok"`))
					}
				}
				turns[i] = func() { put(putsInATurn) }
				if watchers > 0 { // one at a time, because a watcher checks its rights once for all that it then sends
					turns[i] = func() {
						put(1)
						for _, r := range readers {
							for !strings.Contains(rawFrame(b, r), `"events"`) { // pings and bookmarks
							}
						}
					}
				}
			}
			var ratios []float64
			for b.Loop() {
				var took [2]time.Duration
				for _, i := range [...]int{0, 1, 1, 0} {
					before := cpuTime(b)
					turns[i]()
					took[i] += cpuTime(b) - before
				}
				ratios = append(ratios, float64(took[1])/float64(took[0]))
			}
			slices.Sort(ratios)
			b.ReportMetric(ratios[len(ratios)/2], "private/public")
		})
	}
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
