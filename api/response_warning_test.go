package api

import (
	"fmt"
	"strings"
	"testing"

	"conclave/internal/memnet"
)

func TestResponseWarning_ComesBeforeTheFirstRefusal(t *testing.T) {
	memnet.Bubble(t, func(t *testing.T) {
		s, file := newGuarded(t)
		s.do("PUT", "/v1/cluster/limits", `{"bytes":200000}`, file.operator()...).want(200)
		app, warned := file.serverOf("*"), 0
		for n := 0; ; n++ {
			got := s.do("PUT", keys+"k?lasting", "1", append(app, "Idempotency-Key", fmt.Sprintf("~a-random-name-%06d~1", n))...)
			if got.status >= 300 {
				if !strings.Contains(got.body, "reuse clients") || warned < n/6 || warned > n/4 {
					t.Errorf("%d of %d clients came with a warning, and the next got %s", warned, n, got.body)
				}
				break
			}
			if strings.Contains(s.ResponseWarning(), `the records of new clients: that of the subject "app"`) {
				warned++
			}
		}
		const full = `conclave_caller_share_ratio{limit="request_memory"} 1`
		if !strings.Contains(s.do("GET", "/metrics", "", file.operator()...).body, full) {
			t.Errorf("the metrics lack %s", full)
		}
	})
}
