package e2e

import (
	"bytes"
	"encoding/base64"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/tier"
)

// webhookReceiver returns a new secret, the URL of a receiver that takes everything, and what it has got.
func webhookReceiver(t *testing.T) (secret, url string, got *lockedBuffer) {
	got = &lockedBuffer{}
	h := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { _, _ = io.Copy(got, r.Body) }))
	t.Cleanup(h.Close)
	_, secret, _ = runWithInput(t.Context(), "", "webhook", "secret")
	return strings.TrimSpace(secret), h.URL + "/?token=hush", got
}

func TestWebhook_a_copy_of_a_cluster_calls_nobody_until_it_is_told_to_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	t.Parallel()
	dir := t.TempDir()
	secret, url, got := webhookReceiver(t)
	keys, file, backup := filepath.Join(dir, "keys"), filepath.Join(dir, "results.yaml"), filepath.Join(dir, "backup")
	saveFile(t, filepath.Join(dir, "secret"), secret)
	saveFile(t, keys, "keys: [{id: results, secret_file: secret}]")
	saveFile(t, file, "url: "+url+"\nkey: results")
	c, n := one(t, "--keys", keys, "--log-level", "debug")
	n.start()
	n.ready()
	run := func(line, want string) {
		t.Helper()
		if out, errs, code := c.conclave(c.urls(0), strings.Fields(line)...); code != 0 || !strings.Contains(out, want) {
			t.Fatalf("%s: exit code %d, %s%s, want %q", line, code, out, errs, want)
		}
	}
	run("webhook set "+file+" --rooms class-*", "class-*")
	run("webhook set "+file, "class-*") // a change of the file must not widen it to all rooms
	saveFile(t, filepath.Join(dir, "results.eu.yaml"), "url: https://localhost:1\nkey: results")
	if _, errs, _ := c.conclave(c.urls(0), "webhook", "set", filepath.Join(dir, "results.eu.yaml")); !strings.Contains(errs, "--name") {
		t.Errorf("a file of another name: %s", errs)
	}
	saveFile(t, filepath.Join(dir, "list.yaml"), "url: "+url+"\nkey: results\nrooms: lobby, stage")
	_, errs, _ := c.conclave(c.urls(0), "webhook", "set", filepath.Join(dir, "list.yaml"))
	if !strings.Contains(errs, "not a list") {
		t.Errorf("a list of rooms: got %q, want a refusal", errs)
	}
	run("webhook test results", "200 OK")
	run("webhook pause results", "paused")
	run("put class-a votes 1 --open 5m", "")
	run("room end class-a", "")
	run("put class-b votes 2 --open 5m", "")
	run("webhook list results", "class-a")
	run("snapshot save "+backup, "")
	run("webhook start results", "active")
	eventually(t, "the receiver has the result", func() bool { return strings.Contains(got.String(), "class-a") })
	run("webhook pause results", "")
	run("room end class-b", "")
	n.kill()
	if _, out, _ := runWithInput(t.Context(), "", "recover", "--data", n.data); !strings.Contains(out, "1 results wait") {
		t.Errorf("recover does not tell of what waits: %s", out)
	}

	raw, _ := base64.StdEncoding.DecodeString(strings.TrimPrefix(secret, token.WebhookPrefix))
	hasKey := func(b []byte) bool { return bytes.Contains(b, raw) || bytes.Contains(b, []byte(secret[6:])) }
	if log := n.since(); hasKey([]byte(log)) || strings.Contains(log, "hush") {
		t.Errorf("the log has the key or the URL:\n%s", log)
	}
	for _, root := range []string{n.data, backup} {
		_ = filepath.WalkDir(root, func(path string, _ fs.DirEntry, _ error) error {
			if content, _ := os.ReadFile(path); hasKey(content) {
				t.Errorf("%s has the key", path)
			}
			return nil
		})
	}

	c, n = one(t, "--keys", keys, "--restore", backup)
	n.start()
	n.ready()
	run("room end class-b", "")
	run("cluster status", "conclave webhook start results")
	w, err := c.http(0).Webhook(t.Context(), "results")
	if err != nil || w.Waiting != 1 || w.Next[0].Room != "class-b" || strings.Contains(got.String(), "class-b") {
		t.Errorf("got %+v, %v, and the receiver has %s", w, err, got)
	}
	run("webhook start results", "")
	eventually(t, "the receiver has the result", func() bool { return strings.Contains(got.String(), "class-b") })
	if _, copied, _ := strings.Cut(got.String(), "class-b"); strings.Count(got.String(), "restored") != 1 ||
		!strings.Contains(copied, `"restored":true`) {
		t.Errorf("only the result from the backup must say so: %s", got)
	}
	run("webhook delete results", "deleted")
}

func TestDev_sends_webhooks_and_shows_the_answers_Both(t *testing.T) {
	tier.Long(t)
	tier.Both(t)
	secret, url, got := webhookReceiver(t)
	if code, _, errs := runWithInput(t.Context(), "", "dev", "--webhook", url); code != cli.ExitUsage ||
		!strings.Contains(errs, "export WEBHOOK_SECRET=") {
		t.Errorf("without a secret: exit code %d, %s", code, errs)
	}
	t.Setenv("WEBHOOK_SECRET", secret)
	d := startDev(t, "--webhook", url)
	defer d.stop()
	for _, line := range []string{"put lunch votes 1 --open 5m", "room end lunch"} { // at once, as a script would
		if code, _, errs := runWithInput(t.Context(), "", strings.Fields(line+" --server "+d.http[0])...); code != 0 {
			t.Fatalf("%s: %s", line, errs)
		}
	}
	d.expect(`webhook: 200 OK; 2 delivered`)
	if !strings.Contains(got.String(), `"session.ended"`) {
		t.Errorf("the receiver has %s", got)
	}
}

func TestServe_takes_keys_only_for_what_they_are_good_for(t *testing.T) {
	t.Chdir(t.TempDir())
	saveFile(t, "tokens", strings.Repeat("s", 32))
	saveFile(t, "webhooks", token.WebhookPrefix+strings.Repeat("A", 32))
	for _, c := range []struct{ secrets, auth, want string }{
		{"webhooks", "none", ""},
		{"webhooks tokens", "jwt", ""},
		{"webhooks tokens", "none", "--keys needs --auth jwt"},
		{"webhooks", "jwt", "only keys for webhooks"},
	} {
		keys := "keys:"
		for name := range strings.FieldsSeq(c.secrets) {
			keys += "\n- {id: " + name + ", secret_file: " + name + "}"
		}
		saveFile(t, "keys", keys)
		code, errs := serveChecks(t, "--keys", "keys", "--auth", c.auth)
		if (code == cli.ExitDone) != (c.want == "") || !strings.Contains(errs, c.want) {
			t.Errorf("%+v: exit code %d, %s", c, code, errs)
		}
	}
}

func TestReadWebhook_gives_the_same_or_the_cause(t *testing.T) {
	const text = "url: https://app.example/ü?hush # ours\nkey: 007\nevents: [session.ended]\nstores: default, no\n"
	want := wire.WebhookSettings{
		URL: "https://app.example/ü?hush", Key: "007", Events: []string{"session.ended"}, Stores: []string{"default", "no"},
	}
	for way, saved := range savedWays(text) {
		if got, err := cli.ReadWebhook("-", strings.NewReader(saved)); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", way, got, err)
		}
	}
	for saved, want := range map[string]string{
		"":                           "want at least",
		"https://app.example/hush":   "want at least",
		text + "secret: whsec_hush":  "no such setting",
		text + "max_bytes: 64 MiB":   "in digits",
		text + "rooms: *":            "needs quotes",
		text + "url: https://hush":   "line 5",
		"url: [https://hush\nkey: a": "line",
	} {
		_, err := cli.ReadWebhook("-", strings.NewReader(saved))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush") {
			t.Errorf("%q: got %v, want %q", saved, err, want)
		}
	}
}
