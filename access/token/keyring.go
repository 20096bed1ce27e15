package token

import (
	"bytes"
	"cmp"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/rsa"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/MicahParks/keyfunc/v3"
	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"
	"github.com/golang-jwt/jwt/v5"

	"conclave/access"
	"conclave/internal/usertext"
)

// The formats of other vendors' tokens.
const (
	formatLiveKit = "livekit"
	formatHMS     = "100ms"
)

// key is an entry of the keys file, and what was read for it. It is immutable.
type key struct {
	ID         string   `yaml:"id"`
	SecretFile string   `yaml:"secret_file"` // relative to the folder of the keys file
	SecretEnv  string   `yaml:"secret_env"`
	PublicFile string   `yaml:"public_file"`
	Issuer     string   `yaml:"issuer"`
	JWKS       string   `yaml:"jwks"`
	Audience   string   `yaml:"audience"`
	Format     string   `yaml:"format"`  // "", formatLiveKit or formatHMS
	Profile    string   `yaml:"profile"` // of the sessions that tokens of 100ms start
	Rooms      []string `yaml:"rooms"`   // nil: any
	Roles      []string `yaml:"roles"`   // nil: any except operator

	// Claims says how to read a login service's tokens: "aud" names the claim that has the audience, and "role" and
	// "profile" are "" if that claim is ignored. omitempty keeps the digest of other entries as in earlier releases.
	Claims map[string]string `yaml:"claims" json:",omitempty"`

	method   string                 // the only algorithm of the key; "" for a fetched key set, whose keys name theirs
	material any                    // a public key, or the []byte of the secret that signs
	secrets  jwt.VerificationKeySet // all readings of the secret
	warning  string                 // what is doubtful about the entry
	set      keyfunc.Keyfunc        // of JWKS

	signsWebhooks bool // material is its secret, and no token counts
}

// name is what identifies the key to operators.
func (k *key) name() string {
	if k.JWKS != "" {
		return k.Issuer
	}
	return k.ID
}

// allows reports whether the key may sign tokens with a role. An operator's role must be listed.
func (k *key) allows(role string) bool {
	if k.Roles == nil {
		return role != access.Operator
	}
	return role == "" || slices.Contains(k.Roles, role)
}

// defaultRole returns the role of a token that names none, or "" if the key does not determine one.
func (k *key) defaultRole() string {
	if len(k.Roles) != 1 || k.Roles[0] == access.Server || k.Roles[0] == access.Operator {
		return ""
	}
	return k.Roles[0]
}

// bounds are the rooms that tokens of the key may be for.
func (k *key) bounds() []string {
	if k.Rooms == nil {
		return []string{"*"}
	}
	return k.Rooms
}

// keyring is a keys file. read are the contents of all files that it was made of, to see when they change.
type keyring struct {
	keys []*key
	read [][]byte

	verified cache
}

// readKeyring reads a keys file and the files that it names. Errors name the entry, and never show a secret.
func readKeyring(path string, shortSecrets bool) (*keyring, error) {
	return readKeys(path, shortSecrets, func(*key) bool { return true })
}

// SecretVariables returns the environment variables that a keys file names. A file that cannot be read names none.
func SecretVariables(path string) (names []string) {
	_, _ = readKeys(path, false, func(k *key) bool {
		names = append(names, k.SecretEnv)
		return false
	})
	return names
}

// readKeys checks all entries of a keys file, but loads and returns only the wanted ones.
func readKeys(path string, shortSecrets bool, wanted func(*key) bool) (*keyring, error) {
	text, err := usertext.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("read the keys: %w", err)
	}
	var file struct {
		Keys []*key `yaml:"keys"`
	}
	document, err := parseKeys(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var written map[string][]map[string]any
	if err := cmp.Or(yaml.NodeToValue(document, &file), yaml.NodeToValue(document, &written)); err != nil {
		return nil, fmt.Errorf("%s: %s has a value of a wrong type; keys, rooms and roles are lists, such as [a, b], "+
			"and claims is a map, such as {aud: azp}", path, lineOf(err))
	}
	if len(file.Keys) == 0 {
		return nil, fmt.Errorf("%s: keys: want at least one", path)
	}
	ring := &keyring{read: [][]byte{text}}
	names := map[string]bool{}
	for i, k := range file.Keys {
		at := fmt.Sprintf("%s: keys[%d]", path, i)
		if k == nil {
			return nil, fmt.Errorf("%s: empty", at)
		}
		if err := k.check(); err != nil {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		if at += " (" + k.name() + ")"; names[k.name()] {
			return nil, fmt.Errorf("%s: another key has the same id", at)
		}
		if names[k.name()] = true; !wanted(k) {
			continue
		}
		content, err := k.load(filepath.Dir(path), shortSecrets)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", at, err)
		}
		for _, bound := range []string{"rooms", "roles"} {
			if value, named := written["keys"][i][bound]; named && value == nil {
				return nil, fmt.Errorf("%s: %s has no value: write a list, or leave the line out to allow all", at, bound)
			}
		}
		if _, named := written["keys"][i]["profile"]; named && k.JWKS != "" && !k.ignores("profile") {
			return nil, fmt.Errorf("%s: %s", at, misplacedProfile)
		}
		ring.keys, ring.read = append(ring.keys, k), append(ring.read, content)
	}
	return ring, nil
}

const misplacedProfile = `profile: "" has no effect at this indentation, so tokens could still choose their limits ` +
	`profile: indent it below claims, or write claims: {profile: ""}`

// keyMembers are the names that an entry of the keys file can have.
var keyMembers = []string{
	"id", "secret_file", "secret_env", "public_file", "issuer", "jwks", "audience", "format", "rooms", "roles", "profile",
	"claims",
}

// parseKeys parses a keys file, in which all values are text.
func parseKeys(text []byte) (ast.Node, error) {
	document, _, err := usertext.ParseYAML(text, usertext.AsWritten)
	if wrong, ok := errors.AsType[*usertext.YAMLError](err); ok {
		wrong.Detail = "" // it may repeat a secret
	}
	switch {
	case err != nil:
		return nil, err
	case document == nil:
		return nil, errors.New("keys: want at least one")
	}
	return document, checkMembers(document)
}

// checkMembers refuses members that do not exist. Somebody may have written a secret into the file, so that no error
// repeats what stands there: only where it is.
func checkMembers(document ast.Node) error {
	var file yaml.MapSlice
	if err := yaml.NodeToValue(document, &file, yaml.UseOrderedMap()); err != nil {
		return fmt.Errorf(`%s is not YAML, or no member of an object: the file must begin with "keys:"`, lineOf(err))
	}
	for _, m := range file {
		if m.Key != "keys" {
			return errors.New(`want one member, "keys", with a list such as keys: [{id: app, secret_file: app.secret}]`)
		}
		keys, _ := m.Value.([]any)
		for i, k := range keys {
			entry, _ := k.(yaml.MapSlice)
			for j, m := range entry {
				if name, ok := m.Key.(string); !ok || !slices.Contains(keyMembers, name) {
					return fmt.Errorf("keys[%d]: member %d does not exist; there are %s", i, j+1,
						strings.Join(keyMembers, ", "))
				}
			}
		}
	}
	return nil
}

// lineOf returns where an error of the YAML library is. The rest of its text may repeat the file.
func lineOf(err error) string {
	if at := regexp.MustCompile(`^\[(\d+):`).FindStringSubmatch(yaml.FormatError(err, false, false)); at != nil {
		return "line " + at[1]
	}
	return "the file"
}

// check looks at the members of an entry alone.
func (k *key) check() error {
	sources := 0
	for _, source := range []string{k.SecretFile, k.SecretEnv, k.PublicFile, k.JWKS} {
		if source != "" {
			sources++
		}
	}
	switch {
	case sources != 1:
		return errors.New("want one of secret_file, secret_env, public_file and jwks")
	case k.JWKS == "" && !isName(k.ID):
		return errors.New("id: want 1 to 256 bytes")
	case k.JWKS == "" && k.Issuer != "":
		return errors.New("issuer: belongs to jwks; other keys are found by their id")
	case k.JWKS != "" && (k.ID != "" || k.Issuer == "" || k.Audience == ""):
		return errors.New("jwks: wants issuer and audience, and no id")
	case k.JWKS != "" && !isSafeURL(k.JWKS):
		return errors.New("jwks: want an https URL; http only to this machine")
	case k.Format != "" && k.Format != formatLiveKit && k.Format != formatHMS:
		return fmt.Errorf("format: want livekit or 100ms, or leave it out, got %q", k.Format)
	case k.Profile != "" && k.Format != formatHMS:
		return errors.New("profile: belongs to format: 100ms")
	case k.Format == formatHMS && k.SecretFile == "" && k.SecretEnv == "":
		return errors.New("format: 100ms's tokens are signed with a secret")
	case k.Format == formatLiveKit && k.SecretFile == "" && k.SecretEnv == "":
		return errors.New("format: LiveKit's tokens are signed with a secret")
	case k.Rooms != nil && (len(k.Rooms) == 0 || !areRooms(k.Rooms)):
		return errors.New(`rooms: want rooms, or prefixes with "*"`)
	case k.Roles != nil && len(k.Roles) == 0:
		return errors.New("roles: the list is empty")
	}
	for _, role := range k.Roles {
		if !access.IsRole(role) {
			return fmt.Errorf("roles: %q is no role: want 1 to 64 letters, digits and ._~-", role)
		}
	}
	return k.checkClaims()
}

// claimSettings lists the fields that an entry's claims may have, each with its allowed values.
var claimSettings = map[string][]string{
	"aud": {"aud", "azp", "client_id"}, "role": {"role", ""}, "profile": {"profile", ""},
}

func (k *key) checkClaims() error {
	if k.Claims != nil && k.JWKS == "" {
		return errors.New("claims: belongs to jwks")
	}
	for name, value := range k.Claims {
		if !slices.Contains(claimSettings[name], value) {
			return errors.New(`claims: aud can be aud, azp or client_id, and role and profile can be "", which ignores them`)
		}
	}
	if k.ignores("role") && k.Roles != nil && k.defaultRole() == "" {
		return errors.New(`roles: want exactly one, other than server and operator, for the users of claims: {role: ""}`)
	}
	return nil
}

// ignores reports whether the entry switches a claim off.
func (k *key) ignores(claim string) bool {
	name, ok := k.Claims[claim]
	return ok && name == ""
}

// isSafeURL reports whether nobody on the way can change what the URL gives.
func isSafeURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil || u.Host == "" {
		return false
	}
	ip, err := netip.ParseAddr(u.Hostname())
	return u.Scheme == "https" || u.Scheme == "http" && (u.Hostname() == "localhost" || err == nil && ip.IsLoopback())
}

var variableForm = regexp.MustCompile(`^([A-Z_][A-Z0-9_]*|[a-z_]+)$`)

// load reads a secret or public key, and returns the content of its file or variable.
func (k *key) load(dir string, shortSecrets bool) (content []byte, err error) {
	switch {
	case k.SecretEnv != "":
		text, ok := os.LookupEnv(k.SecretEnv)
		if !ok && !variableForm.MatchString(k.SecretEnv) { // it may be the secret itself
			return nil, errors.New("secret_env: the environment has no such variable; want its name, without $")
		}
		if content = []byte(text); !ok {
			return nil, fmt.Errorf("secret_env: the environment has no variable %s", k.SecretEnv)
		}
	case k.SecretFile != "":
		content, err = usertext.ReadRaw(within(dir, k.SecretFile))
	case k.PublicFile != "":
		if content, err = usertext.ReadPEM(within(dir, k.PublicFile)); err == nil {
			k.method, k.material, err = parsePublicKey(content)
		}
		return content, err
	default:
		return nil, nil // the Verifier fetches it
	}
	if err != nil {
		return nil, err
	}
	return content, k.useSecret(content, shortSecrets)
}

func within(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// parsePublicKey reads a public key in PEM. Its type fixes the algorithm.
func parsePublicKey(text []byte) (method string, public any, err error) {
	block, _ := pem.Decode(text)
	if block == nil || block.Type != "PUBLIC KEY" {
		return "", nil, errors.New("public_file: want a PEM file with a PUBLIC KEY, as of: openssl pkey -pubout")
	}
	if public, err = x509.ParsePKIXPublicKey(block.Bytes); err != nil {
		return "", nil, fmt.Errorf("public_file: %w", err)
	}
	method, err = methodOf(public)
	return method, public, err
}

func methodOf(public any) (method string, err error) {
	switch public := public.(type) {
	case *rsa.PublicKey:
		if public.N.BitLen() < 2048 {
			return "", fmt.Errorf("an RSA key of %d bits is too weak: want 2048 or more", public.N.BitLen())
		}
		return "RS256", nil
	case *ecdsa.PublicKey:
		if method := map[int]string{
			256: "ES256", 384: "ES384", 521: "ES512",
		}[public.Curve.Params().BitSize]; method != "" {
			return method, nil
		}
	case ed25519.PublicKey:
		return "EdDSA", nil
	}
	return "", errors.New("want an RSA, ECDSA or Ed25519 key")
}

// find returns the key that a token names: by its issuer, its key id, or, for LiveKit and for libraries that cannot set
// a key id, by the issuer as an id. It returns nil if there is none.
func (r *keyring) find(issuer, kid string) *key {
	for _, k := range r.keys {
		if k.JWKS != "" && k.Issuer == issuer {
			return k
		}
	}
	if kid == "" {
		kid = issuer
	}
	for _, k := range r.keys {
		if k.JWKS == "" && k.ID == kid {
			return k
		}
	}
	return nil
}

// same reports whether two keyrings were read from the same contents.
func (r *keyring) same(other *keyring) bool {
	return other != nil && slices.EqualFunc(r.read, other.read, bytes.Equal)
}
