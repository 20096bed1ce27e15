package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// leakedKeys returns the ids in the file beside the keys file. A backup from before the leak lacks their revocation.
func (o *serveOptions) leakedKeys() (ids []string, err error) {
	if o.keys == "" {
		return nil, nil
	}
	text, err := usertext.ReadFile(filepath.Join(filepath.Dir(o.keys), cli.LeakedKeysFile))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for i, line := range strings.Split(strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(text)), "\n") {
		line, _, _ = strings.Cut(line, "#")
		id := usertext.Unquote(line)
		// Revoking a misread id would leave the real key valid, in silence.
		if strings.ContainsFunc(id, unicode.IsControl) || id == usertext.Trim(line) && strings.ContainsAny(id, " ,;") {
			err = cmp.Or(err, fmt.Errorf("line %d of %s is not one key id: write one on each line, in quotes if it has a "+
				"space or a comma, and save the whole file as UTF-8", i+1, cli.LeakedKeysFile))
		} else if id != "" {
			ids = append(ids, id)
		}
	}
	return ids, err
}

// revokeLeakedKeys revokes the listed keys that the cluster still accepts. It returns a warning if it cannot.
func (c *checker) revokeLeakedKeys(ctx context.Context) string {
	ids, err := c.o.leakedKeys()
	if ids = slices.DeleteFunc(ids, c.node.View().KeyLeaked); len(ids) > 0 {
		err = cmp.Or(c.revoke(ctx, ids), err)
	}
	if err != nil && ctx.Err() == nil {
		return fmt.Sprintf("the keys in %s are not revoked: %v", cli.LeakedKeysFile, err)
	}
	return ""
}

func (c *checker) revoke(ctx context.Context, ids []string) error {
	h, closeAll, err := localClient(c.front)
	if err != nil {
		return err
	}
	defer closeAll()
	for _, id := range ids {
		if _, err := h.Revoke(ctx, wire.Revoke{Key: id, Leaked: true, Force: true}); err != nil {
			return err
		}
		c.log.Warn("revoked a key that is listed in "+cli.LeakedKeysFile, "key", id)
	}
	return nil
}

// revokedKeys returns advice about each key in the keys file whose tokens the cluster refuses for good.
func (c *checker) revokedKeys() (advice []string) {
	if c.keys == nil {
		return nil
	}
	for _, k := range c.keys.Keys() {
		if !c.node.View().KeyLeaked(k.ID) {
			continue
		}
		replace := "replace it by a key with a new id"
		if c.o.ofInit() {
			replace = "run conclave init rotate-key " + k.ID + " --leaked, and copy the files to every machine"
		}
		advice = append(advice, fmt.Sprintf("the key %s in the keys file is revoked for good, so its tokens are refused: "+
			"%s. If it has not leaked, run conclave policy unrevoke --key %[1]s instead", k.ID, replace))
	}
	return advice
}
