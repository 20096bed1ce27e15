package api

import (
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/web"
)

// The links of the home page. They are relative, so that they work below the path prefix of a proxy.
const (
	consoleLink = `<a href="console/">Console</a>: rooms, nodes and policies, for operators`
	manualLink  = `<a href="docs/">Manual</a>: guides, the API and operations`
	// consoleElsewhere replaces consoleLink on the client port of a node that has an admin port.
	consoleElsewhere = `The console is at this node's <code>--admin</code> address`
)

const homeHead = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>Conclave</title>
<style>body { font: 1rem/1.8 system-ui, sans-serif; max-width: 36rem; margin: 4rem auto; padding: 0 1rem }</style>
<h1>Conclave</h1>
<p>This server keeps the shared state of realtime rooms.</p>
`

// getHome answers GET /, for people who open a node's address in a browser. It needs no token, so it reveals nothing
// about the cluster.
func (s *Server) getHome(c *gin.Context, _ *web.Input) error {
	console := consoleLink
	if s.cfg.Admin && !c.GetBool(web.OnAdminPort) {
		console = consoleElsewhere
	}
	links := "<li>" + console
	if s.cfg.Manual != nil {
		links += "\n<li>" + manualLink
	}
	c.Data(http.StatusOK, "text/html; charset=utf-8",
		[]byte(homeHead+"<ul>\n"+links+"\n</ul>\n</html>\n"))
	return nil
}
