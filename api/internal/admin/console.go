package admin

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"net"
	"net/http"
	"path"
	"strings"
	"sync"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/console"
)

// consolePolicy lets the page load from and send to its own origin only. With Trusted Types and no policy for them, a
// browser refuses to make HTML or a script of any text.
const consolePolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; " +
	"require-trusted-types-for 'script'; trusted-types 'none'"

// consoleTypes are not taken from the system, whose table may be wrong.
var consoleTypes = map[string]string{
	".html": "text/html; charset=utf-8", ".js": "text/javascript; charset=utf-8", ".css": "text/css; charset=utf-8",
	".svg": "image/svg+xml",
}

type consoleFile struct {
	plain, packed []byte
	tag           string // weak, because it stands for both forms
}

// consoleFiles are compressed once, when somebody first asks.
var consoleFiles = sync.OnceValue(func() map[string]consoleFile {
	files := map[string]consoleFile{}
	names, _ := fs.Glob(console.Files(), "*") // the pattern is valid
	for _, name := range names {
		plain, _ := fs.ReadFile(console.Files(), name) // embedded files can be read
		var packed bytes.Buffer
		w, _ := gzip.NewWriterLevel(&packed, gzip.BestCompression) // the level is valid, and a buffer never fails
		_, _ = w.Write(plain)
		_ = w.Close()
		files[name] = consoleFile{plain, packed.Bytes(), fmt.Sprintf(`"%.16x"`, sha256.Sum256(plain))}
	}
	return files
})

// GetConsoleFile answers GET /console/ and the files beside it. It ignores the query.
func GetConsoleFile(c *gin.Context, _ *web.Input) error {
	name := cmp.Or(c.Param("file"), "index.html")
	file, ok := consoleFiles()[name]
	if !ok {
		return wire.Errorf(wire.NotFound, "the console has no such file; it begins at %s", web.RouteConsoleIndex)
	}
	c.Header("Content-Security-Policy", consolePolicy)
	c.Header("X-Content-Type-Options", "nosniff")
	c.Header("Referrer-Policy", "no-referrer")
	c.Header("Cache-Control", "no-cache") // browsers ask each time, so that the page changes with the node
	c.Header("ETag", "W/"+file.tag)
	c.Writer.Header().Add("Vary", "Accept-Encoding")
	if strings.Contains(c.GetHeader("If-None-Match"), file.tag) {
		c.Status(http.StatusNotModified)
		return nil
	}
	body := file.plain
	if takesGzip(c.GetHeader("Accept-Encoding")) {
		c.Header("Content-Encoding", "gzip")
		body = file.packed
	}
	c.Data(http.StatusOK, consoleTypes[path.Ext(name)], body)
	return nil
}

// takesGzip reports whether an Accept-Encoding names gzip without a weight, as browsers do.
func takesGzip(accepted string) bool {
	for coding := range strings.SplitSeq(accepted, ",") {
		if strings.TrimSpace(coding) == "gzip" {
			return true
		}
	}
	return false
}

// consoleURL returns the address of a node's console, "" if the address for its clients is not known yet. admin is its
// port for operators, nil without one. If that is on all interfaces, it has the host that clients use.
func consoleURL(addr string, admin *net.TCPAddr, secure bool) string {
	switch {
	case addr == "":
		return ""
	case admin == nil:
	case admin.IP.IsUnspecified():
		addr = net.JoinHostPort(web.Hostname(addr), fmt.Sprint(admin.Port))
	default:
		addr, secure = admin.String(), secure && !admin.IP.IsLoopback()
	}
	if secure {
		return "https://" + addr + web.RouteConsoleIndex
	}
	return "http://" + addr + web.RouteConsoleIndex
}
