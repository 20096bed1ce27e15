package dev

import (
	"encoding/json"
	"path/filepath"
	"strings"
)

// readyLine is what --ready-json prints once the cluster has a leader, its policy and its webhook. Programs depend on
// its fields, which docs/cli.md lists.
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
