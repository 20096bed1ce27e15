package setup

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/cli"
)

const (
	keysFile   = cli.NodeDir + "/keys.yaml"
	leakedFile = cli.NodeDir + "/" + cli.LeakedKeysFile
)

// rotateKeyCommand makes `conclave init rotate-key`.
func rotateKeyCommand() *cobra.Command {
	var leaked bool
	cmd := &cobra.Command{
		Use:   "rotate-key ID",
		Short: "Replace the key of the app, of the operator or of the webhooks",
		Long: `Add a key with a new id to the keys file of the current directory, with the same restrictions
as the key ID, and write it into app.env or conclave-operator.yaml. Then copy the files to
every machine.

The old key stays, so its tokens and peers keep working. With --leaked it is removed, and
listed in node/leaked-keys, so that the nodes revoke it for good, also after a restore.

The key webhooks keeps its id, and gets a new secret. Deliveries are retried until the
receiver has that secret too.`,
		Example: `  conclave init rotate-key app
  conclave init rotate-key operator --leaked`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := readDirectory(".")
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			variables, err := d.files.rotateKey(args[0], leaked)
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			changed, err := d.save()
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			out := cmd.OutOrStdout()
			printChanged(out, changed)
			changed = slices.DeleteFunc(changed, func(name string) bool { return name == appEnvFile })
			cli.PrintLine(out, "Copy these files to every machine: %s.", strings.Join(changed, ", "))
			if variables != "" {
				fmt.Fprintf(out, "Then give your app's backend:\n\n%s", variables)
			}
			if others := d.files.generations(args[0]); leaked && len(others) > 1 {
				cli.PrintLine(cmd.ErrOrStderr(), "warning: these keys remain valid: %s. If one of them has leaked, repeat "+
					"this with its id", strings.Join(others, ", "))
			}
			return nil
		},
	}
	cmd.Flags().BoolVar(&leaked, "leaked", false,
		"remove the old key from the keys file, and have the nodes revoke it for good")
	return cmd
}

// keyEntry matches the line of a key. Its groups are the text before the id, the id, the text before the file's name,
// that name, and the rest.
func keyEntry(idPattern string) *regexp.Regexp {
	return regexp.MustCompile(`(?m)^( *- *\{ *id: *)(` + idPattern + `)( *, *(?:secret|public)_file: *)([\w.-]+)( *[,}].*)$\n?`)
}

// generationOf splits an id such as app-2.
func generationOf(id string) (base string, number int) {
	m := regexp.MustCompile(`^(.+)-(\d{1,6})$`).FindStringSubmatch(id)
	if m == nil {
		return id, 1
	}
	number, _ = strconv.Atoi(m[2]) // it has only digits
	return m[1], number
}

// generations returns the ids in the keys file that differ from an id only in their number.
func (f files) generations(id string) (ids []string) {
	base, _ := generationOf(id)
	text, _ := f.text(keysFile) // rotateKey reports the error
	for _, m := range keyEntry(regexp.QuoteMeta(base)+`(?:-\d+)?`).FindAllSubmatch(text, -1) {
		ids = append(ids, string(m[2]))
	}
	return ids
}

// rotateKey adds the successor of a key, and returns the app's variables that change. It has a new id, so that the old
// one can be revoked for good.
func (f files) rotateKey(old string, leaked bool) (variables string, err error) {
	text, err := f.text(keysFile)
	if err != nil {
		return "", err
	}
	entry := keyEntry(regexp.QuoteMeta(old))
	at := entry.FindSubmatchIndex(text)
	if others := f.generations(old); at == nil && len(others) > 0 {
		return "", fmt.Errorf("%s has no key %s, but it has %s", keysFile, old, strings.Join(others, " and "))
	}
	base, number := generationOf(old)
	public := at != nil && bytes.Contains(text[at[6]:at[7]], []byte("public"))
	if at == nil || public && base != "operator" || !regexp.MustCompile(`^[\w-]+$`).MatchString(old) {
		return "", fmt.Errorf("%s has no key for tokens in a line like - {id: %s, secret_file: …}: check the id, or "+
			"add the new key by hand", keysFile, old)
	}
	if old == "webhooks" { // the webhooks in the cluster name this id
		secret := webhookSecret()
		f[cli.NodeDir+"/"+string(text[at[8]:at[9]])] = []byte(secret + "\n")
		return f.setVariable("CONCLAVE_WEBHOOK_SECRET", secret), nil
	}
	id, suffix := "", ".secret"
	if public {
		suffix = ".pub"
	}
	for id == "" || f[cli.NodeDir+"/"+id+suffix] != nil { // the files of removed keys stay, so no id returns
		number++
		id = fmt.Sprintf("%s-%d", base, number)
	}
	line, rest := entry.Expand(nil, []byte("${1}"+id+"${3}"+id+suffix+"${5}\n"), text, at), text[at[0]:]
	if leaked {
		listed, err := f.text(leakedFile)
		if err != nil {
			return "", err
		}
		rest, f[leakedFile] = text[at[1]:], slices.Concat([]byte(old+"\n"), listed)
	}
	f[keysFile] = slices.Concat(text[:at[0]], line, rest)
	if public {
		return "", errors.Join(f.addOperatorKey(id), f.set(cli.OperatorFile, "operator-key", id+".key"))
	}
	secret := hex.EncodeToString(randomSecret())
	f[cli.NodeDir+"/"+id+suffix] = []byte(secret + "\n")
	return f.setVariable("CONCLAVE_KEY", id) + f.setVariable("CONCLAVE_SECRET", secret), nil
}
