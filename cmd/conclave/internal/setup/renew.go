package setup

import (
	"cmp"
	"errors"
	"path/filepath"
	"time"

	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
)

// CAKeyUsage is the help of the flag --ca-key.
const CAKeyUsage = "the `file` with the key of the cluster's CA; default: ca.key in the directory of init, or beside it"

// NodeOf returns the id of the node whose directory init has written, or "" if this is another kind of directory.
func NodeOf(root string) string {
	if !cli.Exists(filepath.Join(root, nodeCertFile)) {
		return ""
	}
	d, err := readDirectory(root)
	if err != nil {
		return ""
	}
	s, _ := d.files.settings() // the id is empty if the file cannot be parsed
	return s.ID
}

// Renew replaces the node's certificate in a directory of init. hosts are nil to keep those that it has. trusted has
// further CAs. It returns the new file's path, and when the certificate expires.
func Renew(root, caKey string, hosts []string, trusted []byte) (path string, expires time.Time, err error) {
	d, err := readDirectory(root)
	if err != nil {
		return "", expires, err
	}
	ca, err := d.authority(caKey)
	if err != nil {
		return "", expires, err
	}
	if !d.trusts(ca) {
		return "", expires, errors.New("the node does not trust this CA yet, so it would lose the other nodes: first " +
			"renew every node's certificate with the old CA, and pass the new ca.crt in --trust")
	}
	s, err := d.files.settings()
	if err != nil {
		return "", expires, err
	}
	if hosts == nil {
		hosts = []string{cmp.Or(s.Domain, "localhost")}
		if old, err := cert.Hosts(d.files[nodeCertFile]); err == nil {
			hosts = old
		}
	}
	if d.files[nodeCertFile], err = ca.IssueLasting(s.ID, hosts, trusted, time.Now()); err != nil {
		return "", expires, err
	}
	if d.files[trustedFile], err = ca.Trusted(trusted); err != nil {
		return "", expires, err
	}
	_, err = d.save()
	return filepath.Join(root, nodeCertFile), ca.Expires(), err
}
