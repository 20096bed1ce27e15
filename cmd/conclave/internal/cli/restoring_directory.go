package cli

import (
	"context"
	"net"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"conclave/internal/usertext"
)

// restoringNode returns the address of this machine's node, if the servers are those of a directory of init whose node
// is set to restore a backup. Otherwise it returns "". Such a directory may be a copy whose other servers are production.
func restoringNode(cmd *cobra.Command) string {
	server := cmd.Flag("server")
	if server == nil || len(server.Annotations[sourceNote]) == 0 {
		return ""
	}
	dir, name := filepath.Split(server.Annotations[sourceNote][0])
	if name != OperatorFile {
		return ""
	}
	text, _ := usertext.ReadFile(filepath.Join(dir, NodeDir, "conclave.yaml")) // the node reports what is wrong with it
	settings, _ := configMembers(text, usertext.AsWritten)
	backup, _ := settings["restore"].(string)
	addr, _ := settings["http"].(string)
	_, port, err := net.SplitHostPort(addr)
	if backup == "" || err != nil {
		return ""
	}
	return net.JoinHostPort("localhost", port)
}

// onlyOthersRespond reports whether the server at an address is in the list and has named no cluster, while another one
// has. It waits for that server, however slow it is.
func (c *census) onlyOthersRespond(ctx context.Context, addr string) bool {
	i := slices.IndexFunc(c.inquiries, func(q *inquiry) bool { return q.addr == addr })
	if i < 0 {
		return false
	}
	select {
	case <-c.inquiries[i].done:
	case <-ctx.Done():
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.inquiries[i].named && len(c.clusters) > 0
}

func refuseOthers() error {
	return Usagef("this directory's node is set to restore a backup and is not ready on this machine, so the change " +
		"would go to another machine, which may be production. Wait for the node, or name the servers with --server")
}
