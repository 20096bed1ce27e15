package setup

import (
	"fmt"
	"io"
	"os"
	"strings"

	"conclave/cmd/conclave/internal/cli"
)

// printNextSteps says what init has written, and how to start it.
func (p *plan) printNextSteps(w io.Writer) error {
	var text strings.Builder
	p.sayWhatWasWritten(&text)
	if len(p.Hosts) == 1 && !p.Growth {
		p.sayHowToStartOne(&text)
	} else {
		p.sayHowToStartMany(&text)
	}
	if len(p.Others) > 0 {
		fmt.Fprintf(&text, "When the status shows the new nodes, run this in the directory on %s. No restart is needed:\n\n"+
			"  conclave init update\n\n", strings.Join(p.Others, " and "))
	}
	if p.Growth {
		text.WriteString("Then give your app's backend this list of servers:\n\n")
	} else {
		text.WriteString("Set these variables for your app's backend. They are also in app.env:\n\n")
	}
	_, err := io.WriteString(w, text.String()+p.AppEnv)
	return err
}

func (p *plan) sayWhatWasWritten(text *strings.Builder) {
	var dirs []string
	for _, m := range p.Machines {
		dirs = append(dirs, m.Dir)
	}
	fmt.Fprintf(text, "Wrote %s.", strings.Join(dirs, ", "))
	if len(p.Changed) > 0 {
		fmt.Fprintf(text, " Updated %s here.", strings.Join(p.Changed, ", "))
	}
	if !p.Growth {
		key, policy := "Then delete ca.key from the server", "a starter, under which guests can write only their own keys"
		if p.CA != nil {
			key = "Keep " + p.CA.Dir + " off the machines"
		}
		if p.Policy != "" {
			policy = "a copy of " + p.Policy
		}
		fmt.Fprintf(text, " Keep a private copy: the secrets exist nowhere else.\n"+
			"%s. Whoever has that key can add nodes and read all data.\nThe policy in node/policy.yaml is %s.", key, policy)
	}
	text.WriteString("\n\n")
}

func (p *plan) sayHowToStartOne(text *strings.Builder) {
	m := p.Machines[0]
	fmt.Fprintf(text, "Point %s at this machine and open port 443. Then start the server:\n\n", m.Host)
	if p.Compose {
		fmt.Fprintf(text, "  docker compose -f %s/compose.yaml up -d &&\n", m.Home)
	} else {
		if binary, err := os.Executable(); err == nil &&
			!cli.Exists("/usr/local/bin/conclave") && !cli.Exists("/usr/bin/conclave") {
			fmt.Fprintf(text, "  sudo install %s /usr/local/bin/conclave &&\n", binary)
		}
		fmt.Fprintf(text, "  sudo cp %s/conclave.service /etc/systemd/system/ && sudo systemctl enable --now conclave &&\n",
			m.Home)
	}
	fmt.Fprintf(text, "  cd %s && conclave cluster status\n\n", m.Home)
}

func (p *plan) sayHowToStartMany(text *strings.Builder) {
	what, start := "conclave", "'cp %s/conclave.service /etc/systemd/system/ && systemctl enable --now conclave'"
	if p.Compose {
		what, start = "the image", "docker compose -f %s/compose.yaml up -d"
	}
	fmt.Fprintf(text, "Point each name at its machine, and open port 443 to clients and port 7500 to the other nodes.\n"+
		"Install %s on each machine. Then copy its directory there and start it:\n\n", what)
	for _, m := range p.Machines {
		fmt.Fprintf(text, "  scp -rp %s root@%s:/srv/ &&\n  ssh root@%s %s &&\n",
			m.Dir, m.Host, m.Host, fmt.Sprintf(start, m.Home))
	}
	if p.Growth {
		text.WriteString("  conclave cluster status\n\n")
	} else {
		fmt.Fprintf(text, "  cd %s && conclave cluster status\n\n", p.Machines[0].Dir)
	}
}
