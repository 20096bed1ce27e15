package setup

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
)

// The files of a machine's directory, with slashes. Only the owner can enter the directory. The service sees only
// cli.NodeDir, through a read-only mount, so the files in there are readable by whichever user it runs as.
const (
	settingsFile  = cli.NodeDir + "/conclave.yaml"
	nodeCertFile  = cli.NodeDir + "/node.pem"
	trustedFile   = cli.NodeDir + "/ca.crt"
	authorityFile = "ca.key"
	backupsEnv    = "backups.env"
	appEnvFile    = "app.env"
	unitFile      = "conclave.service"
	composeFile   = "compose.yaml"
)

// ignoreAll is the .gitignore of each directory, because init often runs in an app's repository.
const ignoreAll = "# This directory contains secrets.\n*\n"

// remoteParent is where the directories of a cluster are copied to on their machines.
const remoteParent = "/srv"

// files are the contents of a directory by their paths. A path that ends with a slash is an empty directory.
type files map[string][]byte

// plan is what init is about to write.
type plan struct {
	Machines []*machine
	Hosts    []string // of all nodes, including those that already run
	Compose  bool
	Image    string
	Policy   string   // the file that was copied; "" for the starter policy
	Growth   bool     // the machines join a running cluster
	Others   []string // with Growth: the machines whose files do not have the new ones yet
	Changed  []string // the files of from that write has changed
	CA       *machine // the directory that has only ca.key; nil for a single server
	AppEnv   string

	from *directory // the one that the machines are copies of; nil for a new cluster
}

// machine is one directory.
type machine struct {
	Host, ID string
	Dir      string // where init writes it
	Home     string // where it is when the node runs
	files    files
}

// nodeID derives a node's id from its host name, so that nodes which are added later need no list of the ids in use.
func nodeID(host string) string {
	id := strings.ReplaceAll(host, ".", "-")
	if len(id) > 64 {
		id = fmt.Sprintf("%s-%.4x", id[:55], sha256.Sum256([]byte(host)))
	}
	return id
}

// addMachine plans the directory of a host: the shared files, and its own certificate, service and operator settings.
func (p *plan) addMachine(host, parent string, shared files, ca *cert.Authority) (m *machine, err error) {
	m = &machine{
		Host: host, ID: nodeID(host), Dir: filepath.Join(parent, host), Home: path.Join(remoteParent, host),
		files: maps.Clone(shared),
	}
	if len(p.Hosts) == 1 && !p.Growth {
		if m.Home, err = filepath.Abs(m.Dir); err != nil {
			return nil, err
		}
		if !p.Compose && strings.ContainsAny(m.Home[len(filepath.VolumeName(m.Home)):], " \t\n:%\"'$") {
			return nil, fmt.Errorf("a systemd unit cannot mount %q: pass --out with a path that has no spaces, "+
				"quotes, colons, %% or $, such as /srv", m.Home)
		}
	}
	// Nothing renews this certificate, so it lasts as long as its authority.
	m.files[nodeCertFile], err = ca.IssueLasting(m.ID, []string{host}, otherAuthorities(shared), time.Now())
	if err != nil {
		return nil, err
	}
	m.files[".gitignore"] = []byte(ignoreAll)
	service := unitFile
	if p.Compose {
		service = composeFile
	}
	pull := "missing"
	if p.Image == "conclave" {
		pull = "never # build it from deploy/docker/Dockerfile"
	}
	values := map[string]string{
		"host": host, "home": m.Home, "image": quote(p.Image), "pull": pull,
		"servers": `"https://` + strings.Join(p.Hosts, `", "https://`) + `"`,
	}
	for _, name := range []string{service, cli.OperatorFile} {
		if shared[name] != nil {
			continue
		}
		if m.files[name], err = render(name, values); err != nil {
			return nil, err
		}
	}
	p.Machines = append(p.Machines, m)
	return m, nil
}

// otherAuthorities returns ca.crt while it has two CAs, because one is replacing the other.
func otherAuthorities(f files) []byte {
	if bytes.Count(f[trustedFile], []byte("BEGIN CERTIFICATE")) > 1 {
		return f[trustedFile]
	}
	return nil
}

// write creates all directories, or none. Then it saves the one that they are copies of.
func (p *plan) write() (err error) {
	var created []string
	defer func() {
		for _, dir := range created {
			if err != nil {
				err = errors.Join(err, os.RemoveAll(dir))
			}
		}
	}()
	all := p.Machines
	if p.CA != nil {
		all = append(slices.Clone(all), p.CA)
	}
	for _, m := range all {
		if err := cli.MakeDirs(filepath.Dir(m.Dir), 0o755); err != nil {
			return err
		}
		if err := os.Mkdir(m.Dir, 0o700); errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s already exists, and init overwrites nothing: move it, or pass another --out", m.Dir)
		} else if err != nil {
			return err
		}
		created = append(created, m.Dir)
		if err := cli.SyncDir(filepath.Dir(m.Dir)); err != nil {
			return err
		}
		for name, text := range m.files {
			if err := writeFile(m.Dir, name, text); err != nil {
				return err
			}
		}
	}
	if p.from != nil {
		p.Changed, err = p.from.save()
	}
	return err
}

// writeFile sets the modes explicitly, because a strict umask would lock the service out.
func writeFile(root, name string, text []byte) error {
	if err := cli.MakeDirs(filepath.Join(root, path.Dir(name)), 0o755); err != nil {
		return err
	}
	for dir := path.Dir(name); dir != "."; dir = path.Dir(dir) {
		if err := os.Chmod(filepath.Join(root, dir), 0o755); err != nil {
			return err
		}
	}
	switch {
	case strings.HasSuffix(name, "/"):
		return nil
	case strings.HasPrefix(name, cli.NodeDir+"/"), name == unitFile:
		return cli.ReplaceFile(filepath.Join(root, name), text, 0o644)
	}
	return cli.WriteSecret(filepath.Join(root, name), text)
}

// peerList returns the value of the setting join.
func peerList(hosts []string) string { return "[" + strings.Join(hosts, ", ") + "]" }
