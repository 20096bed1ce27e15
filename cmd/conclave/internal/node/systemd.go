package node

import (
	"context"
	"net"
	"os"
	"strings"
	"time"

	"conclave/cluster"
)

// systemd tells systemd about this process, if it was started by a unit with Type=notify. See sd_notify(3).
func systemd(state string) {
	path := os.Getenv("NOTIFY_SOCKET")
	if path == "" {
		return
	}
	conn, err := net.Dial("unixgram", path)
	if err != nil {
		return // systemd ends the process if it hears nothing
	}
	defer conn.Close()
	_, _ = conn.Write([]byte(state))
}

// tellSystemd says that the process has started, and then whether the node is ready, for `systemctl status`. A node
// counts as started before it is ready: the first nodes of a cluster wait for the others, and systemctl would wait for
// them.
func (o *serveOptions) tellSystemd(ctx context.Context, node *cluster.Node) {
	if os.Getenv("NOTIFY_SOCKET") == "" {
		return
	}
	systemd("READY=1")
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for told := ""; ; {
		status := "STATUS=ready"
		reasons := node.WhyNotReady()
		if len(reasons) == 0 {
			reasons = o.whyNotReady()
		}
		if len(reasons) > 0 {
			status = "STATUS=not ready: " + strings.ReplaceAll(strings.Join(reasons, "; "), "\n", "; ")
		}
		if text := strings.TrimSpace(o.warnings.text(false) + o.warnings.text(true)); text != "" {
			status += "; " + strings.ReplaceAll(text, "\n", "; ")
		}
		if status != told {
			told = status
			systemd(status)
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}
