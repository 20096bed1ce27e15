package client

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

// BenchmarkHTTP_BatchedPuts measures the client's own work for 64 callers, with a server that does next to none.
func BenchmarkHTTP_BatchedPuts(b *testing.B) {
	const part = `{"status":200,"headers":{"Conclave-Rev":"12","ETag":"\"12\""},"body":{"version":3,"rev":12}}`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		time.Sleep(time.Millisecond)
		if r.URL.Path != "/v1/batch" {
			written(w, r)
			return
		}
		fmt.Fprintf(w, `{"responses":[%s%s]}`, strings.Repeat(part+",", bytes.Count(body, []byte(`"method"`))-1), part)
	}))
	defer server.Close()
	cfg := Config{Servers: []string{server.URL, server.URL + "/second"}, Token: StaticToken("token")}
	for i := range 64 {
		cfg.LastingRooms = append(cfg.LastingRooms, fmt.Sprint("app-", i))
	}
	h, err := NewHTTP(cfg)
	if err != nil {
		b.Fatal(err)
	}
	defer h.Close()
	var calls atomic.Int64
	value := strings.Repeat("x", 254)
	b.ReportAllocs()
	atOnce(64, func(i int) {
		for calls.Add(1) <= int64(b.N) {
			if _, err := h.Put(b.Context(), cfg.LastingRooms[i], "key", value); err != nil {
				b.Error(err)
			}
		}
	})
}
