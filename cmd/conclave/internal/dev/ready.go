package dev

import (
	"context"
	"encoding/json"
	"net/http"
	"path/filepath"
	"strings"
	"time"
)

// readyLine is what --ready-json prints once every node is ready and the cluster has its policy and its webhook.
// Programs depend on its fields, which docs/cli.md lists.
type readyLine struct {
	Ready   bool        `json:"ready"`
	Servers []string    `json:"servers"`
	Nodes   []readyNode `json:"nodes"`
	Data    string      `json:"data"`
	Page    string      `json:"page,omitempty"`
	Auth    *readyAuth  `json:"auth,omitempty"`
}

type readyNode struct {
	ID  string `json:"id"`
	URL string `json:"url"`
	PID int64  `json:"pid"`
}

// readyAuth names the keys of --auth. Both have the same secret.
type readyAuth struct {
	Key         string `json:"key"`
	OperatorKey string `json:"operator_key"`
	SecretFile  string `json:"secret_file"`
}

func (d *devWatcher) readyJSON() []byte {
	line := readyLine{Ready: true, Servers: strings.Split(d.servers(), ","), Data: realPath(d.data)}
	for _, n := range d.nodes {
		line.Nodes = append(line.Nodes, readyNode{ID: n.id, URL: "http://" + n.http, PID: n.pid.Load()})
	}
	if d.demo.exists() {
		line.Page = d.demo.url()
	}
	if d.auth != nil {
		line.Auth = &readyAuth{Key: appKey, OperatorKey: devKey, SecretFile: filepath.Join(line.Data, secretFile)}
	}
	text, _ := json.Marshal(line) // strings and numbers cannot fail
	return text
}

// upLine begins the announcement that the cluster is ready.
func (d *devWatcher) upLine() string {
	if len(d.nodes) == 1 {
		return "One node is up"
	}
	return "Three nodes are up"
}

// allReady waits briefly for every node to pass /readyz. A follower knows its leader before it has caught up with it,
// and refuses stale reads until then.
func (d *devWatcher) allReady(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, d.timeout+time.Second)
	defer cancel()
	probe := &http.Client{Transport: &http.Transport{}} // no proxy
	defer probe.CloseIdleConnections()
	for _, n := range d.nodes {
		for !n.isReady(ctx, probe) {
			select {
			case <-ctx.Done():
				return false
			case <-time.After(startPoll):
			}
		}
	}
	return true
}

func (n *devNode) isReady(ctx context.Context, probe *http.Client) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.http+"/readyz", nil)
	if err != nil {
		return false
	}
	response, err := probe.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}
