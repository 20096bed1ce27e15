package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"conclave/client/wire"
)

// Calls that change the members of the cluster take ifConfig: the configuration index that the
// caller has seen (ClusterInfo.ConfigIndex). If it has changed since, the error is ErrConflict; 0
// accepts any. The servers do not remember these calls, so one whose outcome is unknown is not
// repeated but returns ErrUnknownOutcome: look at Cluster then.

// Cluster returns the members of the cluster and who leads, as the node that answers sees it.
func (h *HTTP) Cluster(ctx context.Context) (*ClusterInfo, error) {
	return get[ClusterInfo](ctx, h, "/v1/cluster")
}

// AddMember adds a node to the cluster: its id, and the address at which the other nodes reach it.
// Once it has caught up it becomes a voter, unless replica is true.
func (h *HTTP) AddMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error {
	return h.addMember(ctx, newMember{ID: id, PeerAddr: peerAddr, Replica: replica}, ifConfig)
}

// ReplaceMember adds a node as AddMember does, at once in place of a member of the
// same id that does not answer. One that answers is not replaced (conflict). peerAddr
// may be "" if one node of that id has asked to join.
func (h *HTTP) ReplaceMember(ctx context.Context, id, peerAddr string, replica bool, ifConfig uint64) error {
	return h.addMember(ctx, newMember{ID: id, PeerAddr: peerAddr, Replica: replica, Replace: true}, ifConfig)
}

type newMember struct {
	ID       string `json:"id"`
	PeerAddr string `json:"peer_addr,omitempty"`
	Replica  bool   `json:"replica,omitempty"`
	Replace  bool   `json:"replace,omitempty"`
}

func (h *HTTP) addMember(ctx context.Context, m newMember, ifConfig uint64) error {
	return h.changeCluster(ctx, http.MethodPost, "/v1/cluster/members", m, nil, ifConfig)
}

// RemoveMember removes a node from the cluster. If the cluster would lose its majority by that, the
// error is ErrConflict, unless force is true.
func (h *HTTP) RemoveMember(ctx context.Context, id string, force bool, ifConfig uint64) error {
	q := url.Values{}
	if force {
		q.Set("force", "true")
	}
	return h.changeCluster(ctx, http.MethodDelete, memberPath(id), nil, q, ifConfig)
}

// Promote makes a replica a voter. If it has not caught up yet, the error is ErrConflict.
func (h *HTTP) Promote(ctx context.Context, id string, ifConfig uint64) error {
	return h.changeCluster(ctx, http.MethodPost, memberPath(id)+"/promote", nil, nil, ifConfig)
}

// Demote makes a voter a replica, which does not vote.
func (h *HTTP) Demote(ctx context.Context, id string, ifConfig uint64) error {
	return h.changeCluster(ctx, http.MethodPost, memberPath(id)+"/demote", nil, nil, ifConfig)
}

// Transfer makes another voter the leader: the node named to, or with "" the one that is most up to
// date.
func (h *HTTP) Transfer(ctx context.Context, to string) error {
	body := struct {
		To string `json:"to,omitempty"`
	}{to}
	return h.changeCluster(ctx, http.MethodPost, "/v1/cluster/transfer", body, nil, 0)
}

// FinishUpgrade begins the rules of the new version now. After that, no node can go back. It is refused with
// conflict while a member has not run the new version, and does nothing if the rules have begun.
func (h *HTTP) FinishUpgrade(ctx context.Context) error {
	return h.changeCluster(ctx, http.MethodPost, "/v1/cluster/finish-upgrade", nil, nil, 0)
}

// ClusterLimits returns the most that all rooms of the cluster may hold together, and what they hold now.
func (h *HTTP) ClusterLimits(ctx context.Context) (*ClusterLimits, error) {
	return get[ClusterLimits](ctx, h, "/v1/cluster/limits")
}

// SetClusterLimits changes the limits that most names: "rooms", "bytes", "peers". With 0 a limit follows the memory of
// the nodes again.
func (h *HTTP) SetClusterLimits(ctx context.Context, most map[string]int) error {
	return h.changeCluster(ctx, http.MethodPut, "/v1/cluster/limits", most, nil, 0)
}

// LogLevel returns the log level of the node that answers: debug, info, warn or error.
func (h *HTTP) LogLevel(ctx context.Context) (string, error) {
	answer, err := get[wire.LogLevel](ctx, h, "/v1/log-level")
	if err != nil {
		return "", err
	}
	return answer.Level, nil
}

// SetLogLevel changes the log level of the node that answers, until its process ends. Use a client with one server.
func (h *HTTP) SetLogLevel(ctx context.Context, level string) error {
	return h.changeCluster(ctx, http.MethodPut, "/v1/log-level", wire.LogLevel{Level: level}, nil, 0)
}

// DebugReport writes what a member tells about itself for a bug report: a .tar.gz with its status, settings without
// secrets, metrics, profiles and log. record is for how long it records a profile: 1 s to 1 min. Servers answer for all
// members.
func (h *HTTP) DebugReport(ctx context.Context, member string, record time.Duration, to io.Writer) error {
	c := newCall(http.MethodGet, memberPath(member)+"/debug", nil)
	c.query.Set("seconds", strconv.FormatInt(int64(record/time.Second), 10))
	return h.downloadAnywhere(ctx, c, to)
}

// Snapshot writes a backup of the whole cluster to a writer: the state of one node at one moment. With stale, the node
// answers without a leader. After an error, what was written is not a whole backup.
func (h *HTTP) Snapshot(ctx context.Context, to io.Writer, stale bool) error {
	c := newCall(http.MethodGet, "/v1/cluster/snapshot", nil)
	if stale {
		c.query.Set("consistency", "stale")
	}
	return h.downloadAnywhere(ctx, c, to)
}

// downloadAnywhere writes the answer of the first server that is available.
func (h *HTTP) downloadAnywhere(ctx context.Context, c *call, to io.Writer) (err error) {
	for range h.bases {
		server := h.current.Load()
		err = h.cfg.withToken(ctx, func(token string) error { return h.download(ctx, c, server, token, to) })
		if !errors.Is(err, ErrUnavailable) {
			return err
		}
		h.current.CompareAndSwap(server, server+1)
	}
	return err
}

// download writes the body of an answer. It returns ErrUnavailable only before it has written anything.
func (h *HTTP) download(ctx context.Context, c *call, server uint32, token string, to io.Writer) error {
	base := h.base(server)
	own, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	responded := h.leaveIfSilent(own, server, func() { leave(errSilentServer) })
	resp, err := h.send(own, c, base, token)
	responded()
	if err != nil {
		return notAnswered(ctx, c, base, err, false)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return answerError(resp)
	}
	if _, err := io.Copy(to, resp.Body); err != nil {
		return fmt.Errorf("%s at %s has not ended: %w", c.name(), base, err)
	}
	return nil
}

func memberPath(id string) string { return "/v1/cluster/members/" + url.PathEscape(id) }

// changeCluster runs a change of the cluster.
func (h *HTTP) changeCluster(ctx context.Context, method, path string, body any, q url.Values, ifConfig uint64) error {
	c := newCall(method, path, body)
	if q != nil {
		c.query = q
	}
	if ifConfig != 0 {
		c.header.Set("If-Match", strconv.Quote(strconv.FormatUint(ifConfig, 10)))
	}
	return h.do(ctx, c, nil)
}
