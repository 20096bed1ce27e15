package dev

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync/atomic"

	"conclave/sdk/demo"
)

// devDemo serves the page on which two people share a room. It belongs to dev and not to a node, since the page lets
// its visitor kill nodes.
type devDemo struct {
	addr   string
	nodes  []*devNode
	off    bool   // no demo, since clients need tokens
	static string // the folder with the user's own pages, or ""
	lan    devLAN
	stops  []func() error         // of the servers that run
	leader atomic.Pointer[string] // set by the watcher; nil if no node leads
}

// demoNode is a node as the page shows it.
type demoNode struct {
	ID    string `json:"id"`
	URL   string `json:"url"`
	Up    bool   `json:"up"`
	Leads bool   `json:"leads"`
}

// exists reports whether there is a page to open.
func (d *devDemo) exists() bool { return !d.off || d.static != "" }

func (d *devDemo) url() string { return "http://" + d.addr + d.path() }

func (d *devDemo) path() string {
	if d.static != "" {
		return "/"
	}
	return "/demo/"
}

// start serves the page, and opens it and the nodes for --lan. Call stop also after an error.
func (d *devDemo) start() error {
	var addrs []string
	if d.exists() {
		stop, err := serveAt(d.addr, d.handler())
		if err != nil {
			return fmt.Errorf("%w (--http-port sets other ports)", err)
		}
		d.stops, addrs = append(d.stops, stop), append(addrs, d.addr)
	}
	for _, n := range d.nodes {
		addrs = append(addrs, n.http)
	}
	for _, addr := range addrs {
		stop, err := d.lan.open(addr)
		if err != nil {
			return fmt.Errorf("%w (--lan-address sets another address, --http-port other ports)", err)
		}
		d.stops = append(d.stops, stop)
	}
	return nil
}

func (d *devDemo) stop() {
	for _, stop := range d.stops {
		stop()
	}
}

func (d *devDemo) handler() http.Handler {
	mux := http.NewServeMux()
	if d.static != "" {
		d.staticRoutes(mux)
	} else {
		mux.Handle("GET /{$}", http.RedirectHandler("/demo/", http.StatusFound))
	}
	if !d.off {
		mux.Handle("GET /demo/", http.StripPrefix("/demo/", http.FileServerFS(demo.Files())))
		mux.HandleFunc("GET /demo/nodes", d.serveNodes)
		mux.HandleFunc("POST /demo/kill", d.serveKill)
	}
	// Other web pages must not kill nodes, neither directly nor with a name of their own for this address.
	sameOrigin := http.NewCrossOriginProtection().Handler(mux)
	known := []string{d.addr}
	for _, host := range append(d.lan.hosts(), "localhost") {
		known = append(known, withHost(d.addr, host))
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !slices.Contains(known, r.Host) {
			http.Error(w, "this page is only for this machine: open "+d.url(), http.StatusForbidden)
			return
		}
		sameOrigin.ServeHTTP(w, r)
	})
}

func (d *devDemo) serveNodes(w http.ResponseWriter, r *http.Request) {
	host, _, _ := net.SplitHostPort(r.Host) // the visitor reaches the nodes as it has reached the page
	if host == "localhost" {
		host = "127.0.0.1"
	}
	leader := d.leader.Load()
	list := make([]demoNode, len(d.nodes))
	for i, n := range d.nodes {
		up := n.pid.Load() != 0
		url := "http://" + withHost(n.http, host)
		list[i] = demoNode{ID: n.id, URL: url, Up: up, Leads: up && leader != nil && *leader == n.id}
	}
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(list)
}

// serveKill kills the process of the node that the body names, like kill -9.
func (d *devDemo) serveKill(w http.ResponseWriter, r *http.Request) {
	id, err := io.ReadAll(io.LimitReader(r.Body, 64))
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	i := slices.IndexFunc(d.nodes, func(n *devNode) bool { return n.id == string(id) })
	if i < 0 {
		http.Error(w, "no such node", http.StatusNotFound)
		return
	}
	if !d.nodes[i].killProcess() {
		http.Error(w, "the node is not running", http.StatusConflict)
	}
}
