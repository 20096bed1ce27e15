package api

import (
	"net"
	"net/http"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/admin"
	"conclave/api/internal/limit"
	"conclave/api/internal/web"
)

// adminConns is how many connections the port for operators accepts.
const adminConns = 100

// AdminHandler serves the routes for operators, and those of rooms. With Config.Admin, Handler has only the latter.
func (s *Server) AdminHandler() http.Handler {
	g := s.engine(func(c *gin.Context) { c.Set(web.OnAdminPort, true) })
	s.clientRoutes(g)
	s.operatorRoutes(g)
	return g
}

// AdminListener returns a listener for AdminHandler. It has connections of its own, so that operators get through when
// the clients have taken all others. It uses TLS like Listener, unless only this machine can connect.
func (s *Server) AdminListener(l net.Listener) net.Listener {
	addr, ok := l.Addr().(*net.TCPAddr)
	s.admin.AdminAddr.Store(addr)
	return s.limits.Listen(l, s.limits.NewPlaces(limit.OperatorConns, "admin", adminConns, 100), !ok ||
		!addr.IP.IsLoopback())
}

// ClientWarnings returns what an operator should know about this node's clients: an address that nears its share.
func (s *Server) ClientWarnings() (all []string) {
	addr, crowded := s.hub.Places.Crowded()
	if !crowded {
		addr, crowded = s.limits.Conns.Crowded()
	}
	if crowded {
		all = append(all, "the address "+addr.String()+" uses most of the connections that one address may have. If it "+
			"is a proxy or load balancer that hides the clients, see \"Client addresses\" in docs/proxy.md; otherwise "+
			"raise --address-share")
	}
	return all
}

// ResponseWarning returns a warning while a share of the memory for responses is nearly full, and otherwise "". All nodes
// have the same shares, so only the leader warns.
func (s *Server) ResponseWarning() string {
	if st := s.node.OwnStatus(); st.Leader != st.ID {
		return ""
	}
	return admin.ResponseWarning(s.node.View().FullestResponseShare())
}
