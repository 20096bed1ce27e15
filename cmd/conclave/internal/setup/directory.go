package setup

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"conclave/cluster/cert"
	"conclave/cmd/conclave/internal/cli"
	"conclave/internal/usertext"
)

// replacedDir keeps the previous version of each file that a command has changed or removed.
const replacedDir = "replaced"

// directory is one that init has written, with the operator's edits.
type directory struct {
	root   string
	files  files // as they are to be
	stored files // as they were read
}

// settings are those of a node's settings that init needs to read.
type settings struct {
	ID      string `yaml:"id"`
	Domain  string `yaml:"acme-domain"`
	Peer    string `yaml:"peer-advertise"`
	Backups string `yaml:"backup-dir"`
	Join    any    `yaml:"join"` // a list, or text with commas
	Expect  int    `yaml:"bootstrap-expect"`
}

func readDirectory(root string) (*directory, error) {
	d := &directory{root: root, files: files{}}
	read := func(name string) (err error) {
		d.files[name], err = os.ReadFile(filepath.Join(root, name))
		return err
	}
	if err := read(settingsFile); err != nil {
		return nil, fmt.Errorf("run this in a directory that init wrote, such as that of the first machine: %w", err)
	}
	operatorKeys, _ := fs.Glob(os.DirFS(root), "operator*.key") // the pattern is valid
	for _, name := range append(operatorKeys, cli.OperatorFile, composeFile, appEnvFile, backupsEnv) {
		if cli.Exists(filepath.Join(root, name)) {
			if err := read(name); err != nil {
				return nil, err
			}
		}
	}
	err := fs.WalkDir(os.DirFS(root), cli.NodeDir, func(name string, e fs.DirEntry, err error) error {
		switch {
		case err != nil || e.IsDir():
			d.files[name+"/"] = nil
			return err
		case strings.HasSuffix(name, ".backup"): // left by a restore
			return nil
		}
		return read(name)
	})
	d.stored = maps.Clone(d.files)
	return d, err
}

// text returns a file as UTF-8 with plain line ends, however an editor has saved it.
func (f files) text(name string) ([]byte, error) {
	text, err := usertext.Decode(f[name])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")), nil
}

func (f files) settings() (s settings, err error) {
	text, err := f.text(settingsFile)
	if err != nil {
		return s, err
	}
	if err := yaml.Unmarshal(text, &s); err != nil {
		return s, fmt.Errorf("%s: %w", settingsFile, err)
	}
	s.Peer = cmp.Or(hostOf(s.Peer), s.Domain)
	return s, nil
}

// set replaces top-level settings of a YAML file with their continuation lines, or appends them. The arguments are
// pairs of names and values, and an empty value removes the setting. Comments stay as they are.
func (f files) set(file string, pairs ...string) error {
	text, err := f.text(file)
	if err != nil {
		return err
	}
	for pair := range slices.Chunk(pairs, 2) {
		var line []byte
		if pair[1] != "" {
			line = []byte(pair[0] + ": " + pair[1] + "\n")
		}
		old := regexp.MustCompile(`(?m)^["']?` + pair[0] + `["']? *:.*((\n *(#.*)?)*\n( +[^ #\n]|- |\]).*)*\n?`)
		switch {
		case old.Match(text):
			text = old.ReplaceAllLiteral(text, line)
		case line != nil:
			text = slices.Concat(bytes.TrimRight(text, "\n"), []byte("\n"), line)
		}
	}
	if err := yaml.Unmarshal(text, new(map[string]any)); err != nil {
		return fmt.Errorf("%s: write each setting at the start of a line of its own: %w", file, err)
	}
	f[file] = text
	return nil
}

// setVariable replaces a line of app.env, if there is such a file. It returns the line.
func (f files) setVariable(name, value string) string {
	if text, err := f.text(appEnvFile); err == nil && f[appEnvFile] != nil {
		f[appEnvFile] = regexp.MustCompile(`(?m)^`+name+`=.*`).ReplaceAllLiteral(text, []byte(name+"="+value))
	}
	return name + "=" + value + "\n"
}

// save writes the files that have changed, and returns their names. A new secret is written before the files that
// name it, because the node may be running.
func (d *directory) save() (changed []string, err error) {
	var added []string
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		if old, existed := d.stored[name]; !existed {
			added = append(added, name)
		} else if !bytes.Equal(old, d.files[name]) {
			changed = append(changed, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(d.stored)) {
		if _, stays := d.files[name]; !stays {
			changed = append(changed, name)
		}
	}
	for _, name := range changed {
		if err := writeFile(d.root, replacedDir+"/"+name, d.stored[name]); err != nil {
			return nil, err
		}
	}
	changed = append(added, changed...)
	for _, name := range changed {
		if text, stays := d.files[name]; stays {
			err = writeFile(d.root, name, text)
		} else {
			path := filepath.Join(d.root, name)
			err = errors.Join(os.Remove(path), cli.SyncDir(filepath.Dir(path)))
		}
		if err != nil {
			return nil, err
		}
	}
	d.stored = maps.Clone(d.files)
	return changed, nil
}

// authority reads the cluster's CA from a file. Without one, it looks in the directory, and then beside it.
func (d *directory) authority(file string) (*cert.Authority, error) {
	read := func(path string) (*cert.Authority, error) {
		text, err := usertext.ReadPEM(path)
		if err != nil {
			return nil, err
		}
		ca, err := cert.ParseAuthority(text)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		return ca, nil
	}
	if own := filepath.Join(d.root, authorityFile); file != "" || cli.Exists(own) {
		return read(cmp.Or(file, own))
	}
	beside, _ := fs.Glob(os.DirFS(filepath.Join(d.root, "..")), "*/"+authorityFile) // the pattern is valid
	for _, path := range beside {
		if ca, err := read(filepath.Join(d.root, "..", path)); err == nil && d.trusts(ca) {
			return ca, nil
		}
	}
	return nil, fmt.Errorf("this needs the cluster's %s: run the command in your private copy, or pass --ca-key",
		authorityFile)
}

func (d *directory) trusts(ca *cert.Authority) bool {
	trusted, _ := d.files.text(trustedFile) // a file that is not text trusts nothing
	return ca.IsIn(trusted)
}
