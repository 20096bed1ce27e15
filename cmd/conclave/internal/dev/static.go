package dev

import (
	"context"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httputil"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// staticRoutes serves the folder of `dev --static`. It passes the API and the client on to a node, so that a page names
// no address, and works at every port and on a phone.
func (d *devDemo) staticRoutes(mux *http.ServeMux) {
	files := http.FileServerFS(publicFiles(d.static))
	mux.HandleFunc("/", func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store") // a reload shows what was just saved
		files.ServeHTTP(w, r)
	})
	nodes := forwardTo(d.runningNode)
	for _, path := range []string{"/v1", "/v1/", "/livez", "/readyz", "/sdk/client.js"} {
		mux.Handle(path, nodes)
	}
}

// runningNode returns the address of any node that accepts connections, or of the first if none does. A process that
// has just been killed or started does not, and a browser would not ask for a script again.
func (d *devDemo) runningNode() string {
	for _, i := range rand.Perm(len(d.nodes)) {
		if n := d.nodes[i]; n.pid.Load() != 0 && listens(n.http) {
			return n.http
		}
	}
	return d.nodes[0].http
}

func listens(addr string) bool {
	conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(context.Background(), "tcp", addr)
	if err == nil {
		_ = conn.Close()
	}
	return err == nil
}

// forwardTo passes requests and sockets on to an address. It keeps Host and Origin, so the receiver checks both. If
// the receiver is dead, the client's connection breaks, as a direct one would.
func forwardTo(addr func() string) http.Handler {
	return &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.Out.URL.Scheme, r.Out.URL.Host = "http", addr() },
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
}

// publicFiles is a directory without its hidden files, such as .env, and without symbolic links that lead to hidden
// files or out of the directory.
type publicFiles string

func (dir publicFiles) Open(name string) (fs.File, error) {
	target, ok := dir.resolve(name)
	if !ok {
		return nil, fs.ErrNotExist
	}
	f, err := os.OpenInRoot(string(dir), target)
	if err != nil {
		return nil, fs.ErrNotExist
	}
	return publicFile{f, dir, name}, nil
}

// resolve returns the path within the directory that a name leads to, and whether that may be served.
func (dir publicFiles) resolve(name string) (target string, ok bool) {
	root := realPath(string(dir))
	target, err := filepath.Rel(root, realPath(filepath.Join(root, name)))
	// pnpm links each package to a hidden directory.
	visible := strings.ReplaceAll(filepath.ToSlash(target), "node_modules/.pnpm/", "node_modules/")
	return target, err == nil && !hiddenPath(name) && !hiddenPath(visible)
}

// publicFile is an open file or directory. As a directory, it lists only the entries that may be served.
type publicFile struct {
	*os.File
	dir  publicFiles
	name string
}

func (f publicFile) ReadDir(n int) ([]fs.DirEntry, error) {
	entries, err := f.File.ReadDir(n)
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool {
		_, ok := f.dir.resolve(filepath.Join(f.name, e.Name()))
		return !ok
	}), err
}

// realPath returns the absolute form of a path, with the symbolic links resolved in the part of it that exists.
func realPath(path string) string {
	path, _ = filepath.Abs(path) // it fails only without a working directory
	if resolved, err := filepath.EvalSymlinks(path); err == nil {
		return resolved
	}
	if parent := filepath.Dir(path); parent != path {
		return filepath.Join(realPath(parent), filepath.Base(path))
	}
	return path
}

// hiddenPath reports whether a part of a relative path begins with a dot.
func hiddenPath(name string) bool {
	return name != "." && strings.Contains("/"+filepath.ToSlash(name), "/.")
}

// checkStatic refuses a --static that is no folder, or that would hand out the data folder with its key.
func checkStatic(static, data string) error {
	if static == "" {
		return nil
	}
	if _, err := os.ReadDir(static); err != nil {
		return cli.Usagef("--static: want the directory of a page: %w", err)
	}
	if inside, err := filepath.Rel(realPath(static), realPath(data)); err == nil && !hiddenPath(inside) {
		return cli.Usagef(
			"--static would serve the nodes' data; give --data a directory elsewhere, or a hidden one such as .data")
	}
	return nil
}
