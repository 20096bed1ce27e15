package setup

import (
	"cmp"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/goccy/go-yaml"

	"conclave/access/token"
	"conclave/client/wire"
	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/declared"
	"conclave/internal/usertext"
)

// planCluster plans a new cluster, which may have a single node.
func (o *options) planCluster(hosts []string, warnings io.Writer) (*plan, error) {
	p := &plan{Hosts: hosts, Compose: o.compose, Image: o.image, Policy: cmp.Or(o.policy, defaultPolicy())}
	ca, err := cert.NewAuthority("conclave", time.Now())
	if err != nil {
		return nil, err
	}
	shared := files{}
	if shared[trustedFile], err = ca.Trusted(nil); err != nil {
		return nil, err
	}
	err = cmp.Or(shared.addPolicy(p.Policy, warnings), shared.addWebhook(o.webhook, o.webhookFile),
		shared.addOperatorKey("operator"), shared.addSecrets(hosts, o.livekit), shared.addCredentials(o.backups))
	if err != nil {
		return nil, err
	}
	p.AppEnv = string(shared[appEnvFile])
	if len(o.origins) == 0 {
		o.origins = []string{"*"} // tokens are not cookies, so a foreign page gains nothing from it
	}
	values := map[string]string{
		"state": "/var/lib/conclave-server", "acme": quote(o.acmeURL), "origins": quote(o.origins),
		"nodes": strconv.Itoa(len(hosts)), "email": "", "join": "",
	}
	if o.compose {
		values["state"] = "/data"
	}
	if values["backups"] = values["state"] + "/backups"; o.backups != "" {
		values["backups"] = quote(o.backups)
	}
	if o.email != "" {
		values["email"] = quote(o.email)
	}
	if len(hosts) > 1 {
		values["join"] = peerList(hosts)
	}
	for _, host := range hosts {
		m, err := p.addMachine(host, o.out, shared, ca)
		if err != nil {
			return nil, err
		}
		values["id"], values["host"] = m.ID, host
		if m.files[settingsFile], err = render("conclave.yaml", values); err != nil {
			return nil, err
		}
	}
	keeper := p.Machines[0]
	if len(hosts) > 1 { // those directories are copied to the machines
		keeper = &machine{Dir: keeper.Dir + ".ca", files: files{".gitignore": []byte(ignoreAll)}}
		p.CA = keeper
	}
	keeper.files[authorityFile], err = ca.PEM()
	return p, err
}

func defaultPolicy() string {
	if cli.Exists(declared.PolicyFile) {
		return declared.PolicyFile
	}
	return ""
}

// addPolicy copies a policy with its comments, or adds the starter policy.
func (f files) addPolicy(path string, warnings io.Writer) (err error) {
	const name = cli.NodeDir + "/" + declared.PolicyFile
	if path == "" {
		f[name], err = templateFiles.ReadFile("templates/policy.yaml")
		return err
	}
	if f[name], err = usertext.ReadFile(path); err == nil {
		_, err = declared.Read(path, "", warnings)
	}
	if err != nil {
		return fmt.Errorf("--policy: %w", err)
	}
	return nil
}

// addWebhook adds the directory of webhooks, and the app's own if a URL or a file describes it.
func (f files) addWebhook(receiver, path string) (err error) {
	const dir = cli.NodeDir + "/" + declared.WebhooksDir + "/"
	f[dir] = nil
	if receiver == "" && path == "" {
		return nil
	}
	var settings wire.WebhookSettings
	if path != "" {
		if settings, err = cli.ReadWebhook(path, strings.NewReader("")); err != nil {
			return fmt.Errorf("--webhook-file: %w", err)
		}
	}
	settings.URL, settings.Key = cmp.Or(receiver, settings.URL), "webhooks"
	if u, err := url.Parse(settings.URL); err != nil || u.Scheme != "https" || u.Host == "" {
		return errors.New("--webhook: want an https:// URL; for other receivers, add a file to node/webhooks later")
	}
	f[dir+"app.yaml"], err = yaml.Marshal(settings)
	return err
}

// addOperatorKey adds a key pair. The nodes get only its public half, so they cannot sign an operator's token.
func (f files) addOperatorKey(id string) error {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		return err
	}
	publicDER, publicErr := x509.MarshalPKIXPublicKey(public)
	privateDER, privateErr := x509.MarshalPKCS8PrivateKey(private)
	f[cli.NodeDir+"/"+id+".pub"] = pem.EncodeToMemory(&pem.Block{Type: "PUBLIC KEY", Bytes: publicDER})
	f[id+".key"] = pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: privateDER})
	return errors.Join(publicErr, privateErr)
}

// addSecrets adds the secrets, the keys file that names them, and the app's environment.
func (f files) addSecrets(hosts []string, livekit bool) (err error) {
	secrets := map[string]string{
		"app": hex.EncodeToString(randomSecret()), "monitor": hex.EncodeToString(randomSecret()),
		"webhooks": webhookSecret(),
	}
	livekitKey := ""
	if livekit {
		livekitKey, secrets["livekit"] = os.Getenv("LIVEKIT_API_KEY"), os.Getenv("LIVEKIT_API_SECRET")
		if livekitKey == "" || len(secrets["livekit"]) < 32 {
			return errors.New("--livekit: set LIVEKIT_API_KEY, and LIVEKIT_API_SECRET with at least 32 characters")
		}
		livekitKey = quote(livekitKey)
	}
	for name, secret := range secrets {
		f[cli.NodeDir+"/"+name+".secret"] = []byte(secret + "\n")
	}
	f[appEnvFile] = fmt.Appendf(nil,
		"CONCLAVE_SERVER=https://%s\nCONCLAVE_KEY=app\nCONCLAVE_SECRET=%s\nCONCLAVE_WEBHOOK_SECRET=%s\n",
		strings.Join(hosts, ",https://"), secrets["app"], secrets["webhooks"])
	f[cli.NodeDir+"/keys.yaml"], err = render("keys.yaml", map[string]string{"livekit": livekitKey})
	return err
}

func randomSecret() []byte {
	secret := make([]byte, 33) // its base64 has no padding
	rand.Read(secret)
	return secret
}

func webhookSecret() string {
	return token.WebhookPrefix + base64.StdEncoding.EncodeToString(randomSecret())
}
