package token

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"conclave/internal/usertext"
)

const minSecret = 32 // bytes

// useSecret takes the content of a secret's file or variable. Nobody can tell whether the backend signs with the quotes
// or the byte-order mark in it, so a token may fit any reading that is long enough. Sign uses the cleanest one.
func (k *key) useSecret(content []byte, shortSecrets bool) error {
	raw := string(bytes.TrimRight(content, "\r\n"))
	readings := []string{raw}
	if decoded, err := usertext.Decode(content); err == nil { // any bytes are a valid secret, so there is no refusal
		text := strings.ReplaceAll(string(decoded), "\r\n", "\n")
		readings = slices.Compact([]string{usertext.Unquote(text), usertext.Trim(text), raw})
	} else {
		k.warning = "the secret is not UTF-8, so its bytes count as they are; " +
			"if it is text, save it as UTF-8"
	}
	clean := readings[0]
	if strings.HasPrefix(clean, WebhookPrefix) {
		return k.useWebhookSecret(clean)
	}
	if strings.Contains(clean, WebhookPrefix) { // as a secret for tokens, the receiver could guess it
		return errors.New("something stands before " + WebhookPrefix + ": keep only the value")
	}
	tooShort := func(secret string) bool { return len(secret) < minSecret && !shortSecrets }
	readings = slices.DeleteFunc(readings, tooShort)
	switch {
	case strings.HasPrefix(clean, "-----BEGIN"):
		return errors.New("the secret is a PEM file; for a public key, use public_file")
	case clean == "" || len(readings) == 0:
		return fmt.Errorf("the secret has %d bytes; want %d or more, for example from: openssl rand -hex 32",
			len(clean), minSecret)
	case tooShort(clean):
		k.warning = fmt.Sprintf("the secret counts only with its quotes, spaces or encoding: "+
			"without them it has %d bytes, fewer than %d", len(clean), minSecret)
	case moreThanSecret.MatchString(clean), strings.HasPrefix(clean, k.ID+": "):
		k.warning = "a name or a comment seems to be part of the secret: keep only the value"
	}
	for _, secret := range readings {
		k.secrets.Keys = append(k.secrets.Keys, []byte(secret))
	}
	k.method, k.material = "HS256", []byte(readings[0])
	return nil
}

var moreThanSecret = regexp.MustCompile(`^(export )?[A-Z_]*(SECRET|KEY)[A-Z_]* ?=.|(^|\s)# `)
