package admin

import (
	"net/http"
	"net/http/pprof"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/cluster"
)

// Profiles of the process are for operators. Recording one takes some of the processor's time, so a node records one at
// a time, for a limited time.
const (
	maxProfileSeconds = int64(cluster.MaxRecording / time.Second)
	maxTraceSeconds   = 10 // a busy node writes many megabytes per second
)

// ProfileNames are the profiles that a node has. It has no block profile, which would cost time at each use of a
// channel.
var ProfileNames = []string{"allocs", "goroutine", "heap", "mutex", "profile", "threadcreate", "trace"}

// GetProfile answers GET /debug/pprof/{name} as package net/http/pprof documents it, for `go tool pprof`.
func (s *Handlers) GetProfile(c *gin.Context, in *web.Input) error {
	name, limit := c.Param("name"), maxProfileSeconds
	if name == "trace" {
		limit = maxTraceSeconds
	}
	_, recorded := in.Number("seconds", 1, limit)
	if debug, _ := in.Number("debug", 0, 2); debug > 0 && recorded {
		in.Refuse("debug", "cannot be sent with seconds")
	}
	in.Number("gc", 0, 1)
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	if !slices.Contains(ProfileNames, name) {
		return wire.Errorf(wire.NotFound, "there is no such profile; there are %s", strings.Join(ProfileNames, ", "))
	}
	select {
	case s.Recorder <- struct{}{}:
		defer func() { <-s.Recorder }()
	default:
		return wire.Errorf(wire.Unavailable, "this node records a profile already; try again later")
	}
	serve := pprof.Handler(name)
	switch name {
	case "profile":
		serve = http.HandlerFunc(pprof.Profile)
	case "trace":
		serve = http.HandlerFunc(pprof.Trace)
	}
	serve.ServeHTTP(c.Writer, c.Request)
	return nil
}
