package api

import (
	"net/http"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/admin"
	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/client/wire"
	"conclave/fsm"
)

// routes are all routes of Handler. openapi.yaml describes them.
func (s *Server) routes() *gin.Engine {
	g := s.engine()
	s.clientRoutes(g)
	parts := s.engine(s.front.OnlyParts)
	s.clientRoutes(parts)
	g.POST(web.RouteBatch, s.front.AuthenticateBatch, s.front.Handle(s.front.Batch(parts)))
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
	g.Use(web.CloseUnlessReady(func() bool { return len(s.whyNotReady()) == 0 }))
	// A redirected write could go to another key than the one that was meant.
	g.RedirectTrailingSlash = false
	g.HandleMethodNotAllowed = true
	// Match escaped paths, so that a%2Fb stays one segment. input unescapes the names: gin would turn a plus into a
	// space.
	g.UseEscapedPath = true
	g.UnescapePathValues = false
	// The order matters: EndUnread and RecoverPanic also cover the others; errors are counted, and have CORS headers,
	// like all answers; CheckHost comes before everything that depends on the caller.
	g.Use(s.front.EndUnread, s.front.RecoverPanic, s.front.CountRequest, s.front.TraceRequest, s.front.CheckHost,
		s.front.CORS, s.front.RefuseIfExposed, s.front.AwaitTurn)
	g.NoRoute(s.front.Handle(func(c *gin.Context, _ *web.Input) error {
		if s.cfg.Admin && !c.GetBool(web.OnAdminPort) && strings.HasPrefix(c.Request.URL.Path+"/", web.RouteConsoleIndex) {
			return wire.Errorf(wire.NotFound, "this node serves the console at its --admin address")
		}
		// An app that looks for a key without a name must not believe that the key is absent.
		if path := c.Request.URL.Path; path != "/" && strings.HasSuffix(path, "/") {
			return protocol.BadRequest("path", "must not end with a slash: the name after it is missing")
		}
		where := web.RouteHint(c.Request.URL.EscapedPath())
		if where == "" && s.cfg.Admin {
			where = "; this node serves those for operators at its --admin address"
		}
		return wire.Errorf(web.NoRouteCode(c.Request),
			"there is no such route; GET /openapi.json describes all routes%s", where)
	}))
	g.NoMethod(func(c *gin.Context) {
		where := ""
		if c.Request.Method == http.MethodGet && strings.HasPrefix(c.Request.URL.Path, "/v1/cluster/members") {
			where = "; GET /v1/cluster lists the members"
		}
		s.front.FailStatus(c, http.StatusMethodNotAllowed,
			protocol.BadRequest("method", "this path does not support %s%s", c.Request.Method, where))
	})
	s.front.Probe(g, "/livez", s.getLive)
	s.front.Probe(g, "/readyz", s.getReady)
	s.front.Probe(g, "/statusz", s.getStatus)
	s.front.Read(g, "/", s.getHome)
	s.manualRoutes(g)
	s.front.Read(g, "/v1", s.getServer)
	s.front.Read(g, "/openapi.json", s.getOpenAPI)
	return g
}

// clientRoutes adds the routes that apps use.
func (s *Server) clientRoutes(g *gin.Engine) {
	s.front.Read(g, web.RouteClientJS, s.rooms.GetClientJS)
	s.front.Read(g.Group("", s.front.AuthenticateOperator), web.RouteCaller, s.rooms.GetCaller)
	g.POST("/v1/livekit/webhook", s.front.Handle(s.rooms.PostLiveKit)) // its token is of another kind
	known := g.Group("", s.front.Authenticate)
	s.front.Read(known, "/v1/rooms", s.rooms.ListRooms)
	s.front.Read(known, "/v1/sessions", s.rooms.ListSessions)
	known.POST("/v1/renewals", s.front.Handle(s.rooms.PostRenewals))
	known.POST("/v1/seals", s.front.Handle(s.rooms.PostSeals))
	room := known.Group("/v1/rooms/:room")
	s.front.Read(room, "", s.rooms.GetRoom)
	room.PUT("", s.front.Handle(s.rooms.PutRoom))
	room.DELETE("", s.front.Handle(s.rooms.DeleteRoom))

	s.front.Read(room, "/fit", s.rooms.GetFit)
	s.front.Read(room, "/history", s.rooms.GetHistory)
	s.front.Read(room, "/refusals", s.rooms.ListRefusals)
	s.front.Read(room, "/results/:id", s.admin.GetResult)
	s.front.Read(room, "/stores", s.rooms.ListStores)
	s.front.Read(room, "/stores/:store", s.rooms.GetStore)
	room.PUT("/stores/:store", s.front.Handle(s.rooms.PutStore))
	room.PATCH("/stores/:store", s.front.Handle(s.rooms.PatchStore))
	s.front.Read(room, "/stores/:store/keys/:key", s.rooms.GetKey)
	room.PUT("/stores/:store/keys/:key", s.front.Handle(s.rooms.PutKey))
	room.PATCH("/stores/:store/keys/:key", s.front.Handle(s.rooms.PatchKey))
	room.DELETE("/stores/:store/keys/:key", s.front.Handle(s.rooms.DeleteKey))
	room.POST("/txn", s.front.Handle(s.rooms.PostTxn))

	s.front.Read(room, "/locks", s.rooms.ListLocks)
	s.front.Read(room, "/locks/:store/:key", s.rooms.GetLock)
	room.POST("/locks/:store/:key", s.front.Handle(s.rooms.AcquireLock))
	room.PUT("/locks/:store/:key", s.front.Handle(s.rooms.RenewLock))
	room.DELETE("/locks/:store/:key", s.front.Handle(s.rooms.ReleaseLock))

	s.front.Read(room, "/peers", s.rooms.ListPeers)
	s.front.Read(room, "/peers/:peer", s.rooms.GetPeer)
	room.POST("/peers", s.front.Handle(s.rooms.PostPeer))
	room.PATCH("/peers/:peer", s.front.Handle(s.rooms.PatchPeer))
	room.DELETE("/peers/:peer", s.front.Handle(s.rooms.DeletePeer))
	room.PUT("/peers/:peer/alive", s.front.Handle(s.rooms.KeepPeer))
	s.front.Read(room, "/barred", s.rooms.ListBans)
	room.PUT("/barred/:user", s.front.Handle(s.rooms.Bar))
	room.DELETE("/barred/:user", s.front.Handle(s.rooms.Unbar))

	room.POST("/messages", s.front.Handle(s.rooms.PostMessage))
	s.front.Read(room, "/messages/:topic", s.rooms.ListMessages)
	room.DELETE("/messages/:topic/:id", s.front.Handle(s.rooms.DeleteMessage))
	known.GET(web.RouteEvents, s.rooms.ServeEvents)
	known.GET(web.RoutePrefixEvents, s.rooms.ServePrefixEvents)
	g.GET(web.RouteSocket, s.sockets.ServeSocket) // its first request can have the token
}

// operatorRoutes adds the routes that operators use.
func (s *Server) operatorRoutes(e *gin.Engine) {
	s.consoleRoutes(e)
	g := e.Group("", s.front.AuthenticateOperator)
	s.front.Read(g, "/metrics", s.admin.GetMetrics)
	g.GET("/debug/pprof/:name", s.front.Handle(s.admin.GetProfile))
	s.front.Read(g, "/v1/log-level", s.admin.GetLogLevel)
	g.PUT("/v1/log-level", s.front.Handle(s.admin.PutLogLevel))
	s.front.Read(g, "/v1/policy", s.admin.GetPolicy)
	g.PUT("/v1/policy", s.front.Handle(s.admin.PutPolicy))
	g.DELETE("/v1/policy", s.front.Handle(s.admin.DeletePolicy))
	s.front.Read(g, "/v1/policy/default", s.admin.GetDefaultPolicy)
	g.POST("/v1/policy/check", s.front.Handle(s.admin.CheckPolicy))
	g.POST("/v1/policy/test", s.front.Handle(s.admin.TestPolicy))
	s.front.Read(g, "/v1/policy/revocations", s.admin.ListRevocations)
	g.POST("/v1/policy/revoke", s.front.Handle(s.admin.Revoke))
	g.POST("/v1/policy/unrevoke", s.front.Handle(s.admin.Unrevoke))
	s.webhookRoutes(g)
	s.front.Read(g, "/v1/cluster", s.admin.GetCluster)
	s.front.Read(g, "/v1/cluster/top", s.admin.GetTop)
	s.front.Read(g, web.RouteCharts, s.admin.GetCharts)
	s.front.Read(g, "/v1/cluster/limits", s.admin.GetClusterLimits)
	g.PUT("/v1/cluster/limits", s.front.Handle(s.admin.PutClusterLimits))
	g.GET("/v1/cluster/snapshot", s.admin.GetBackup)
	g.POST("/v1/cluster/members", s.front.Handle(s.admin.AddMember))
	g.DELETE("/v1/cluster/members/:id", s.front.Handle(s.admin.RemoveMember))
	g.GET("/v1/cluster/members/:id/debug", s.front.Handle(s.admin.GetDebugReport))
	g.POST("/v1/cluster/members/:id/promote", s.front.Handle(s.admin.PromoteMember))
	g.POST("/v1/cluster/members/:id/demote", s.front.Handle(s.admin.DemoteMember))
	g.POST("/v1/cluster/transfer", s.front.Handle(s.admin.TransferLeadership))
	g.POST("/v1/cluster/finish-upgrade", s.front.Handle(s.admin.FinishUpgrade))
}

// consoleRoutes adds the routes of the console.
func (s *Server) consoleRoutes(g *gin.Engine) {
	s.front.Read(g, web.RouteConsole, func(c *gin.Context, _ *web.Input) error {
		c.Header("Location", "console/") // relative, so that it works below the prefix of a proxy
		c.Status(http.StatusFound)
		return nil
	})
	s.front.Read(g, web.RouteConsoleIndex, admin.GetConsoleFile)
	s.front.Read(g, web.RouteConsoleFile, admin.GetConsoleFile)
}

func (s *Server) webhookRoutes(g gin.IRoutes) {
	const one = "/v1/webhooks/:name"
	s.front.Read(g, "/v1/webhooks", s.admin.ListWebhooks)
	s.front.Read(g, one, s.admin.GetWebhook)
	g.PUT(one, s.front.Handle(s.admin.PutWebhook))
	g.DELETE(one, s.front.Handle(s.admin.WebhookAction(fsm.WebhookDelete)))
	g.POST(one+"/start", s.front.Handle(s.admin.WebhookAction(fsm.WebhookStart)))
	g.POST(one+"/pause", s.front.Handle(s.admin.WebhookAction(fsm.WebhookPause)))
	g.POST(one+"/redeliver", s.front.Handle(s.admin.WebhookAction(fsm.WebhookRedeliver)))
	g.POST(one+"/test", s.front.Handle(s.admin.TestWebhook))
}
