package api

import (
	"fmt"
	"net/http"
	"runtime/debug"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/client/wire"
)

// The routes of connections that stay open. metrics and cors treat them differently.
const (
	routeSocket = "/v1/rooms/:room/socket"
	routeEvents = "/v1/rooms/:room/events"
)

// handler serves one route. An error that it returns is sent as a problem document; then it must not have
// written anything.
type handler func(c *gin.Context, in *input) error

// routes are all routes of Handler. openapi.yaml describes them.
func (s *Server) routes() *gin.Engine {
	g := s.engine()
	s.clientRoutes(g)
	if !s.cfg.Admin {
		s.operatorRoutes(g)
	}
	return g
}

// engine makes an engine with the routes that every port has. first runs before all other handlers.
func (s *Server) engine(first ...gin.HandlerFunc) *gin.Engine {
	gin.SetMode(gin.ReleaseMode)
	g := gin.New()
	g.Use(first...)
	// A redirected write could go to another key than the one that was meant.
	g.RedirectTrailingSlash = false
	g.HandleMethodNotAllowed = true
	// Match escaped paths, so that a%2Fb stays one segment. input unescapes the names: gin would turn a plus into a
	// space.
	g.UseEscapedPath = true
	g.UnescapePathValues = false
	// The order matters: endUnread and recoverPanic also cover the others; errors are counted, and have CORS headers,
	// like all answers; checkHost comes before everything that depends on the caller.
	g.Use(s.endUnread, s.recoverPanic, s.countRequest, s.traceRequest, s.checkHost, s.cors, s.refuseIfExposed, s.awaitTurn)
	g.NoRoute(s.handle(func(c *gin.Context, _ *input) error {
		if s.cfg.Admin && !c.GetBool(onAdminPort) && strings.HasPrefix(c.Request.URL.Path+"/", routeConsoleIndex) {
			return wire.Errorf(wire.NotFound, "this node serves the console at its --admin address")
		}
		// An app that looks for a key without a name must not believe that the key is absent.
		if path := c.Request.URL.Path; path != "/" && strings.HasSuffix(path, "/") {
			return badRequest("path", "must not end with a slash: the name after it is missing")
		}
		where := routeHint(c.Request.URL.Path)
		if where == "" && s.cfg.Admin {
			where = "; this node serves those for operators at its --admin address"
		}
		return wire.Errorf(wire.NotFound, "there is no such route; GET /openapi.json describes all routes%s", where)
	}))
	g.NoMethod(func(c *gin.Context) {
		s.failStatus(c, http.StatusMethodNotAllowed,
			badRequest("method", "this path does not support %s", c.Request.Method))
	})
	s.probe(g, "/livez", s.getLive)
	s.probe(g, "/readyz", s.getReady)
	s.read(g, "/v1", s.getServer)
	s.read(g, "/openapi.json", s.getOpenAPI)
	return g
}

// probe adds a route that reads, and is always answered.
func (s *Server) probe(r gin.IRoutes, path string, h handler) {
	r.GET(path, s.handle(h))
	r.HEAD(path, s.handle(h)) // net/http drops the body
}

// read adds a route that reads, within the caller's limit of reads.
func (s *Server) read(r gin.IRoutes, path string, h handler) {
	s.probe(r, path, func(c *gin.Context, in *input) error {
		if bad := in.remote.mayRead(); bad != nil {
			select { // so that a client which asks again at once costs little
			case <-time.After(refusalPause):
			case <-c.Request.Context().Done():
			}
			return bad
		}
		return h(c, in)
	})
}

// clientRoutes adds the routes that apps use.
func (s *Server) clientRoutes(g *gin.Engine) {
	s.read(g, routeClientJS, s.getClientJS)
	s.read(g.Group("", s.authenticateOperator), routeCaller, s.getCaller)
	g.POST("/v1/livekit/webhook", s.handle(s.postLiveKit)) // its token is of another kind
	known := g.Group("", s.authenticate)
	s.read(known, "/v1/rooms", s.listRooms)
	room := known.Group("/v1/rooms/:room")
	s.read(room, "", s.getRoom)
	room.PUT("", s.handle(s.putRoom))
	room.DELETE("", s.handle(s.deleteRoom))

	s.read(room, "/history", s.getHistory)
	s.read(room, "/results/:id", s.getResult)
	s.read(room, "/stores", s.listStores)
	s.read(room, "/stores/:store", s.getStore)
	room.PUT("/stores/:store", s.handle(s.putStore))
	room.PATCH("/stores/:store", s.handle(s.patchStore))
	s.read(room, "/stores/:store/keys/:key", s.getKey)
	room.PUT("/stores/:store/keys/:key", s.handle(s.putKey))
	room.PATCH("/stores/:store/keys/:key", s.handle(s.patchKey))
	room.DELETE("/stores/:store/keys/:key", s.handle(s.deleteKey))
	room.POST("/txn", s.handle(s.postTxn))

	s.read(room, "/locks", s.listLocks)
	s.read(room, "/locks/:store/:key", s.getLock)
	room.POST("/locks/:store/:key", s.handle(s.acquireLock))
	room.PUT("/locks/:store/:key", s.handle(s.renewLock))
	room.DELETE("/locks/:store/:key", s.handle(s.releaseLock))

	s.read(room, "/peers", s.listPeers)
	s.read(room, "/peers/:peer", s.getPeer)
	room.POST("/peers", s.handle(s.postPeer))
	room.PATCH("/peers/:peer", s.handle(s.patchPeer))
	room.DELETE("/peers/:peer", s.handle(s.deletePeer))
	room.PUT("/peers/:peer/alive", s.handle(s.keepPeer))
	room.DELETE("/barred/:user", s.handle(s.unbar))

	room.POST("/messages", s.handle(s.postMessage))
	known.GET(routeEvents, s.serveEvents)
	g.GET(routeSocket, s.serveSocket) // its first request can have the token
}

// operatorRoutes adds the routes that operators use.
func (s *Server) operatorRoutes(e *gin.Engine) {
	s.consoleRoutes(e)
	g := e.Group("", s.authenticateOperator)
	s.read(g, "/metrics", s.getMetrics)
	g.GET("/debug/pprof/:name", s.handle(s.getProfile))
	s.read(g, "/v1/log-level", s.getLogLevel)
	g.PUT("/v1/log-level", s.handle(s.putLogLevel))
	s.read(g, "/v1/policy", s.getPolicy)
	g.PUT("/v1/policy", s.handle(s.putPolicy))
	g.DELETE("/v1/policy", s.handle(s.deletePolicy))
	s.read(g, "/v1/policy/default", s.getDefaultPolicy)
	g.POST("/v1/policy/check", s.handle(s.checkPolicy))
	g.POST("/v1/policy/test", s.handle(s.testPolicy))
	g.POST("/v1/policy/revoke", s.handle(s.revoke))
	g.POST("/v1/policy/unrevoke", s.handle(s.unrevoke))
	s.webhookRoutes(g)
	s.read(g, "/v1/cluster", s.getCluster)
	s.read(g, "/v1/cluster/top", s.getTop)
	s.read(g, routeCharts, s.getCharts)
	s.read(g, "/v1/cluster/limits", s.getClusterLimits)
	g.PUT("/v1/cluster/limits", s.handle(s.putClusterLimits))
	g.GET("/v1/cluster/snapshot", s.getBackup)
	g.POST("/v1/cluster/members", s.handle(s.addMember))
	g.DELETE("/v1/cluster/members/:id", s.handle(s.removeMember))
	g.GET("/v1/cluster/members/:id/debug", s.handle(s.getDebugReport))
	g.POST("/v1/cluster/members/:id/promote", s.handle(s.promoteMember))
	g.POST("/v1/cluster/members/:id/demote", s.handle(s.demoteMember))
	g.POST("/v1/cluster/transfer", s.handle(s.transferLeadership))
	g.POST("/v1/cluster/finish-upgrade", s.handle(s.finishUpgrade))
}

// handle makes a gin handler of h.
func (s *Server) handle(h handler) gin.HandlerFunc {
	return func(c *gin.Context) {
		in := s.newInput(c)
		defer in.release()
		if err := h(c, in); err != nil {
			s.fail(c, err)
		}
		in.remote.charge(c.Writer.Size())
	}
}

// fail answers with an error. An error that is a bug is logged, and the client gets its request id.
func (s *Server) fail(c *gin.Context, err error) {
	e := wireError(err)
	if e.Code == wire.Internal {
		e = s.internalError(err, "method", c.Request.Method, "path", c.Request.URL.Path)
	}
	s.failStatus(c, wire.Codes[e.Code].Status, e)
}

func (s *Server) failStatus(c *gin.Context, status int, e *wire.Error) {
	s.metrics.errors.WithLabelValues(string(e.Code)).Inc()
	if !c.Writer.Written() {
		writeProblemStatus(c.Writer, status, e)
	}
}

// internalError logs an error that is a bug, and where it happened. The client gets only an id to ask
// about.
func (s *Server) internalError(err error, where ...any) *wire.Error {
	id := randomName("r")
	s.log.Error("internal error", append([]any{"request", id, "err", err}, where...)...)
	return wire.Errorf(wire.Internal, "internal error; the server's log has the details under %s", id).
		With("request_id", id)
}

// recoverPanic answers a panic with an internal error. http.ErrAbortHandler is not a bug and goes on to
// net/http.
func (s *Server) recoverPanic(c *gin.Context) {
	defer func() {
		switch p := recover(); p {
		case nil:
		case http.ErrAbortHandler:
			panic(p)
		default:
			s.fail(c, fmt.Errorf("panic: %v\n%s", p, debug.Stack()))
			c.Abort()
		}
	}()
	c.Next()
}
