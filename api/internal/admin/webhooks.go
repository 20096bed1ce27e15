package admin

import (
	"cmp"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/gin-gonic/gin"

	"conclave/api/internal/protocol"
	"conclave/api/internal/web"
	"conclave/api/internal/webhook"
	"conclave/client/wire"
	"conclave/fsm"
)

// The routes for webhooks. They are for operators: a webhook is sent the state of rooms, and its URL may hold a token.

// listedDeliveries is how many of the deliveries that wait are shown.
const listedDeliveries = 100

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

// webhookAudit has the names of actions in the audit log.
var webhookAudit = map[fsm.WebhookAction]string{
	fsm.WebhookSet: "set_webhook", fsm.WebhookDelete: "delete_webhook", fsm.WebhookStart: "start_webhook",
	fsm.WebhookPause: "pause_webhook", fsm.WebhookRedeliver: "redeliver_webhook",
}

// webhookName takes the name in the path. It is part of ids, which have no dot.
func webhookName(in *web.Input) string {
	return in.Segment("name", func(name string) string {
		if protocol.BadStore(name) != "" || strings.ContainsAny(name, ".~") {
			return "must have 1 to 64 letters, digits, _ and -"
		}
		return ""
	})
}

// ListWebhooks answers GET /v1/webhooks.
func (s *Handlers) ListWebhooks(c *gin.Context, in *web.Input) error {
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	list := wire.Webhooks{Webhooks: []wire.Webhook{}}
	failures := s.failuresOf(c.Request.Context(), v.Webhooks()...)
	for _, w := range v.Webhooks() {
		list.Webhooks = append(list.Webhooks, wireWebhook(v, w, failures[w.Name], 0))
	}
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(list))
}

// GetWebhook answers GET /v1/webhooks/{name}.
func (s *Handlers) GetWebhook(c *gin.Context, in *web.Input) error {
	name := webhookName(in)
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	return s.answerWebhook(c, v, name)
}

func (s *Handlers) answerWebhook(c *gin.Context, v *fsm.View, name string) error {
	w := v.Webhook(name)
	if w == nil {
		return fsm.NoWebhook()
	}
	c.Header("ETag", web.EntityTag(w.Rev))
	failing := s.failuresOf(c.Request.Context(), w)[name]
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(wireWebhook(v, w, failing, listedDeliveries)))
}

// PutWebhook answers PUT /v1/webhooks/{name}.
func (s *Handlers) PutWebhook(c *gin.Context, in *web.Input) error {
	name, o := webhookName(in), in.Object()
	set, ifRev := webhookSettings(o), expectedRev(in, "only if no webhook has this name")
	o.Done()
	if c.GetHeader("If-Match") != "" && c.GetHeader("If-None-Match") != "" {
		in.Refuse("If-Match", "cannot be combined with If-None-Match")
	}
	if err := s.requireOperator(c, in); err != nil {
		return err
	}
	if _, err := s.Sender.Secret(set.Key); err != nil {
		return protocol.BadRequest("key", "%v", err)
	}
	return s.changeWebhook(c, in, &fsm.WebhookChange{Do: fsm.WebhookSet, Name: name, Settings: set, IfRev: ifRev})
}

// WebhookAction returns the handler of an action that has no parameters.
func (s *Handlers) WebhookAction(do fsm.WebhookAction) web.Handler {
	return func(c *gin.Context, in *web.Input) error {
		return s.changeWebhook(c, in, &fsm.WebhookChange{Do: do, Name: webhookName(in)})
	}
}

func (s *Handlers) changeWebhook(c *gin.Context, in *web.Input, x *fsm.WebhookChange) error {
	r, err := s.operate(c, in, &fsm.Command{Kind: fsm.CommandWebhook, Webhook: x})
	if err != nil {
		return err
	}
	if x.Do == fsm.WebhookDelete {
		return web.Answer(c, http.StatusOK, r.Rev, protocol.RevBody(r.Rev)(nil))
	}
	return s.answerWebhook(c, s.node.View(), x.Name)
}

// TestWebhook answers POST /v1/webhooks/{name}/test: this node sends an example, once, also in a pause.
func (s *Handlers) TestWebhook(c *gin.Context, in *web.Input) error {
	name := webhookName(in)
	v, err := s.operatorView(c, in)
	if err != nil {
		return err
	}
	w := v.Webhook(name)
	if w == nil {
		return fsm.NoWebhook()
	}
	s.front.AuditHTTP(in, "test_webhook", new(s.front.OperatorOf(c, in)), v.Rev(), "webhook", name)
	a := s.Sender.Send(c.Request.Context(), &w.Settings, exampleMessage(w))
	return web.Answer(c, http.StatusOK, v.Rev(), protocol.Marshal(wireAnswer(a.Attempt)))
}

// webhookSettings takes the members of a wire.WebhookSettings.
func webhookSettings(o *protocol.Object) *fsm.WebhookSettings {
	set := &fsm.WebhookSettings{
		URL: o.Bounded("url", fsm.MaxWebhookURL), Key: o.Bounded("key", protocol.MaxKeyBytes), Rooms: "*",
		AllowHTTP: o.Flag("allow_http"),
	}
	if wrong := badReceiver(set.URL, set.AllowHTTP); wrong != "" {
		o.Refuse("url", "%s", wrong)
	}
	if set.Key == "" || strings.Contains(set.Key, "whsec_") {
		o.Refuse("key", "must be the id of a key in the nodes' keys file, not its secret")
	}
	if rooms, ok := o.Str("rooms"); ok {
		if set.Rooms = rooms; !protocol.ValidPattern(rooms) {
			o.Refuse("rooms", "must be a room, or a prefix followed by *")
		}
	}
	events := nameList(o, "events", 10, func(name string) string {
		if !slices.Contains(fsm.AllNoticeTypes(), fsm.NoticeType(name)) {
			return "must be session.started, session.changed, session.empty, session.ended or key.ended"
		}
		return ""
	})
	for _, t := range fsm.AllNoticeTypes() {
		if slices.Contains(events, string(t)) || events == nil && t == fsm.NoticeEnded {
			set.Events = append(set.Events, t)
		}
	}
	set.Stores = nameList(o, "stores", fsm.MaxWebhookStores, protocol.BadStore)
	set.Watch = watchedKeys(o, set.Events)
	most, _ := o.Number("max_bytes", fsm.MinOutboxBytes, 1<<40)
	body, _ := o.Number("max_body", fsm.MinWebhookBody, fsm.MaxWebhookBody)
	set.MaxBytes, set.MaxBody = int(most), int(body)
	return set
}

// watchedKeys takes the keys and prefixes of the event key.ended.
func watchedKeys(o *protocol.Object, events []fsm.NoticeType) []string {
	watch := nameList(o, "watch", fsm.MaxWebhookWatch, func(pattern string) string {
		if !protocol.ValidPattern(pattern) {
			return "must be a key, or a prefix followed by *"
		}
		return ""
	})
	switch ends := slices.Contains(events, fsm.NoticeKeyEnded); {
	case ends && watch == nil:
		o.Refuse("watch", "is missing: key.ended needs the keys that it is about")
	case !ends && watch != nil:
		o.Refuse("watch", "needs key.ended in events")
	case ends && slices.Contains(events, fsm.NoticeChanged):
		o.Refuse("events", "cannot have both key.ended and session.changed; set a second webhook")
	}
	return watch
}

// nameList takes a list of 1 to most names, nil if it is absent.
func nameList(o *protocol.Object, member string, most int, bad func(string) string) (names []string) {
	for _, raw := range o.Array(member, most) {
		name, _ := protocol.DecodeString(raw)
		if wrong := bad(name); wrong != "" {
			o.Refuse(member, "%.80s %s", raw, wrong)
		}
		names = append(names, name)
	}
	if o.Has(member) && names == nil {
		o.Refuse(member, "must not be empty; leave it out for the default")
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
func wireWebhook(v *fsm.View, w *fsm.Webhook, failing webhook.Failing, listed int) wire.Webhook {
	set, counts := &w.Settings, &w.Counts
	out := wire.Webhook{
		Name: w.Name, Rev: w.Rev, Paused: w.Paused, LimitBytes: v.OutboxLimit(w), Delivered: counts.Delivered,
		WebhookSettings: wire.WebhookSettings{
			URL: set.URL, Key: set.Key, Rooms: set.Rooms, Stores: set.Stores, MaxBytes: set.MaxBytes,
			AllowHTTP: set.AllowHTTP, MaxBody: set.MaxBody, Watch: set.Watch,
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
		out.Dropped.At = protocol.FormatTime(counts.DroppedAt)
	}
	if failing.Last.At > w.Last.At { // a repeated failure is logged only once a minute
		out.Last = new(wireAnswer(failing.Last))
	} else if w.Last.At != 0 {
		out.Last = new(wireAnswer(w.Last))
	}
	out.Warning = cmp.Or(watchWarning(v, set), lastingWarning(v, w))
	out.Waiting, out.Bytes = w.Outbox()
	out.Failing = min(failing.Count, out.Waiting) // the leader's state may be newer
	w.Waiting(0, func(n *fsm.Notice) bool {
		out.WaitingSince = cmp.Or(out.WaitingSince, protocol.FormatTime(n.At))
		if len(out.Next) == listed {
			return false
		}
		d := wire.Delivery{
			ID: deliveryID(w.Name, n), Type: string(n.Type), Room: n.Room, Session: n.Session,
			At: protocol.FormatTime(n.At),
		}
		if failure, ok := failing.Oldest[n.Number]; ok {
			d.Attempts, d.Last = failure.Attempts, new(wireAnswer(failure.Last))
		}
		out.Next = append(out.Next, d)
		return true
	})
	return out
}

func wireAnswer(a fsm.Attempt) wire.WebhookAnswer {
	return wire.WebhookAnswer{At: protocol.FormatTime(a.At), OK: a.OK(), Status: a.Status, Error: a.Error}
}
