package setup

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/goccy/go-yaml"

	"conclave/cluster/cert"
	"conclave/cmd/conclave/cli"
)

// planGrowth plans machines that join the node of the current directory. They get its keys, policy and settings as
// they are now, including the operator's edits.
func (o *options) planGrowth(hosts []string) (*plan, error) {
	shared, err := readShared()
	if err != nil {
		return nil, fmt.Errorf("--add must run in the directory that init wrote for the first machine: %w", err)
	}
	ca, err := cert.ParseAuthority(shared[authorityFile])
	if err != nil {
		return nil, fmt.Errorf("%s: %w", authorityFile, err)
	}
	delete(shared, authorityFile)
	var running struct {
		Domain string   `yaml:"acme-domain"`
		Join   []string `yaml:"join"`
		Expect int      `yaml:"bootstrap-expect"`
	}
	if err := yaml.Unmarshal(shared[settingsFile], &running); err != nil {
		return nil, fmt.Errorf("%s: %w", settingsFile, err)
	} else if running.Domain == "" {
		return nil, fmt.Errorf("%s has no acme-domain: add nodes as docs/operations.md describes", settingsFile)
	}
	p := &plan{
		Growth: true, Founder: running.Expect == 1, Compose: cli.Exists(composeFile), Hosts: running.Join,
	}
	if p.Compose { // it has nothing that is specific to a machine, and may have been edited
		if shared[composeFile], err = os.ReadFile(composeFile); err != nil {
			return nil, err
		}
	}
	if !slices.Contains(p.Hosts, running.Domain) {
		p.Hosts = append([]string{running.Domain}, p.Hosts...)
	}
	for _, host := range hosts {
		if slices.ContainsFunc(p.Hosts, func(member string) bool { return nodeID(member) == nodeID(host) }) {
			return nil, fmt.Errorf("--add: %s is already a node of this cluster: name only the new machines", host)
		}
		p.Hosts = append(p.Hosts, host)
	}
	p.AppEnv = "CONCLAVE_SERVER=https://" + strings.Join(p.Hosts, ",https://") + "\n"
	for _, host := range hosts {
		m, err := p.addMachine(host, cmp.Or(o.out, ".."), shared, ca)
		if err != nil {
			return nil, err
		}
		text := shared[settingsFile]
		for _, setting := range [][2]string{
			{"id", m.ID},
			{"acme-domain", host},
			{"http-advertise", host + ":443"},
			{"peer-advertise", host + ":7500"},
			{"bootstrap-expect", "0"},
			{"join", peerList(p.Hosts)},
		} {
			text = withSetting(text, setting[0], setting[1])
		}
		m.files[settingsFile] = text
	}
	return p, nil
}

// readShared reads what a new machine needs from the current directory.
func readShared() (files, error) {
	shared := files{}
	read := func(name string) (err error) {
		shared[name], err = os.ReadFile(name)
		return err
	}
	if err := cmp.Or(read(settingsFile), read(authorityFile), read(operatorKey)); err != nil {
		return nil, err
	}
	return shared, fs.WalkDir(os.DirFS("."), cli.NodeDir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			shared[name+"/"] = nil
			return err
		}
		return read(name)
	})
}

// withSetting replaces a top-level setting with its continuation lines, or appends it. Comments stay as they are.
func withSetting(text []byte, name, value string) []byte {
	line := []byte(name + ": " + value)
	if old := regexp.MustCompile(`(?m)^` + name + `:.*(\n[ -].*)*`); old.Match(text) {
		return old.ReplaceAllLiteral(text, line)
	}
	return slices.Concat(text, []byte("\n"), line, []byte("\n"))
}
