package dev

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"conclave/access/token"
	"conclave/cmd/conclave/internal/cli"
)

// devAuth signs tokens with the key that the nodes of `dev --auth` know.
type devAuth struct {
	keys string // the keys file
}

const (
	devKey     = "dev"
	appKey     = "app"
	secretFile = "dev.secret"
	devRoom    = "demo"
	// A key that may sign for operators has to list its roles. The second key signs for the roles of any policy.
	devKeys = firstDevKeys + `  - {id: ` + appKey + `, secret_file: ` + secretFile + `, rooms: ["*"]}
`
	firstDevKeys = `keys:
  - id: ` + devKey + `
    secret_file: dev.secret
    rooms: ["*"]
    roles: [host, guest, viewer, server, operator]
`
)

// tokens prepares the keys that the flags ask for, in the data folder. It returns nil if clients need no tokens.
func (o *options) tokens(data string) (*devAuth, error) {
	if !o.auth {
		return nil, nil
	}
	a, err := newDevAuth(data)
	if err != nil || !o.livekit {
		return a, err
	}
	id := strings.TrimSpace(os.Getenv("LIVEKIT_API_KEY"))
	if id == "" || os.Getenv("LIVEKIT_API_SECRET") == "" {
		return nil, cli.Usagef("--livekit needs the environment variables LIVEKIT_API_KEY and LIVEKIT_API_SECRET")
	}
	// The key may be another one at each start, so it does not go into keys.yaml, which is kept.
	a.keys = filepath.Join(filepath.Dir(a.keys), "keys-livekit.yaml")
	keys := fmt.Appendf(nil, "%s  - {id: %q, secret_env: LIVEKIT_API_SECRET, format: livekit}\n", devKeys, id)
	return a, os.WriteFile(a.keys, keys, 0o600)
}

// newDevAuth makes a key in a folder, unless an earlier dev has made one there: then its tokens stay valid.
func newDevAuth(dir string) (*devAuth, error) {
	dir, err := filepath.Abs(dir) // the printed commands run elsewhere
	if err != nil {
		return nil, err
	}
	a := &devAuth{keys: filepath.Join(dir, "keys.yaml")}
	if kept, err := os.ReadFile(a.keys); string(kept) == firstDevKeys { // written by an earlier release
		return a, os.WriteFile(a.keys, []byte(devKeys), 0o600)
	} else if !errors.Is(err, fs.ErrNotExist) {
		return a, err
	}
	if err := cli.WriteSecret(filepath.Join(dir, secretFile), []byte(rand.Text()+rand.Text()+"\n")); err != nil {
		return nil, err
	}
	return a, cli.WriteSecret(a.keys, []byte(devKeys))
}

// sign makes a token for the room demo.
func (a *devAuth) sign(user, role string) (string, error) {
	return token.Sign(a.keys, devKey, "", token.Claims{
		User: user, Name: strings.ToUpper(user[:1]) + user[1:], Role: role, Rooms: []string{devRoom},
		Lifetime: 24 * time.Hour,
	}, token.Options{ShortSecrets: true}) // that of `livekit-server --dev` is short
}

// operator is the client.TokenSource of dev itself, which asks the nodes for their state.
func (a *devAuth) operator(context.Context) (string, error) { return a.sign("dev", "operator") }

// suggest prints the tokens of two people, and commands to try with them.
func (a *devAuth) suggest(b *strings.Builder, servers string) {
	ada, errAda := a.sign("ada", "host")
	bob, errBob := a.sign("bob", "guest")
	if err := errors.Join(errAda, errBob); err != nil {
		fmt.Fprintf(b, "\nThere are no tokens: %v\n", err) // somebody has changed the keys file
		return
	}
	fmt.Fprintf(b, `
Clients need a token. Ada is the host of the room %[3]s, and Bob is a guest. Paste this into another terminal:

  export CONCLAVE_SERVER=%[2]s
  export ADA=%[4]s
  export BOB=%[5]s

Then try there:

  CONCLAVE_TOKEN=$ADA %[1]s put %[3]s spotlight '"ada"' --open 5m
  CONCLAVE_TOKEN=$BOB %[1]s get %[3]s spotlight
  CONCLAVE_TOKEN=$BOB %[1]s room end %[3]s
  %[1]s get %[3]s spotlight

The third command is forbidden, because Bob is no host. The last one has no token. Tokens are valid for 24 hours. Here
is another one, for an operator, who may see the nodes:

  export CONCLAVE_TOKEN=$(%[1]s token new --keys '%[6]s' --key %[7]s --user eve --role operator)
  %[1]s cluster status

This prints a link to the console, %[8]s/console/, with a token for one hour:

  %[1]s console --keys '%[6]s' --key %[7]s --print
`, cli.CommandName(), servers, devRoom, ada, bob, a.keys, devKey, strings.Split(servers, ",")[0])
}
