package setup

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/cli"
)

const keysFile = cli.NodeDir + "/keys.yaml"

// rotateKeyCommand makes `conclave init rotate-key`.
func rotateKeyCommand() *cobra.Command {
	var leaked bool
	cmd := &cobra.Command{
		Use:   "rotate-key ID",
		Short: "Give the app a new secret for its tokens",
		Long: `Add a key with a new id and secret to the keys file of the current directory, with the same
restrictions as the key ID, and write it into app.env. Then copy the files to every machine.

The old key stays, so its tokens and peers keep working. If its secret has leaked, first run
conclave policy revoke --key ID --leaked, and pass --leaked here to remove it from the file.`,
		Example: `  conclave init rotate-key app`,
		Args:    cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := readDirectory(".")
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			id, secret, err := d.files.rotateKey(args[0], leaked)
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			changed, err := d.save()
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			out := cmd.OutOrStdout()
			printChanged(out, changed)
			fmt.Fprintf(out, "Copy node/%s.secret and %s to every machine. Then give your app's backend:\n\n"+
				"CONCLAVE_KEY=%[1]s\nCONCLAVE_SECRET=%[3]s\n", id, keysFile, secret)
			return nil
		},
	}
	cmd.Flags().BoolVar(&leaked, "leaked", false, "remove the old key from the keys file")
	return cmd
}

// rotateKey adds the successor of a key. It has a new id, so that the old one can be revoked for good.
func (f files) rotateKey(old string, remove bool) (id, secret string, err error) {
	text, err := f.text(keysFile)
	if err != nil {
		return "", "", err
	}
	entry := regexp.MustCompile(`(?m)^( *- *\{ *id: *)` + regexp.QuoteMeta(old) +
		`( *, *secret_file: *)[\w.-]+( *[,}].*)$\n?`)
	at := entry.FindSubmatchIndex(text)
	if at == nil || old == "webhooks" || !regexp.MustCompile(`^[\w-]+$`).MatchString(old) {
		return "", "", fmt.Errorf("%s has no key for tokens in a line like - {id: %s, secret_file: …}: check the id, or "+
			"add the new key by hand", keysFile, old)
	}
	base, number := old, 1
	if m := regexp.MustCompile(`^(.+)-(\d{1,6})$`).FindStringSubmatch(old); m != nil {
		base = m[1]
		number, _ = strconv.Atoi(m[2]) // it has only digits
	}
	for id == "" || f[cli.NodeDir+"/"+id+".secret"] != nil { // the secrets of removed keys stay, so no id returns
		number++
		id = fmt.Sprintf("%s-%d", base, number)
	}
	random := make([]byte, 33)
	rand.Read(random)
	secret = hex.EncodeToString(random)
	line := entry.Expand(nil, []byte("${1}"+id+"${2}"+id+".secret${3}\n"), text, at)
	rest := text[at[0]:]
	if remove {
		rest = text[at[1]:]
	}
	f[keysFile], f[cli.NodeDir+"/"+id+".secret"] = slices.Concat(text[:at[0]], line, rest), []byte(secret+"\n")
	f.setVariable("CONCLAVE_KEY", id)
	f.setVariable("CONCLAVE_SECRET", secret)
	return id, secret, nil
}
