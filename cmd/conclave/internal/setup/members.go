package setup

import (
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"

	"conclave/client/wire"
	"conclave/cmd/conclave/internal/cli"
)

const localServer = "https://localhost"

// members are the machines of a cluster. Nodes may reach each other at private addresses, so there are two lists.
type members struct {
	peers []string // without the default port
	urls  []string // for clients

	peerOf map[string]string // by the host name for clients, if the cluster has told
}

// add adds a machine that clients and nodes reach under one name.
func (m *members) add(host string) {
	m.peers, m.urls = append(m.peers, host), append(m.urls, "https://"+host)
}

// hosts returns the names under which clients reach the machines.
func (m *members) hosts() (hosts []string) {
	for _, server := range m.urls {
		if u, err := url.Parse(server); err == nil {
			hosts = append(hosts, u.Hostname())
		}
	}
	return hosts
}

// membersOf returns the members of a running cluster. If one of them advertises only a local address, as behind a proxy,
// the cluster does not know the clients' URLs, and those that are listed stay.
func membersOf(status *wire.Cluster, listed []string) (m members, err error) {
	m.peerOf = map[string]string{}
	local := false
	for _, member := range status.Members {
		host, _, err := net.SplitHostPort(member.HTTPAddr)
		if err != nil || !strings.Contains(member.PeerAddr, ":") { // a restored node begins with a placeholder
			return m, fmt.Errorf("%s has not reported its addresses yet: try again when it is ready", member.ID)
		}
		local = local || host == "localhost" || net.ParseIP(host).IsLoopback()
		m.peers, m.peerOf[host] = append(m.peers, hostOf(member.PeerAddr)), member.PeerAddr
		if server := "https://" + strings.TrimSuffix(member.HTTPAddr, ":443"); !slices.Contains(m.urls, server) {
			m.urls = append(m.urls, server)
		}
	}
	if local {
		m.urls = listed
	}
	return m, nil
}

// members returns the machines that the files list, which include this one.
func (f files) members() (m members, err error) {
	s, err := f.settings()
	if err != nil {
		return m, err
	}
	for _, addr := range itemsOf(s.Join) {
		m.peers = append(m.peers, hostOf(addr))
	}
	if s.Peer != "" && !slices.Contains(m.peers, s.Peer) {
		m.peers = append([]string{s.Peer}, m.peers...)
	}
	var operator struct {
		Server any `yaml:"server"`
	}
	text, err := f.text(cli.OperatorFile)
	if err != nil {
		return m, err
	} else if err := yaml.Unmarshal(text, &operator); err != nil {
		return m, fmt.Errorf("%s: %w", cli.OperatorFile, err)
	}
	m.urls = slices.DeleteFunc(itemsOf(operator.Server), func(server string) bool { return server == localServer })
	if len(m.urls) == 0 { // without that file, only the names that init has given to the nodes are left
		for _, peer := range m.peers {
			host, _, _ := strings.Cut(peer, ":")
			m.urls = append(m.urls, "https://"+host)
		}
	}
	return m, nil
}

// setMembers writes the machines of the cluster into the files. The node then never bootstraps beside them.
func (f files) setMembers(m members) error {
	s, err := f.settings()
	if err != nil {
		return err
	}
	expect, join := "0", peerList(m.peers)
	if len(m.peers) == 1 && (m.peers[0] == s.Peer || s.Peer == "") {
		if join = ""; s.Expect == 1 {
			expect = "1"
		}
	}
	if err := f.set(settingsFile, "bootstrap-expect", expect, "join", join, "restore", ""); err != nil {
		return err
	}
	f.setVariable("CONCLAVE_SERVER", strings.Join(m.urls, ","))
	if f[cli.OperatorFile] == nil {
		return nil
	}
	return f.set(cli.OperatorFile, "server", `["`+strings.Join(append(slices.Clone(m.urls), localServer), `", "`)+`"]`)
}

// itemsOf returns the items of a setting that is a list, or text with commas.
func itemsOf(setting any) (items []string) {
	list, isList := setting.([]any)
	if !isList && setting != nil {
		list = []any{setting}
	}
	for _, item := range list {
		items = append(items, strings.Fields(strings.ReplaceAll(fmt.Sprint(item), ",", " "))...)
	}
	return items
}

// hostOf returns a peer address without the default port.
func hostOf(addr string) string {
	return strings.TrimSuffix(addr, ":"+strconv.Itoa(cli.DefaultPeerPort))
}
