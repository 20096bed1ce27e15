package admin

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"maps"
	"net/http"
	"runtime"
	"runtime/pprof"
	"slices"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/prometheus/common/expfmt"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/cluster"
)

// defaultRecording is how long a debug report records the profile of the processors, in seconds.
const defaultRecording = 5

// GetDebugReport answers GET /v1/cluster/members/{id}/debug with the report of that member. Any node passes the request
// on, because operators often cannot reach the --admin port of each node.
func (s *Handlers) GetDebugReport(c *gin.Context, in *web.Input) error {
	id := memberID(in)
	seconds, given := in.Number("seconds", 1, maxProfileSeconds)
	if !given {
		seconds = defaultRecording
	}
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	report, err := s.node.DebugReport(c.Request.Context(), id, time.Duration(seconds)*time.Second)
	if err != nil {
		return err
	}
	c.Header("Cache-Control", "no-store")
	c.Data(http.StatusOK, "application/gzip", report)
	return nil
}

// debugReport makes the report of this node, a .tar.gz. It is a cluster.DebugReporter.
func (s *Handlers) debugReport(ctx context.Context, record time.Duration) ([]byte, error) {
	select {
	case s.Recorder <- struct{}{}:
		defer func() { <-s.Recorder }()
	case <-ctx.Done():
		return nil, &cluster.UnavailableError{Reason: "this node records other profiles"}
	}
	files := map[string][]byte{}
	if s.cfg.DebugFiles != nil {
		maps.Copy(files, s.cfg.DebugFiles())
	}
	ready := s.node.WhyNotReady()
	files["node.json"] = protocol.Marshal(struct {
		ID      string    `json:"id"`
		Version string    `json:"version"`
		Go      string    `json:"go"`
		System  string    `json:"system"`
		CPUs    int       `json:"cpus"`
		At      time.Time `json:"at"`
		wire.Ready
	}{
		s.node.ID(), s.cfg.Version, runtime.Version(), runtime.GOOS + "/" + runtime.GOARCH, runtime.NumCPU(),
		time.Now().UTC(),
		wire.Ready{Ready: len(ready) == 0, Reasons: append([]string{}, ready...)},
	})
	files["status.json"] = protocol.Marshal(wireCluster(s.node.OwnStatus()))
	for name, write := range map[string]func(*bytes.Buffer) error{
		"metrics.txt":    s.writeMetrics,
		"cpu.pprof":      func(to *bytes.Buffer) error { return recordCPU(ctx, to, record) },
		"heap.pprof":     func(to *bytes.Buffer) error { return pprof.Lookup("heap").WriteTo(to, 0) },
		"mutex.pprof":    func(to *bytes.Buffer) error { return pprof.Lookup("mutex").WriteTo(to, 0) },
		"goroutines.txt": func(to *bytes.Buffer) error { return pprof.Lookup("goroutine").WriteTo(to, 1) },
	} {
		var content bytes.Buffer
		if err := write(&content); err != nil {
			fmt.Fprintf(&content, "\n%v\n", err) // the rest of the report still helps
		}
		files[name] = content.Bytes()
	}
	return archive(files)
}

// writeMetrics writes what /metrics answers.
func (s *Handlers) writeMetrics(to *bytes.Buffer) error {
	families, err := s.metrics.Registry.Gather()
	for _, family := range families { // those that were gathered, also after an error
		if _, err := expfmt.MetricFamilyToText(to, family); err != nil {
			return err
		}
	}
	return err
}

func recordCPU(ctx context.Context, to *bytes.Buffer, length time.Duration) error {
	if err := pprof.StartCPUProfile(to); err != nil {
		return err
	}
	defer pprof.StopCPUProfile()
	select {
	case <-time.After(length):
	case <-ctx.Done():
	}
	return nil
}

// archive packs files into a .tar.gz.
func archive(files map[string][]byte) ([]byte, error) {
	var packed bytes.Buffer
	zip := gzip.NewWriter(&packed)
	pack := tar.NewWriter(zip)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		head := tar.Header{Name: name, Mode: 0o600, Size: int64(len(files[name])), ModTime: time.Now()}
		if err := pack.WriteHeader(&head); err != nil {
			return nil, err
		}
		if _, err := pack.Write(files[name]); err != nil {
			return nil, err
		}
	}
	if err := pack.Close(); err != nil {
		return nil, err
	}
	if err := zip.Close(); err != nil {
		return nil, err
	}
	return packed.Bytes(), nil
}
