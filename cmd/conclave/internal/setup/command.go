// Package setup implements `conclave init`, which writes a directory with everything that one machine needs to run a
// node with TLS, tokens, a policy and backups.
//
// It also keeps such a directory up to date. It guarantees that it keeps the previous version of each file that it
// changes, and that a failure leaves no new directory behind. Only `init update` and `init restore` use the network.
// Package main calls it, and it owns no goroutine.
package setup

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"conclave/api"
	"conclave/cmd/conclave/internal/autotls"
	"conclave/cmd/conclave/internal/cli"
)

type options struct {
	domain                string
	nodes, add, origins   []string
	out, policy, webhook  string
	webhookFile, caKey    string
	acmeURL, email, image string
	backups               string
	compose, livekit      bool
}

// Command makes `conclave init`.
func Command() *cobra.Command {
	var o options
	cmd := &cobra.Command{
		Use:   "init --domain NAME",
		Short: "Write everything that a production server or cluster needs",
		Long: `Write a directory, named after the host, with everything that a production server needs:
its settings, a secret for your app, an operator's key, the policy, scheduled backups, and
a systemd unit or a Compose file. With --nodes, write one directory for each machine.

Each node obtains its own HTTPS certificate, from Let's Encrypt by default, and thereby
accepts that authority's terms of service. Its host name must resolve to its machine, and
port 443 must be open. Nodes reach each other on port 7500.

On a terminal, init asks for what is missing. It overwrites no directory. Run --add in a
copy of a running server's directory, where it also lists the new machines. Operator
commands such as conclave cluster status and conclave console need no flags in the new
directory.`,
		Example: `  conclave init --domain rooms.example.com --policy policy.yaml
  conclave init --nodes a.example.com,b.example.com,c.example.com
  conclave init --add b.example.com,c.example.com`,
		Args: cli.OnlyFlags,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if in, ok := cmd.InOrStdin().(*os.File); ok && cli.IsTerminal(in) {
				o.ask(in, cmd.ErrOrStderr())
			}
			if err := o.run(cmd); err != nil {
				return &cli.UsageError{Err: err}
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&o.domain, "domain", "", "the host `name` of a single server")
	f.StringSliceVar(&o.nodes, "nodes", nil, "the host `names` of a cluster's machines")
	f.StringSliceVar(&o.add, "add", nil, "the host `names` of machines to add to the server in the current directory")
	f.StringVar(&o.out, "out", "",
		"the `directory` in which to create the directories; default: the current one, or with --add its parent")
	f.StringVar(&o.policy, "policy", "",
		"the `file` with the app's policy; default: policy.yaml if it exists, or else a restrictive starter policy")
	f.StringSliceVar(&o.origins, "cors-origin", nil,
		"the `origins` of your app's pages; default: any page that has a valid token")
	f.StringVar(&o.webhook, "webhook", "", "send the final state of each session to this `URL`")
	f.StringVar(&o.webhookFile, "webhook-file", "",
		"take the webhook's settings from this `file` of 'webhook set'; --webhook replaces its URL")
	f.StringVar(&o.backups, "backups", "",
		"write backups to this s3://BUCKET/PREFIX `URL`, with the AWS_* variables that are set now; default: the local disk")
	f.BoolVar(&o.livekit, "livekit", false, "also accept LiveKit's tokens, using LIVEKIT_API_KEY and LIVEKIT_API_SECRET")
	f.BoolVar(&o.compose, "compose", false, "write a Compose file in place of a systemd unit")
	f.StringVar(&o.image, "image", "conclave", "with --compose: the `name` of the container image")
	f.StringVar(&o.acmeURL, "acme-url", autotls.LetsEncrypt, "the `URL` of the certificate authority's ACME directory")
	f.StringVar(&o.email, "acme-email", "", "a contact `address` for the certificate authority")
	f.StringVar(&o.caKey, "ca-key", "", "with --add: "+CAKeyUsage)
	cmd.AddCommand(updateCommand(), rotateKeyCommand(), restoreCommand())
	cmd.MarkFlagsMutuallyExclusive("domain", "nodes", "add")
	for _, flag := range []string{
		"policy", "cors-origin", "webhook", "webhook-file", "livekit", "compose", "image", "backups",
	} {
		cmd.MarkFlagsMutuallyExclusive("add", flag) // new machines copy these from the running one
	}
	return cmd
}

// ask completes the options in a dialogue, unless the flags name the machines.
func (o *options) ask(in io.Reader, out io.Writer) {
	if o.domain != "" || o.nodes != nil || o.add != nil {
		return
	}
	lines := bufio.NewReader(in)
	ask := func(question string) string {
		fmt.Fprintf(out, "%s: ", question)
		line, _ := lines.ReadString('\n') // the end of the input accepts the default
		return strings.TrimSpace(line)
	}
	list := func(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }
	if o.nodes = list(ask("Host name of the server, or several names for a cluster")); len(o.nodes) == 0 {
		return
	}
	if len(o.nodes) == 1 {
		o.domain, o.nodes = o.nodes[0], nil
	}
	if o.origins == nil {
		o.origins = list(ask("Origin of your app's pages, such as https://app.example.com [any]"))
	}
	if o.policy == "" {
		o.policy = ask("Policy file [" + cmp.Or(defaultPolicy(), "a starter policy") + "]")
	}
	if !o.compose {
		o.compose = strings.HasPrefix(strings.ToLower(ask("Run with systemd or compose [systemd]")), "c")
	}
}

func (o *options) run(cmd *cobra.Command) error {
	hosts, err := o.hosts()
	if err != nil {
		return err
	}
	if _, err := autotls.ParseURL(o.acmeURL); err != nil {
		return fmt.Errorf("--acme-url: %w", err)
	}
	for i, text := range o.origins {
		if o.origins[i], err = api.ParseOrigin(text); err != nil {
			return fmt.Errorf("--cors-origin: %w", err)
		}
	}
	if o.caKey != "" && o.add == nil {
		return errors.New("--ca-key needs --add: a new cluster gets a new CA")
	}
	var p *plan
	if o.add != nil {
		p, err = o.planGrowth(hosts)
	} else {
		p, err = o.planCluster(hosts, cmd.ErrOrStderr())
	}
	if err != nil {
		return err
	}
	if err := p.write(); err != nil {
		return err
	}
	return p.printNextSteps(cmd.OutOrStdout())
}

// hosts returns the names of the machines that get a directory.
func (o *options) hosts() (hosts []string, err error) {
	flag, names := "nodes", o.nodes
	if o.domain != "" {
		flag, names = "domain", []string{o.domain}
	} else if o.add != nil {
		flag, names = "add", o.add
	}
	if len(names) == 0 {
		return nil, cli.Usagef("name the server with --domain rooms.example.com, or a cluster's machines with --nodes")
	}
	if strings.Contains(o.domain, ",") {
		return nil, cli.Usagef("--domain takes one name: pass the machines of a cluster in --nodes")
	}
	if len(o.nodes) > 0 && len(o.nodes)%2 == 0 {
		return nil, fmt.Errorf("--nodes: %d nodes tolerate no more failures than %d: name an odd number, such as three",
			len(o.nodes), len(o.nodes)-1)
	}
	for _, name := range names {
		host, err := autotls.ParseDomain(name)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", flag, err)
		}
		if slices.ContainsFunc(hosts, func(other string) bool { return nodeID(other) == nodeID(host) }) {
			return nil, fmt.Errorf("--%s: two machines would have the node id %s: give each its own name", flag,
				nodeID(host))
		}
		hosts = append(hosts, host)
	}
	return hosts, nil
}
