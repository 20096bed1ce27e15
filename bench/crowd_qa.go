package main

import (
	"crypto/rand"
	"os"
	"path/filepath"

	"conclave/access/token"
)

// qaKeys is the keys file of the load "qa", whose host has a role and whose results go to a webhook.
const qaKeys = `keys:
  - {id: bench, secret_file: secret, roles: [operator, guest, host]}
  - {id: results, secret_file: results}`

// prepareQA replaces the keys file, and gives the crowd what the load "qa" needs.
func (b *crowdBench) prepareQA(keys string, sign func(user, role string) (string, error)) (err error) {
	for path, text := range map[string]string{
		keys: qaKeys, filepath.Join(b.work, "results"): token.WebhookPrefix + (rand.Text() + rand.Text())[:44],
	} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			return err
		}
	}
	b.crowd.WebhookKey = "results"
	b.crowd.HostToken, err = sign("host", "host")
	return err
}
