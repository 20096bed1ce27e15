package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"conclave/client/wire"
)

// rawWriter is a socket with one request in flight, which never reconnects.
type rawWriter struct {
	ws      *websocket.Conn
	readyAt atomic.Int64 // Unix ms from which it may write; 0 while a response is due
}

type rawCounts struct{ applied, failed, closed atomic.Int64 }

func (w *rawWriter) read(counts *rawCounts) {
	for {
		_, frame, err := w.ws.ReadMessage()
		if err != nil {
			counts.closed.Add(1)
			return
		}
		var response struct{ Error *wire.Error }
		var pause float64
		switch {
		case !bytes.HasPrefix(frame, []byte(`{"id":`)):
			continue
		case bytes.Contains(frame, []byte(`,"ok":`)):
			counts.applied.Add(1)
		case json.Unmarshal(frame, &response) == nil && response.Error.Code == wire.RateLimited:
			pause, _ = response.Error.Details["retry_after_ms"].(float64)
		default:
			counts.failed.Add(1)
		}
		w.readyAt.Store(time.Now().UnixMilli() + int64(pause))
	}
}

// benchRawBurst offers 3,000 writes a second through 10,000 sockets to nodes that share all cores with the load.
func benchRawBurst(t *testing.T) {
	const calls, lasts = 2500, 3 * time.Minute
	l, rate := startLimited(t, 3), sizeOf(t, "RATE", 3000)
	people, tokens, secure := make([]rawWriter, 4*calls), l.guestTokens(199), trusting(t, l.ca)
	var counts rawCounts
	var readers sync.WaitGroup
	t.Cleanup(readers.Wait)
	l.each(len(people), func(i int) error {
		from := &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 2, 0, byte(i%len(tokens)+1))}}
		dialer := websocket.Dialer{NetDialContext: from.DialContext, TLSClientConfig: secure}
		url := fmt.Sprintf("ws%s/v1/rooms/call-%d/socket", strings.TrimPrefix(l.servers[i%3], "http"), i%calls)
		ws, resp, err := dialer.DialContext(t.Context(), url, http.Header{"Authorization": {"Bearer " + tokens[i%len(tokens)]}})
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		t.Cleanup(func() { ws.Close() })
		hello := fmt.Appendf(nil, `{"id":1,"do":"hello","v":1,"client":"person-%016d","watch":[{}]}`, i)
		if err := ws.WriteMessage(websocket.TextMessage, hello); err != nil {
			return err
		}
		var welcome wire.Frame
		if err := ws.ReadJSON(&welcome); err != nil {
			return err
		}
		if welcome.Error != nil {
			return welcome.Error
		}
		people[i].ws = ws
		people[i].readyAt.Store(1)
		readers.Go(func() { people[i].read(&counts) })
		return nil
	})
	for i, began := 0, time.Now(); time.Since(began) < lasts; i++ {
		time.Sleep(time.Until(began.Add(time.Duration(i) * time.Second / time.Duration(rate))))
		w := &people[i%len(people)]
		if at := w.readyAt.Load(); at != 0 && at <= time.Now().UnixMilli() {
			w.readyAt.Store(0)
			put := fmt.Appendf(nil, `{"id":%d,"do":"put","key":"state/%d","value":%[1]d}`, i+2, i%len(people))
			_ = w.ws.WriteMessage(websocket.TextMessage, put) // its reader counts a broken socket
		}
	}
	t.Logf("%.0f writes a second were applied; %d refusals", float64(counts.applied.Load())/lasts.Seconds(), l.refused())
	if closed, failed := counts.closed.Load(), counts.failed.Load(); closed+failed > 0 {
		t.Errorf("%d sockets were closed, and %d writes have failed", closed, failed)
	}
}
