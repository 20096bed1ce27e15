package setup

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"conclave/cmd/conclave/internal/backupfile"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/declared"
	"conclave/internal/usertext"
)

// addCredentials saves the variables with which the nodes reach a store. The service manager reads that file, so only
// its owner needs to.
func (f files) addCredentials(store string) error {
	f[backupsEnv] = []byte("# The AWS_* variables for an s3:// URL in backup-dir. Restart the node after a change.\n")
	if store == "" {
		return nil
	}
	if !backupfile.IsURL(store) {
		return errors.New("--backups: want s3://BUCKET/PREFIX; for another directory, edit backup-dir in " + settingsFile)
	}
	if _, err := backupfile.OpenStore(store); err != nil {
		return fmt.Errorf("--backups: %w", err)
	}
	if os.Getenv("AWS_SESSION_TOKEN") != "" ||
		os.Getenv("AWS_ACCESS_KEY_ID") == "" && os.Getenv("AWS_EC2_METADATA_DISABLED") != "false" {
		return errors.New("--backups: the nodes need a key that does not expire, in AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY, and no AWS_SESSION_TOKEN")
	}
	for _, name := range strings.Fields(`AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY AWS_REGION AWS_DEFAULT_REGION
		AWS_ENDPOINT_URL AWS_ENDPOINT_URL_S3 AWS_EC2_METADATA_DISABLED`) {
		if value := os.Getenv(name); strings.ContainsAny(value, "'\r\n") {
			return fmt.Errorf("--backups: %s contains a quote or a line break", name)
		} else if value != "" {
			f[backupsEnv] = fmt.Appendf(f[backupsEnv], "%s='%s'\n", name, value)
		}
	}
	return nil
}

// variableLine matches a variable as people write it for a shell or for Compose.
var variableLine = regexp.MustCompile(`^(?:export\s+)?(AWS_\w+)\s*=\s*('[^']*'|"[^"]*"|.*?)(?:\s+#.*)?$`)

// readCredentials returns the variables of backups.env. It rewrites them in the one form that systemd, Compose and a
// shell all read alike, so that new machines get the values that were verified here.
func (f files) readCredentials() (map[string]string, error) {
	text, err := f.text(backupsEnv)
	if err != nil || len(text) == 0 {
		return nil, err
	}
	variables := map[string]string{}
	lines := strings.Split(strings.ReplaceAll(string(text), "\r", "\n"), "\n")
	for i, line := range lines {
		if m := variableLine.FindStringSubmatch(usertext.Trim(line)); m != nil {
			value := usertext.Unquote(m[2])
			if variables[m[1]] = value; !strings.Contains(value, "'") {
				lines[i] = m[1] + "='" + value + "'"
			}
		}
	}
	f[backupsEnv] = []byte(strings.Join(lines, "\n"))
	return variables, nil
}

// useCredentials gives this process the variables of the nodes. Those of the operator's own account must neither spoil
// their key nor take precedence over their endpoint.
func (f files) useCredentials() error {
	variables, err := f.readCredentials()
	for name, rival := range map[string]string{
		"AWS_ACCESS_KEY_ID": "AWS_SESSION_TOKEN", "AWS_ENDPOINT_URL": "AWS_ENDPOINT_URL_S3",
		"AWS_DEFAULT_REGION": "AWS_REGION",
	} {
		if variables[name] != "" {
			err = errors.Join(err, os.Unsetenv(rival))
		}
	}
	for name, value := range variables {
		err = errors.Join(err, os.Setenv(name, value))
	}
	return err
}

// restoreCommand makes `conclave init restore`.
func restoreCommand() *cobra.Command {
	var out, caKey string
	cmd := &cobra.Command{
		Use:   "restore [URL]",
		Short: "Write the directories of all machines again, set to restore a backup from object storage",
		Long: `Run this in your private copy after all machines were lost. It verifies the newest backup
in the bucket of backup-dir, or the one at URL, and writes a directory for each machine.
When all of them run, one node restores the backup, and the others join it.`,
		Example: `  conclave init restore`,
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			d, err := readDirectory(".")
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			s, err := d.files.settings()
			if err = errors.Join(err, d.files.useCredentials()); err != nil {
				return &cli.UsageError{Err: err}
			}
			if _, err := declared.Read(existing(policyFile), existing(webhooksDir), io.Discard); err != nil {
				return cli.Usagef("%w; fix the file, because the nodes would not start with it", err)
			}
			location := append(args, s.Backups)[0]
			if !backupfile.IsURL(location) {
				return cli.Usagef("name an s3:// URL. To restore a file, see \"Restore servers of init\" in docs/backups.md")
			}
			backup, err := backupfile.Find(cmd.Context(), location, backupfile.WarnOn(cmd.ErrOrStderr()))
			if err != nil {
				return err
			}
			p, err := d.planRestore(backup.Location, out, caKey)
			if err == nil {
				err = p.write()
			}
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			cli.PrintLine(cmd.OutOrStdout(), "The nodes will restore %s, which has %d rooms.", backup.Location, backup.Rooms)
			return p.printNextSteps(cmd.OutOrStdout())
		},
	}
	cmd.Flags().StringVar(&out, "out", "restored", "the `directory` in which to create the directories")
	cmd.Flags().StringVar(&caKey, "ca-key", "", CAKeyUsage)
	return cmd
}

// planRestore leaves this directory as it is. The new machines reach each other by their host names, because private
// addresses are lost with the old ones.
func (d *directory) planRestore(backup, out, caKey string) (*plan, error) {
	lost, err := d.files.members()
	if err != nil {
		return nil, err
	}
	if len(lost.urls) == 1 && len(lost.peers) > 2 { // a load balancer
		return nil, fmt.Errorf("the cluster had %d machines, but %s names only %s: list the URL of each new machine there",
			len(lost.peers), cli.OperatorFile, lost.urls[0])
	}
	all := members{peers: lost.hosts(), urls: lost.urls}
	p, err := d.planCopies(all.hosts(), all, out, caKey)
	if err != nil {
		return nil, err
	}
	for _, m := range p.Machines {
		if err := errors.Join(m.files.setMembers(all), m.files.set(settingsFile, "restore", quote(backup))); err != nil {
			return nil, err
		}
	}
	return p, nil
}
