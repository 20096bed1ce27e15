package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/gin-gonic/gin"

	"conclave/api/webhook"
	"conclave/client/wire"
	"conclave/fsm"
)

// The routes for webhooks. They are for operators: a webhook is sent the state of rooms, and its URL may hold a token.

// listedDeliveries is how many of the deliveries that wait are shown.
const listedDeliveries = 100

// DeliverWebhooks sends to the receivers of webhooks whenever the node leads, until ctx ends. pause is the time after a
// first failure.
func (s *Server) DeliverWebhooks(ctx context.Context, node webhook.Node, pause time.Duration) {
	webhook.Deliver(ctx, webhook.Config{Node: node, Sender: s.sender, Message: s.webhookMessage, Pause: pause, Log: s.log})
}

// newSender returns the sender of this node's webhooks.
func newSender(cfg *Config, node string) *webhook.Sender {
	secret := func(key string) ([]byte, error) {
		if cfg.WebhookSecret == nil {
			return nil, fmt.Errorf("%s has no keys file: start every node with --keys", node)
		}
		secret, err := cfg.WebhookSecret(key)
		if err != nil {
			return nil, fmt.Errorf("on %s, %w", node, err)
		}
		return secret, nil
	}
	return &webhook.Sender{Secret: secret, Agent: "Conclave/" + cfg.Version, Transport: webhook.NewTransport()}
}

func (s *Server) webhookRoutes(g gin.IRoutes) {
	const one = "/v1/webhooks/:name"
	s.read(g, "/v1/webhooks", s.listWebhooks)
	s.read(g, one, s.getWebhook)
	g.PUT(one, s.handle(s.putWebhook))
	g.DELETE(one, s.handle(s.webhookAction(fsm.WebhookDelete)))
	g.POST(one+"/start", s.handle(s.webhookAction(fsm.WebhookStart)))
	g.POST(one+"/pause", s.handle(s.webhookAction(fsm.WebhookPause)))
	g.POST(one+"/redeliver", s.handle(s.webhookAction(fsm.WebhookRedeliver)))
	g.POST(one+"/test", s.handle(s.testWebhook))
}

// webhookAudit has the names of actions in the audit log.
var webhookAudit = map[fsm.WebhookAction]string{
	fsm.WebhookSet: "set_webhook", fsm.WebhookDelete: "delete_webhook", fsm.WebhookStart: "start_webhook",
	fsm.WebhookPause: "pause_webhook", fsm.WebhookRedeliver: "redeliver_webhook",
}

// webhookName takes the name in the path. It is part of ids, which have no dot.
func (in *input) webhookName() string {
	return in.segment("name", func(name string) string {
		if badStore(name) != "" || strings.ContainsAny(name, ".~") {
			return "must have 1 to 64 letters, digits, _ and -"
		}
		return ""
	})
}

// listWebhooks answers GET /v1/webhooks.
func (s *Server) listWebhooks(c *gin.Context, in *input) error {
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	list := wire.Webhooks{Webhooks: []wire.Webhook{}}
	for _, w := range v.Webhooks() {
		list.Webhooks = append(list.Webhooks, wireWebhook(v, w, 0))
	}
	return answer(c, http.StatusOK, v.Rev(), marshal(list))
}

// getWebhook answers GET /v1/webhooks/{name}.
func (s *Server) getWebhook(c *gin.Context, in *input) error {
	name := in.webhookName()
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	return answerWebhook(c, v, name)
}

func answerWebhook(c *gin.Context, v *fsm.View, name string) error {
	w := v.Webhook(name)
	if w == nil {
		return fsm.NoWebhook()
	}
	return answer(c, http.StatusOK, v.Rev(), marshal(wireWebhook(v, w, listedDeliveries)))
}

// putWebhook answers PUT /v1/webhooks/{name}.
func (s *Server) putWebhook(c *gin.Context, in *input) error {
	name, o := in.webhookName(), in.object()
	set := o.webhookSettings()
	o.done()
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	if _, err := s.sender.Secret(set.Key); err != nil {
		return badRequest("key", "%v", err)
	}
	return s.changeWebhook(c, in, &fsm.WebhookChange{Do: fsm.WebhookSet, Name: name, Settings: set})
}

// webhookAction returns the handler of an action that has no parameters.
func (s *Server) webhookAction(do fsm.WebhookAction) handler {
	return func(c *gin.Context, in *input) error {
		return s.changeWebhook(c, in, &fsm.WebhookChange{Do: do, Name: in.webhookName()})
	}
}

func (s *Server) changeWebhook(c *gin.Context, in *input, x *fsm.WebhookChange) error {
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandWebhook, Webhook: x})
	if err != nil {
		return err
	}
	if x.Do == fsm.WebhookDelete {
		return answer(c, http.StatusOK, r.Rev, revBody(r.Rev)(nil))
	}
	return answerWebhook(c, s.node.View(), x.Name)
}

// testWebhook answers POST /v1/webhooks/{name}/test: this node sends an example, once, also in a pause.
func (s *Server) testWebhook(c *gin.Context, in *input) error {
	name := in.webhookName()
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	w := v.Webhook(name)
	if w == nil {
		return fsm.NoWebhook()
	}
	s.auditHTTP(in, "test_webhook", new(s.operatorOf(c, in)), v.Rev(), "webhook", name)
	a := s.sender.Send(c.Request.Context(), &w.Settings, exampleMessage(w))
	return answer(c, http.StatusOK, v.Rev(), marshal(wireAnswer(a.Attempt)))
}

// webhookSettings takes the members of a wire.WebhookSettings.
func (o *object) webhookSettings() *fsm.WebhookSettings {
	set := &fsm.WebhookSettings{
		URL: o.bounded("url", fsm.MaxWebhookURL), Key: o.bounded("key", maxKeyBytes), Rooms: "*",
		AllowHTTP: o.flag("allow_http"),
	}
	if wrong := badReceiver(set.URL, set.AllowHTTP); wrong != "" {
		o.refuse("url", "%s", wrong)
	}
	if set.Key == "" || strings.Contains(set.Key, "whsec_") {
		o.refuse("key", "must be the id of a key in the nodes' keys file, not its secret")
	}
	if rooms, ok := o.str("rooms"); ok {
		if set.Rooms = rooms; !validPattern(rooms) {
			o.refuse("rooms", "must be a room, or a prefix followed by *")
		}
	}
	events := o.nameList("events", 10, func(name string) string {
		if !slices.Contains(fsm.NoticeTypes[:], fsm.NoticeType(name)) {
			return "must be session.started, session.empty or session.ended"
		}
		return ""
	})
	for _, t := range fsm.NoticeTypes {
		if slices.Contains(events, string(t)) || events == nil && t == fsm.NoticeEnded {
			set.Events = append(set.Events, t)
		}
	}
	set.Stores = o.nameList("stores", fsm.MaxWebhookStores, badStore)
	most, _ := o.number("max_bytes", fsm.MinOutboxBytes, 1<<40)
	body, _ := o.number("max_body", fsm.MinWebhookBody, fsm.MaxWebhookBody)
	set.MaxBytes, set.MaxBody = int(most), int(body)
	return set
}

// nameList takes a list of 1 to most names, nil if it is absent.
func (o *object) nameList(member string, most int, bad func(string) string) (names []string) {
	for _, raw := range o.array(member, most) {
		name, _ := decodeString(raw)
		if wrong := bad(name); wrong != "" {
			o.refuse(member, "%.80s %s", raw, wrong)
		}
		names = append(names, name)
	}
	if o.has(member) && names == nil {
		o.refuse(member, "must not be empty; leave it out for the default")
	}
	return names
}

// badReceiver returns what is wrong with the URL of a receiver, "" if nothing is. It never repeats the URL.
func badReceiver(text string, allowHTTP bool) string {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http" || strings.ContainsAny(text, " #") {
		return "must be like https://app.example/conclave, without spaces and #"
	}
	ip, _ := netip.ParseAddr(u.Hostname())
	if u.Scheme == "http" && !allowHTTP && u.Hostname() != "localhost" && !ip.IsLoopback() {
		return "must be https; plain text to another machine needs allow_http (--allow-http)"
	}
	return ""
}

// wireWebhook describes a webhook, with so many of the deliveries that wait.
func wireWebhook(v *fsm.View, w *fsm.Webhook, listed int) wire.Webhook {
	set, counts := &w.Settings, &w.Counts
	out := wire.Webhook{
		Name: w.Name, Rev: w.Rev, Paused: w.Paused, LimitBytes: v.OutboxLimit(w), Delivered: counts.Delivered,
		WebhookSettings: wire.WebhookSettings{
			URL: set.URL, Key: set.Key, Rooms: set.Rooms, Stores: set.Stores, MaxBytes: set.MaxBytes,
			AllowHTTP: set.AllowHTTP, MaxBody: set.MaxBody,
		},
		Dropped: wire.Dropped{
			Full: counts.Full, TooLarge: counts.TooLarge, Expired: counts.Expired, Gone: counts.Gone,
			Evicted: counts.Evicted,
		},
	}
	for _, t := range set.Events {
		out.Events = append(out.Events, string(t))
	}
	if counts.DroppedAt != 0 {
		out.Dropped.At = formatTime(counts.DroppedAt)
	}
	if w.Last.At != 0 {
		out.Last = new(wireAnswer(w.Last))
	}
	out.Waiting, out.Bytes = w.Outbox()
	w.Waiting(0, func(n *fsm.Notice) bool {
		out.WaitingSince = cmp.Or(out.WaitingSince, formatTime(n.At))
		if len(out.Next) == listed {
			return false
		}
		out.Next = append(out.Next, wire.Delivery{
			ID: deliveryID(w.Name, n), Type: string(n.Type), Room: n.Room, Session: n.Session, At: formatTime(n.At),
		})
		return true
	})
	return out
}

func wireAnswer(a fsm.Attempt) wire.WebhookAnswer {
	return wire.WebhookAnswer{At: formatTime(a.At), OK: a.OK(), Status: a.Status, Error: a.Error}
}
