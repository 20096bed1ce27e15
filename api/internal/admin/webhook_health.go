package admin

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"conclave/api/internal/protocol"
	"conclave/api/internal/service"
	"conclave/client/wire"
	"conclave/fsm"
)

// What monitoring sees of webhooks: names and numbers, but neither URLs nor rooms.

const (
	lateAfter   = time.Minute     // a delivery that has waited for so long is a problem
	losingFor   = 5 * time.Minute // and so is a dropped one, for so long
	droppedUpTo = 24 * time.Hour  // status mentions it for so long
)

// waitedFor returns how long the oldest delivery has waited at a wall time, 0 if there is none.
func waitedFor(w *fsm.Webhook, now int64) (d time.Duration) {
	w.Waiting(0, func(n *fsm.Notice) bool {
		d = time.Duration(max(0, now-n.At)) * time.Millisecond
		return false
	})
	return d
}

// refusesBodies reports whether a delivery waits because the receiver finds it too large. The successes of other rooms
// hide that in Last. A delivery is retried at least every ten minutes.
//
// A 413 does not switch to state_url automatically, because a receiver that does not know that field would accept the
// event and lose its state. The operator sets max_body instead.
func refusesBodies(w *fsm.Webhook, now int64) bool {
	const lately = 15 * 60_000
	waiting, _ := w.Outbox()
	return waiting > 0 &&
		(w.BodyRefusedAt != 0 && now-w.BodyRefusedAt < lately || w.Last.Status == http.StatusRequestEntityTooLarge)
}

// lastingWarning warns of a webhook that waits only for the end of sessions, although some of its rooms are persistent.
// It is "" for all others.
func lastingWarning(v *fsm.View, w *fsm.Webhook) string {
	has := func(t fsm.NoticeType) bool { return slices.Contains(w.Settings.Events, t) }
	if v.Lasting().Rooms == 0 || !has(fsm.NoticeEnded) || has(fsm.NoticeChanged) || has(fsm.NoticeEmpty) ||
		has(fsm.NoticeKeyEnded) {
		return ""
	}
	found := false
	prefix, isPrefix := strings.CutSuffix(w.Settings.Rooms, "*")
	v.Rooms(prefix, "", func(s *fsm.Session) bool {
		found = s.Lasting && (isPrefix || s.Room == prefix)
		return !found && isPrefix
	})
	if !found {
		return ""
	}
	return "it will not get the state of persistent rooms (lasting) until somebody ends them. " +
		"Add session.changed to its events"
}

// watchWarning warns of a watched key that users may write, "" if there is none.
func watchWarning(v *fsm.View, set *fsm.WebhookSettings) string {
	if len(set.Watch) == 0 {
		return ""
	}
	for _, p := range policiesOf(v, set.Rooms) {
		for _, keys := range set.Watch {
			if line := p.Policy.LineToWrite(set.Stores, keys); line != "" {
				policy := "the default policy"
				if p.Rooms != "" {
					policy = "the policy for " + p.Rooms
				}
				return fmt.Sprintf("%s of %s lets users write %s. Each write causes a delivery with the room's state, so they can "+
					"delay its results", line, policy, keys)
			}
		}
	}
	return ""
}

// policiesOf returns the policies that decide for some room of a pattern.
func policiesOf(v *fsm.View, rooms string) (all []fsm.PolicyInfo) {
	prefix, isPrefix := strings.CutSuffix(rooms, "*")
	if !isPrefix {
		return []fsm.PolicyInfo{v.PolicyFor(rooms)}
	}
	for _, p := range v.Policies() {
		if strings.HasPrefix(p.Rooms, prefix) {
			all = append(all, p)
		}
	}
	return append(all, v.PolicyFor(rooms)) // the pattern as a name finds the policy of all the other rooms
}

// WebhookProblems says which webhooks need an operator, and why.
func (s *Handlers) WebhookProblems() []wire.WebhookProblem { return s.webhookProblems(true) }

// loss is how many of a webhook's results were never delivered, and the latest time at which the last one can have been
// dropped. The state has only one time, which evicting the state of a successful delivery also sets.
type loss struct {
	count uint64
	at    int64
}

// noteLosses brings the losses up to date. The caller has the turn.
func (p *sharedProblems) noteLosses(v *fsm.View) {
	losses := map[string]loss{}
	for _, w := range v.Webhooks() {
		n, last := w.Counts, p.losses[w.Name]
		if count := n.Full + n.TooLarge + n.Expired + n.Gone; count != last.count {
			last = loss{count, n.DroppedAt}
		}
		losses[w.Name] = last
	}
	p.losses = losses
}

// webhookProblems without advice has only what delays or loses results now, and needs the turn of s.problems.
func (s *Handlers) webhookProblems(advice bool) (all []wire.WebhookProblem) {
	now := s.cfg.Wall()
	v := s.node.View()
	for _, w := range v.Webhooks() {
		say := func(format string, args ...any) {
			all = append(all, wire.WebhookProblem{Name: w.Name, Problem: fmt.Sprintf(format, args...)})
		}
		if _, err := s.Sender.Secret(w.Settings.Key); err != nil {
			say("it cannot be signed: %v", err)
		}
		waiting, _ := w.Outbox()
		if waited := waitedFor(w, now); w.Paused && (advice || waited > lateAfter) {
			say("it is paused, with %d waiting. Unless this cluster is a copy: conclave webhook start %s", waiting, w.Name)
		} else if waited > lateAfter {
			say("%d waiting, the oldest for %v. For the receiver's response, run conclave webhook list %s",
				waiting, waited.Round(time.Second), w.Name)
		}
		if warning := lastingWarning(v, w); advice && warning != "" {
			say("%s", warning)
		}
		if refusesBodies(w, now) {
			say("the receiver responds with 413, so results are too large for it: set max_body (now %d) below its limit, and "+
				"they are sent with state_url", w.Settings.BodyLimit())
		}
		if n := w.Counts; n.DroppedAt != 0 && now-n.DroppedAt < droppedUpTo.Milliseconds() &&
			(advice || now-s.problems.losses[w.Name].at < losingFor.Milliseconds()) {
			say("it has dropped results, the last at %s. In all: %d because it was full, %d too large, %d too old, "+
				"%d rejected with 410, %d whose state_url ended early. Fix the receiver, or raise max_bytes. "+
				"The leader's log names the rooms whose final state was dropped",
				protocol.FormatTime(n.DroppedAt), n.Full, n.TooLarge, n.Expired, n.Gone, n.Evicted)
		}
	}
	return all
}

func webhookDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(name, help, append([]string{"webhook"}, labels...), nil)
}

var (
	descWebhookPaused    = webhookDesc("conclave_webhook_paused", "1 while a webhook sends nothing, as after a restore.")
	descWebhookWaiting   = webhookDesc("conclave_webhook_waiting", "Deliveries that wait.")
	descWebhookWaited    = webhookDesc("conclave_webhook_waiting_seconds", "How long the oldest delivery has waited.")
	descWebhookBytes     = webhookDesc("conclave_webhook_bytes", "Bytes that the webhook keeps.")
	descWebhookLimit     = webhookDesc("conclave_webhook_bytes_limit", "Above so many bytes, deliveries are dropped.")
	descWebhookDelivered = webhookDesc("conclave_webhook_delivered_total", "Deliveries that the receiver has taken.")
	descWebhookDropped   = webhookDesc("conclave_webhook_dropped_total",
		"Results that the receiver will never get.", "reason")
)

// webhookCollector reports the webhooks of the node's state. So all nodes have the same figures.
type webhookCollector struct{ node service.Node }

// Describe implements prometheus.Collector.
func (webhookCollector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		descWebhookPaused, descWebhookWaiting, descWebhookWaited, descWebhookBytes, descWebhookLimit,
		descWebhookDelivered, descWebhookDropped,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c webhookCollector) Collect(ch chan<- prometheus.Metric) {
	v := c.node.View()
	for _, w := range v.Webhooks() {
		waiting, bytes := w.Outbox()
		for d, value := range map[*prometheus.Desc]float64{
			descWebhookPaused: boolToFloat(w.Paused), descWebhookWaiting: float64(waiting),
			descWebhookBytes:  float64(bytes),
			descWebhookWaited: waitedFor(w, protocol.WallNow()).Seconds(), descWebhookLimit: float64(v.OutboxLimit(w)),
		} {
			ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, w.Name)
		}
		n := &w.Counts
		ch <- prometheus.MustNewConstMetric(descWebhookDelivered, prometheus.CounterValue, float64(n.Delivered), w.Name)
		for reason, count := range map[string]uint64{
			"full": n.Full, "too_large": n.TooLarge, "expired": n.Expired, "gone": n.Gone, "evicted": n.Evicted,
		} {
			ch <- prometheus.MustNewConstMetric(descWebhookDropped, prometheus.CounterValue, float64(count), w.Name, reason)
		}
	}
}
