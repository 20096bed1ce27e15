package e2e

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"conclave/client"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// proxyConfig returns the configuration that deploy/proxies has for a proxy.
func proxyConfig(t *testing.T, proxy string) string {
	files := map[string]string{
		"nginx": "nginx.conf", "haproxy": "haproxy.cfg", "caddy": "Caddyfile", "traefik": "traefik.yaml",
	}
	return "\n" + readFile(t, "../../../deploy/proxies/"+files[proxy]) // tests put their own lines before it
}

// startNginx runs nginx with the manual's limits and the content of an http block until the test ends. It returns
// its log.
func startNginx(t *testing.T, program, block, addr string) (log *lockedBuffer) {
	dir := t.TempDir()
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		block += kind + "_temp_path " + kind + ";\n"
	}
	saveFile(t, filepath.Join(dir, "nginx.conf"),
		"daemon off; master_process off; pid pid; error_log stderr warn;"+commandsUnder(t, "../../../docs/proxy.md", "nginx")[0]+
			"http { access_log off;\n"+block+"}")
	log = new(lockedBuffer)
	nginx := exec.CommandContext(t.Context(), program, "-p", dir, "-c", "nginx.conf")
	nginx.Stderr, nginx.SysProcAttr = log, cli.ChildAttr()
	if err := nginx.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { t.Logf("nginx: %v\n%.4000s", nginx.Wait(), log.String()) })
	eventually(t, "nginx listens", func() bool {
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", addr)
		return err == nil && conn.Close() == nil
	})
	return log
}

// findNginx returns the path of nginx, or skips the test.
func findNginx(t *testing.T) string {
	program, err := exec.LookPath("nginx")
	if err != nil {
		if program, err = exec.LookPath("/usr/sbin/nginx"); err != nil {
			t.Skip("this test needs nginx")
		}
	}
	return program
}

// startEchoingNginx runs the manual's nginx before a server that responds with each request. Each location reports its
// timeout in the header Read-Timeout, so that a test need not wait for it.
func startEchoingNginx(t *testing.T) (addr string, log *lockedBuffer) {
	program := findNginx(t)
	echo := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if strings.HasSuffix(r.URL.Path, "/events") {
			w.Header().Set("X-Accel-Buffering", "no")
		}
		fmt.Fprintf(w, "%s %s %s", r.Method, r.RequestURI, body)
	}))
	t.Cleanup(echo.Close)
	block := regexp.MustCompile(`proxy_read_timeout (\w+);`).
		ReplaceAllString(proxyConfig(t, "nginx"), "$0 add_header Read-Timeout $1;")
	block = regexp.MustCompile(`(?m)^ *(ssl_|proxy_ssl_(verify|trusted)).*`).ReplaceAllString(block, "")
	block = regexp.MustCompile(`n\d\.internal:7400`).ReplaceAllString(block, echo.Listener.Addr().String())
	addr = freeAddr(t)
	return addr, startNginx(t, program, strings.Replace(block, "listen 443 ssl", "listen "+addr, 1), addr)
}

func TestProxy_nginx_keeps_batches_in_memory_and_passes_on_that_events_must_not_be_buffered(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	addr, log := startEchoingNginx(t)
	for path, want := range map[string]string{"/v1/batch": "", "/v1/events": "no"} {
		body := strings.NewReader(strings.Repeat("x", 600<<10))
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, "http://"+addr+"/conclave"+path, body)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		size, _ := io.Copy(io.Discard, response.Body)
		response.Body.Close()
		if got := response.Header.Get("X-Accel-Buffering"); got != want || size < 600<<10 {
			t.Errorf("%s: got %d bytes, and X-Accel-Buffering %q", path, size, got)
		}
	}
	if strings.Contains(log.String(), "temporary file") {
		t.Error("nginx has used a temporary file")
	}
}

func TestProxy_nginx_has_a_short_timeout_only_for_reads_and_writes(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	addr, _ := startEchoingNginx(t)
	for _, room := range []string{"jobs", "acme%2Fjobs", "acme%2Fstores%2F42", "acme%2Ftxn", "stores"} {
		for route, want := range map[string]string{
			"/stores/default/keys/poll%2F1?raw": "5s",
			"/stores/default":                   "5s",
			"/txn":                              "5s",
			"/txn?lasting=true":                 "5s",
			"/locks/stores/txn":                 "1h",
			"/events?prefix=/stores/":           "1h",
			"/socket":                           "1h",
		} {
			path := "/v1/rooms/" + room + route
			url := "http://" + addr + "/conclave" + path
			request, _ := http.NewRequestWithContext(t.Context(), http.MethodPost, url, strings.NewReader("{}"))
			response, err := http.DefaultClient.Do(request)
			if err != nil {
				t.Fatal(err)
			}
			body, _ := io.ReadAll(response.Body)
			response.Body.Close()
			if got := response.Header.Get("Read-Timeout"); got != want || string(body) != "POST "+path+" {}" {
				t.Errorf("%s: got %q with the timeout %q, want the same request with %s", path, body, got, want)
			}
		}
	}
}

func TestProxy_the_block_for_nginx_in_the_manual_works(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	program := findNginx(t)
	certs := newCertificates(t, "n1")
	own := filepath.Join(certs, "n1.pem")
	_, n := one(t, "--cert", own, "--cors-origin", "HTTPS://Rooms.example.com:443/")
	n.ca = filepath.Join(certs, trustedFile)
	n.start()
	n.ready()
	block := proxyConfig(t, "nginx")
	block = regexp.MustCompile(`n\d\.internal:7400`).ReplaceAllString(block, n.http)
	addr := freeAddr(t)
	startNginx(t, program, strings.NewReplacer(
		"listen 443", "listen "+addr, "/etc/ssl/rooms.crt", own, "/etc/ssl/rooms.key", own, "/etc/conclave/ca.crt", n.ca,
		"location /conclave/ ", fmt.Sprintf(`
			location /simple/ { proxy_pass https://%s/; proxy_ssl_protocols TLSv1.3; }
			location /kept/ { proxy_pass https://%[1]s; proxy_ssl_protocols TLSv1.3; }
			location /old/ { proxy_pass https://%[1]s/; proxy_ssl_protocols TLSv1.2; }
			location /conclave/ `, n.http),
	).Replace(block), addr)

	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	cfg, err := (&cli.Connection{Servers: []string{addr + "/conclave/"}, CA: n.ca}).Config()
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.Dial(ctx, cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	room, err := c.Join(ctx, "class/1", client.JoinOptions{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := room.Put(ctx, "poll/1", "pizza"); err != nil {
		t.Fatal(err)
	}
	for i := range 400 { // more than Debian's default allows
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		_, err := c.Observe(ctx, "class/1", nil)
		cancel()
		if err != nil {
			t.Fatalf("socket %d: %v", i, err)
		}
	}
	browser := &http.Client{
		Timeout: patience, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: cfg.TLS.RootCAs}},
	}
	defer browser.CloseIdleConnections()
	const key = "/v1/rooms/class%2F1/stores/default/keys/poll%2F1?raw"
	for path, want := range map[string]string{
		"/conclave" + key:              `^"pizza"`,
		"/simple" + key:                "%2F.*proxy",
		"/simple/v1/rooms/demo/socket": "proxy.*Upgrade",
		"/kept" + key:                  "proxy.*prefix",
		"/old" + key:                   "502",
	} {
		request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, "https://"+addr+path, nil)
		request.Header.Set("Origin", "https://rooms.example.com")
		request.Header.Set("Cookie", "a="+strings.Repeat("x", 24<<10))
		answer, err := browser.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		body, _ := io.ReadAll(answer.Body)
		answer.Body.Close()
		if !regexp.MustCompile(want).Match(body) {
			t.Errorf("%s: got %s, want %s", path, body, want)
		}
	}
	eventually(t, "the log names the cause of 502", func() bool { return strings.Contains(n.log.String(), "speaks TLS 1.2") })
}

func TestServe_tells_clients_how_long_to_keep_a_connection(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	c := startCluster(t, 1, "--idle-timeout", "20s")
	request, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, c.nodes[0].url()+"/v1", nil)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	if got := response.Header.Get("Keep-Alive"); got != "timeout=20" {
		t.Errorf("got %q, want the idle timeout", got)
	}
}
