package commands

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
	"conclave/cmd/conclave/internal/setup"
	"conclave/internal/usertext"
)

// authorityFile has the key that signs the nodes' certificates, trustedFile what clients need to know the nodes.
const (
	authorityFile = "ca.key"
	trustedFile   = "ca.crt"
)

// newCert makes `conclave cert`.
func newCert() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cert",
		Short: "Create the certificates for mutual TLS (mTLS) between nodes",
		Args:  cobra.NoArgs,
		RunE:  func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(newCertNew())
	return cmd
}

func newCertNew() *cobra.Command {
	var (
		nodes, hosts        []string
		out, cluster, trust string
		caKey               string
	)
	cmd := &cobra.Command{
		Use:   "new --nodes ID[,ID…]",
		Short: "Write a certificate file for each node",
		Long: `Write a file ID.pem for each node. It contains the node's certificate, which is valid
for a year, its private key, and the certificate authority (CA) that it trusts. Copy
each file only to its own node, and start the node with --cert ID.pem.

Clients verify the nodes with ` + trustedFile + `, which is public. --hosts lists the
names and addresses that they connect to.

If the directory has no ` + authorityFile + `, a new CA is created and written there.
Anyone who has that file can add nodes and read all data, so store it safely. You need
it again to add nodes, and to renew their certificates before they expire.

To rotate the CA, let the nodes trust both for a while: create the new one in another
directory, and pass its ` + trustedFile + ` to --trust.

In a directory that conclave init has written, the command needs no flags. It replaces
node/node.pem with a certificate that is valid for as long as the CA.`,
		Example: `  conclave cert new --nodes n1,n2,n3 --hosts '*.conclave.internal' --out certs`,
		Args:    cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			own := setup.NodeOf(out)
			renews := own != "" && (len(nodes) == 0 || slices.Equal(nodes, []string{own}))
			if caKey != "" && !renews {
				return cli.Usagef("--ca-key is for a directory of conclave init; elsewhere, %s must be in --out",
					authorityFile)
			}
			if len(nodes) == 0 && !renews {
				return cli.Usagef("--nodes is missing: name the ids of the nodes, such as n1,n2,n3")
			}
			var trusted []byte
			if trust != "" {
				var err error
				if trusted, err = usertext.ReadPEM(trust); err != nil {
					return cli.Usagef("--trust: %w", err)
				}
			}
			if renews {
				path, expires, err := setup.Renew(out, caKey, hosts, trusted)
				if err != nil {
					return &cli.UsageError{Err: err}
				}
				line, err := describeCertificate(path, own, expires)
				if err != nil {
					return err
				}
				cli.PrintLine(cmd.OutOrStdout(), "%s", line)
				return nil
			}
			written, err := writeCertificates(out, cluster, cmd.Flags().Changed("cluster"), nodes, hosts, trusted,
				time.Now())
			for _, line := range written {
				fmt.Fprintln(cmd.OutOrStdout(), line)
			}
			if err != nil {
				return &cli.UsageError{Err: err}
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&nodes, "nodes", nil, "the `ids` of the nodes, as in serve --id")
	f.StringSliceVar(&hosts, "hosts", nil,
		"host `names` and addresses at which clients reach the nodes, besides localhost; default: those of the file "+
			"that is replaced")
	f.StringVar(&out, "out", ".", "the `directory` to write the files to")
	f.StringVar(&cluster, "cluster", "conclave",
		"the `name` of the cluster; nodes of different clusters reject each other")
	f.StringVar(&caKey, "ca-key", "", setup.CAKeyUsage)
	f.StringVar(&trust, "trust", "", "also trust the CA certificates in this `file`")
	return cmd
}

// writeCertificates writes the files of nodes into a folder, and of a new authority if it has none. It returns a line
// about each. Nothing is written if one of the nodes cannot have a file. hosts are nil if they were not given.
func writeCertificates(
	dir, cluster string, named bool, nodes, hosts []string, trusted []byte, now time.Time,
) (written []string, err error) {
	path := filepath.Join(dir, authorityFile)
	ca, text, err := authority(path, cluster, named, now)
	if err != nil {
		return nil, err
	}
	if err := checkTrusted(ca, dir, nodes); err != nil {
		return nil, err
	}
	files := make(map[string][]byte, len(nodes))
	for _, node := range nodes {
		its := hosts
		if replaced, err := usertext.ReadPEM(filepath.Join(dir, node+".pem")); hosts == nil && err == nil {
			// Without its hosts, a renewed certificate would be refused by clients.
			if its, err = cert.Hosts(replaced); err != nil {
				return nil, fmt.Errorf("%s.pem: %w", node, err)
			}
		}
		if files[node], err = ca.Issue(node, its, trusted, now); err != nil {
			return nil, err
		}
	}
	authorities, err := ca.Trusted(trusted)
	if err != nil {
		return nil, err
	}
	if err := cli.MakeDirs(dir, 0o700); err != nil {
		return nil, err
	}
	if text != nil {
		if err := cli.WriteSecret(path, text); err != nil {
			return nil, err
		}
		written = append(written,
			fmt.Sprintf("%s  the authority of cluster %s: put it away, no node needs it", path, ca.Cluster()))
	}
	path = filepath.Join(dir, trustedFile)
	if err := cli.ReplaceFile(path, authorities, 0o644); err != nil {
		return written, err
	}
	written = append(written, path+"  for clients, which know the nodes by it")
	until := now.AddDate(1, 0, 0)
	if ca.Expires().Before(until) {
		until = ca.Expires()
		written = append(written, "warning: the CA expires within a year: rotate it, as docs/tls.md describes")
	}
	for _, node := range nodes {
		path := filepath.Join(dir, node+".pem")
		if err := cli.WriteSecret(path, files[node]); err != nil {
			return written, err
		}
		line, err := describeCertificate(path, node, until)
		if err != nil {
			return written, err
		}
		written = append(written, line)
	}
	return written, nil
}

// describeCertificate returns the line about a node's file, with the names that it certifies.
func describeCertificate(path, node string, until time.Time) (string, error) {
	text, err := usertext.ReadPEM(path)
	if err != nil {
		return "", err
	}
	hosts, err := cert.Hosts(text)
	names := strings.Join(append(hosts, "localhost"), ", ")
	if hosts == nil {
		names = "localhost only (see --hosts)"
	}
	return fmt.Sprintf("%s  for node %s, until %s, valid for %s", path, node, until.Format(time.DateOnly), names), err
}

// checkTrusted refuses to replace files that were made with another CA. The nodes and clients that have them would
// trust no new certificate.
func checkTrusted(ca *cert.Authority, dir string, nodes []string) error {
	names := []string{trustedFile}
	for _, node := range nodes {
		names = append(names, node+".pem")
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		if text, err := usertext.ReadPEM(path); err == nil && !ca.IsIn(text) {
			return fmt.Errorf("%s belongs to another CA, so nothing was written: put the %s that made it into this "+
				"directory, or use another directory for a new CA", path, authorityFile)
		}
	}
	return nil
}

// authority reads an authority, or makes one if there is no file. text is what must be written then. named says that
// the user has chosen the cluster's name.
func authority(path, cluster string, named bool, now time.Time) (ca *cert.Authority, text []byte, err error) {
	stored, err := usertext.ReadPEM(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		if hasNodeFile(filepath.Dir(path)) {
			return nil, nil, fmt.Errorf("%s is not there, but files of nodes are: "+
				"they would not trust nodes of a new authority. "+
				"Bring %s back, or use another directory", path, authorityFile)
		}
		if ca, err = cert.NewAuthority(cluster, now); err == nil {
			text, err = ca.PEM()
		}
		return ca, text, err
	case err != nil:
		return nil, nil, err
	}
	if ca, err = cert.ParseAuthority(stored); err != nil {
		return nil, nil, fmt.Errorf("%s: %w", path, err)
	}
	if named && ca.Cluster() != cluster {
		return nil, nil, fmt.Errorf("%s is the authority of cluster %s, not of %s", path, ca.Cluster(), cluster)
	}
	return ca, nil, nil
}

// hasNodeFile reports whether a folder has the file of a node. It may also have public keys that sign tokens.
func hasNodeFile(dir string) bool {
	files, _ := os.ReadDir(dir)
	return slices.ContainsFunc(files, func(file fs.DirEntry) bool {
		if filepath.Ext(file.Name()) != ".pem" {
			return false
		}
		text, err := usertext.ReadPEM(filepath.Join(dir, file.Name()))
		return err != nil || !bytes.Contains(text, []byte("-----BEGIN PUBLIC KEY-----"))
	})
}
