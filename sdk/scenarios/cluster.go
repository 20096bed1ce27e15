//go:build unix

package scenarios

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const nodeCount = 3

// policy has two roles that see different stores. Changing a peer's role therefore makes its node send a real reset.
const policy = `{"roles": {
	"host": {"all": true},
	"guest": {"join": true, "peers": true, "read": {"store": "default"}, "write": true, "lock": true}}}`

// cluster is three real nodes on loopback that check tokens.
type cluster struct {
	binary, dir string
	timeout     time.Duration // raft's election timeout
	secret      string        // signs tokens
	http, peers []string      // the addresses of the nodes
	nodes       [nodeCount]*process

	lag          *laggingLink // before the peer port of the last node; nil if no node lags
	releasePorts []func()
}

// startCluster starts the nodes. With lagging, the last one follows late, so that a client or a scenario fails at once
// if it takes its node for up to date. That would slow a failover, so it is not for clusters whose leader is killed.
func startCluster(ctx context.Context, binary, dir string, timeout time.Duration, lagging bool) (*cluster, error) {
	c := &cluster{binary: binary, dir: dir, timeout: timeout, secret: rand.Text() + rand.Text()}
	var addresses []string
	for range 2 * nodeCount {
		address, release, err := reservePort()
		if err != nil {
			c.stop()
			return nil, err
		}
		addresses, c.releasePorts = append(addresses, address), append(c.releasePorts, release)
	}
	c.http, c.peers = addresses[:nodeCount], addresses[nodeCount:]
	keys := "keys: [{id: test, secret_env: SCENARIOS_SECRET, roles: [host, guest, server, operator]}]"
	err := os.WriteFile(filepath.Join(dir, "keys.yaml"), []byte(keys), 0o600)
	if err == nil && lagging {
		c.lag, err = newLaggingLink(ctx, c.peers[laggingNode])
	}
	if err == nil {
		err = c.startAll(ctx)
	}
	if err == nil && lagging {
		err = c.moveLeaderOffLag(ctx)
	}
	if err == nil {
		err = c.put(ctx, "/v1/policy?rooms=*", []byte(policy))
	}
	if err != nil {
		c.stop()
		return nil, fmt.Errorf("start a cluster: %w", err)
	}
	return c, nil
}

// startAll starts the nodes that do not run, and waits until all are ready. It keeps starting a node that exits,
// because another program may be using its port for a moment.
func (c *cluster) startAll(ctx context.Context) error {
	return poll(ctx, func() error {
		var errs []error
		for i, node := range c.nodes {
			if node == nil || !node.running() {
				if err := c.start(i); err != nil {
					return err
				}
			}
			if !c.ready(ctx, i) {
				errs = append(errs, fmt.Errorf("n%d is not ready: %s", i, c.nodes[i].logTail()))
			}
		}
		return errors.Join(errs...)
	})
}

// restore undoes what a scenario has done to the nodes.
func (c *cluster) restore(ctx context.Context) error {
	for _, node := range c.nodes {
		node.signal(syscall.SIGCONT)
	}
	return c.startAll(ctx)
}

func (c *cluster) start(i int) error {
	id := fmt.Sprint("n", i)
	advertised := slices.Clone(c.peers)
	if c.lag != nil {
		advertised[laggingNode] = c.lag.Addr().String()
	}
	cmd := exec.CommandContext(context.Background(), c.binary, "serve", "--id", id, "--data", filepath.Join(c.dir, id),
		"--http", c.http[i], "--peer", c.peers[i], "--peer-advertise", advertised[i],
		"--join", strings.Join(advertised, ","), "--bootstrap-expect", "3",
		"--auth", "jwt", "--keys", filepath.Join(c.dir, "keys.yaml"), "--timeout", c.timeout.String(),
		"--profiles", "{tight: {writes_per_s: 40, writes_burst: 4}}",
		"--address-share", "100", "--log-level", "warn", "--until-stdin-ends", "--development")
	cmd.Env = []string{"SCENARIOS_SECRET=" + c.secret} // and no variable of the developer
	node, err := startProcess(cmd, filepath.Join(c.dir, id+".log"))
	if err == nil {
		c.nodes[i] = node
	}
	return err
}

func (c *cluster) ready(ctx context.Context, node int) bool {
	status, _, err := c.send(ctx, node, "operator", http.MethodGet, "/readyz", nil, "")
	return err == nil && status == http.StatusOK
}

func (c *cluster) leader(ctx context.Context) (node int, err error) {
	err = poll(ctx, func() error {
		info, err := c.request(ctx, http.MethodGet, "/v1/cluster", nil)
		if err == nil {
			_, err = fmt.Sscanf(info.OK.text("leader"), "n%d", &node)
		}
		return err
	})
	return node, err
}

// moveLeaderOffLag makes sure that the lagging node follows.
func (c *cluster) moveLeaderOffLag(ctx context.Context) error {
	return poll(ctx, func() error {
		if node, err := c.leader(ctx); err != nil || node != laggingNode {
			return err
		}
		_, err := c.request(ctx, http.MethodPost, "/v1/cluster/transfer", []byte(`{"to":"n0"}`))
		return errors.Join(errors.New("the lagging node leads"), err)
	})
}

func (c *cluster) stop() {
	if c.lag != nil {
		defer c.lag.close()
	}
	for _, node := range c.nodes {
		if node != nil {
			node.kill()
		}
	}
	for _, release := range c.releasePorts {
		release()
	}
}

// token returns a new token each time. With a negative lifetime, it has expired.
func (c *cluster) token(user, role string, lifetime time.Duration) string {
	return c.sign(jwt.MapClaims{"sub": user, "role": role, "exp": time.Now().Add(lifetime).Unix()})
}

// laterToken returns a token that seems to be signed after what a scenario revokes. Nodes allow a minute of clock skew.
func (c *cluster) laterToken(user, role string) string {
	issued := time.Now().Add(55 * time.Second)
	return c.sign(jwt.MapClaims{"sub": user, "role": role, "iat": issued.Unix(), "exp": issued.Add(time.Hour).Unix()})
}

func (c *cluster) sign(claims jwt.MapClaims) string {
	claims["room"], claims["jti"] = "*", rand.Text()
	token := jwt.NewWithClaims(jwt.SigningMethodHS256, claims)
	token.Header["kid"] = "test"
	signed, err := token.SignedString([]byte(c.secret))
	if err != nil {
		panic(err) // HMAC accepts any key
	}
	return signed
}

// request makes an HTTP request as an operator.
func (c *cluster) request(ctx context.Context, method, path string, body []byte) (outcome, error) {
	return c.requestAs(ctx, "operator", method, path, body)
}

// requestAs tries the nodes in turn until one gives a final response.
func (c *cluster) requestAs(ctx context.Context, role, method, path string, body []byte) (result outcome, err error) {
	key, attempt := "", 0
	if method != http.MethodGet && strings.HasPrefix(path, "/v1/rooms/") {
		key = rand.Text()
	}
	err = poll(ctx, func() error {
		attempt++
		status, text, err := c.send(ctx, attempt%nodeCount, role, method, path, body, key)
		switch {
		case err != nil:
			return err
		case status >= http.StatusInternalServerError || status == http.StatusTooManyRequests:
			return fmt.Errorf("%s %s: %s", method, path, text)
		case status >= http.StatusBadRequest:
			return json.Unmarshal(text, &result.Error)
		case len(text) == 0:
			result.OK = object{}
			return nil
		}
		return json.Unmarshal(text, &result.OK)
	})
	return result, err
}

// put makes a PUT request that must succeed.
func (c *cluster) put(ctx context.Context, path string, body []byte) error {
	result, err := c.request(ctx, http.MethodPut, path, body)
	if err != nil {
		return err
	}
	return result.expected(nil)
}

func (c *cluster) send(
	ctx context.Context, node int, role, method, path string, body []byte, key string,
) (status int, text []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, method, "http://"+c.http[node]+path, bytes.NewReader(body))
	if err != nil {
		return 0, nil, err
	}
	req.Header.Set("Authorization", "Bearer "+c.token("runner", role, time.Hour))
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}
	if key != "" {
		req.Header.Set("Idempotency-Key", key)
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer res.Body.Close()
	text, err = io.ReadAll(res.Body)
	return res.StatusCode, text, err
}

// poll calls try until it succeeds. If ctx ends first, it returns the last error that ctx did not cause.
func poll(ctx context.Context, try func() error) error {
	var last error
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, 250*time.Millisecond) {
		err := try()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return last
		}
	}
}
