package commands

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// A node that has just started knows no leader and no other members. The next server of the list does.
func TestStatus_asks_who_knows_a_leader(t *testing.T) {
	node := func(id, leader string, config, rev int) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			fmt.Fprintf(w, `{"cluster":"c1","id":%q,"leader":%s,"config_index":%d,"rev":%d,"members":[]}`, id, leader, config, rev)
		}))
		t.Cleanup(s.Close)
		return s.URL
	}
	fresh, serving, dead := node("n1", "null", 0, 0), node("n2", `"n2"`, 1, 0), "http://127.0.0.1:1"
	hanging := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	t.Cleanup(hanging.Close)
	survivor, behind := node("n3", "null", 17, 5), node("n4", "null", 17, 0)
	for _, test := range []struct {
		servers []string
		want    string // id of the node whose word counts
	}{
		{[]string{fresh, serving}, "n2"},
		{[]string{dead, fresh, serving}, "n2"},
		{[]string{serving, fresh}, "n2"},
		{[]string{fresh, dead}, "n1"},
		{[]string{survivor, fresh}, "n3"}, // fresh has lost its folder
		{[]string{fresh, behind, survivor, behind}, "n3"},
		{[]string{hanging.URL, hanging.URL, serving}, "n2"},
		{[]string{hanging.URL, hanging.URL, hanging.URL, survivor}, "n3"},
		{[]string{dead}, ""},
	} {
		c := cli.Connection{Servers: test.servers}
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second) // three hang for 10 s each
		got, err := askCluster(ctx, &c)
		cancel()
		if test.want == "" {
			if err == nil {
				t.Errorf("%v: got %+v, want an error", test.servers, got)
			}
		} else if err != nil || got.ID != test.want {
			t.Errorf("%v: got %+v, %v, want the word of %s", test.servers, got, err, test.want)
		}
	}
}

func TestStatus_says_what_to_do_about_each_member(t *testing.T) {
	for _, test := range []struct{ member, want string }{
		{`"reach":"refused","peer_addr":"10.0.0.2:7500"`, "n2: nothing listens at 10.0.0.2:7500. Its process does not run"},
		{`"reach":"timeout","peer_addr":"10.0.0.2:7500"`, "n2: no response from 10.0.0.2:7500. Does its process hang?"},
		{`"reach":"another node answers","reach_error":"n3 responds at x"`, "n2: n3 responds at x. Look for two nodes"},
		{`"reach":"error","reach_error":"no such host"`, "n2: no such host"},
		{`"reach":"reachable","healthy":true`, ""},
	} {
		for _, leader := range []string{`"n1"`, "null"} {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprintf(w, `{"cluster":"c1","id":"n1","leader":%s,"members":[
					{"id":"n1","voter":true,"reach":"reachable","healthy":true},{"id":"n2","voter":true,%s}]}`, leader, test.member)
			}))
			var out, errs strings.Builder
			Run(t.Context(), []string{"cluster", "status", "--server", server.URL}, strings.NewReader(""), &out, &errs)
			server.Close()
			if test.want == "" && strings.Contains(out.String(), "n2:") || !strings.Contains(out.String(), test.want) {
				t.Errorf("leader %s, %s: want %q in\n%s%s", leader, test.member, test.want, &out, &errs)
			}
		}
	}
}
