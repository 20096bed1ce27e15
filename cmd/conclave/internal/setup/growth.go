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
	all, err := d.files.members()
	if err != nil {
		return nil, err
	}
	running := all.hosts()
	for _, host := range hosts {
		if slices.ContainsFunc(running, func(member string) bool { return nodeID(member) == nodeID(host) }) {
			return nil, fmt.Errorf("--add: %s is already a node of this cluster: name only the new machines, or write "+
				"its directory again with conclave init update %[1]s", host)
		}
		all.add(host)
	}
	if err := d.files.setMembers(all); err != nil {
		return nil, err
	}
	p, err := d.planCopies(hosts, all, o.out, o.caKey)
	if err == nil {
		p.Others = running
	}
	return p, err
}

// planCopies plans the directories of some members. They get this directory's keys, policy and settings as they are
// now, including the operator's edits.
func (d *directory) planCopies(hosts []string, all members, out, caKey string) (*plan, error) {
	ca, err := d.authority(caKey)
	if err != nil {
		return nil, err
	}
	if !d.trusts(ca) {
		return nil, fmt.Errorf("this %s belongs to another cluster: its CA is not in %s", authorityFile, trustedFile)
	}
	own, err := d.files.settings()
	if err != nil {
		return nil, err
	}
	shared := maps.Clone(d.files) // a Compose file has nothing that is specific to a machine
	delete(shared, appEnvFile)
	if _, err := shared.readCredentials(); err != nil {
		return nil, err
	}
	p := &plan{
		Growth: true, Compose: shared[composeFile] != nil, Hosts: all.hosts(), from: d,
		AppEnv: "CONCLAVE_SERVER=" + strings.Join(all.urls, ",") + "\n",
	}
	for _, host := range hosts {
		m, err := p.addMachine(host, cmp.Or(out, ".."), shared, ca)
		if err != nil {
			return nil, err
		}
		domain := host
		if own.Domain == "" { // a proxy has the certificate
			domain = ""
		}
		err = m.files.set(settingsFile, "id", m.ID, "acme-domain", domain, "http-advertise", host+":443",
			"peer-advertise", cmp.Or(all.peerOf[host], host+":7500"))
		if err != nil {
			return nil, err
		}
	}
	return p, nil
}
