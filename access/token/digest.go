package token

import (
	"crypto/sha256"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"slices"
)

// Digest returns a short text that is the same for verifiers with the same keys. The order in the file, its comments,
// and where secrets are kept do not count. It has 32 bits of a hash, so it tells less of a secret than any token does.
func (v *Verifier) Digest() string {
	var all []string
	for _, k := range v.current().keys {
		entry := *k
		entry.SecretFile, entry.SecretEnv, entry.PublicFile = "", "", ""
		entry.Rooms, entry.Roles = slices.Sorted(slices.Values(k.Rooms)), slices.Sorted(slices.Values(k.Roles))
		material := k.material
		if public, err := x509.MarshalPKIXPublicKey(material); err == nil {
			material = public
		}
		text, _ := json.Marshal([]any{&entry, material}) // of texts and bytes: cannot fail
		all = append(all, string(text))
	}
	slices.Sort(all)
	return fmt.Sprintf("%.4x", sha256.Sum256(fmt.Append(nil, all)))
}

// Problem returns why the keys file cannot be used, or nil. The keys that were read last stay in use meanwhile.
func (v *Verifier) Problem() error {
	_, err := readKeyring(v.path, v.opts.ShortSecrets)
	return err
}
