package setup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// planGrowth plans machines that join the node of the current directory, and adds them to that node's files.
func (o *options) planGrowth(hosts []string) (*plan, error) {
	d, err := readDirectory(".")
	if err != nil {
		return nil, err
	}
	running, err := d.files.settings()
	if err != nil {
		return nil, err
	}
	all := running.hosts()
	for _, host := range hosts {
		if slices.ContainsFunc(all, func(member string) bool { return nodeID(member) == nodeID(host) }) {
			return nil, fmt.Errorf("--add: %s is already a node of this cluster: name only the new machines, or write "+
				"its directory again with conclave init update %[1]s", host)
		}
		all = append(all, host)
	}
	if err := d.files.setMembers(all); err != nil {
		return nil, err
	}
	p, err := d.planCopies(hosts, all, o.out, o.caKey)
	if err == nil {
		p.Others = running.hosts()
	}
	return p, err
}

// planCopies plans the directories of some members. They get this directory's keys, policy and settings as they are
// now, including the operator's edits.
func (d *directory) planCopies(hosts, members []string, out, caKey string) (*plan, error) {
	ca, err := d.authority(caKey)
	if err != nil {
		return nil, err
	}
	if !d.trusts(ca) {
		return nil, fmt.Errorf("this %s belongs to another cluster: its CA is not in %s", authorityFile, trustedFile)
	}
	shared := maps.Clone(d.files) // a Compose file has nothing that is specific to a machine
	delete(shared, appEnvFile)
	p := &plan{
		Growth: true, Compose: shared[composeFile] != nil, Hosts: members, from: d,
		AppEnv: "CONCLAVE_SERVER=" + strings.Join(serverURLs(members), ",") + "\n",
	}
	for _, host := range hosts {
		m, err := p.addMachine(host, cmp.Or(out, ".."), shared, ca)
		if err != nil {
			return nil, err
		}
		err = m.files.set(settingsFile,
			"id", m.ID, "acme-domain", host, "http-advertise", host+":443", "peer-advertise", host+":7500")
		if err != nil {
			return nil, err
		}
	}
	return p, nil
}
