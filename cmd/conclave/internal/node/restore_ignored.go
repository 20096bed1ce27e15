package node

import (
	"context"
	"slices"
	"time"

	"conclave/cmd/conclave/internal/backupfile"
)

// ignoredRestore says that the node is set to restore a backup from which its cluster has not come. If the backup is of
// another cluster, data is missing, which is a problem. If it is of this one, the setting may just have been left.
func (c *checker) ignoredRestore(ctx context.Context) (problem, advice string) {
	if c.o.restore == "" || !c.o.next.membership.restores {
		return "", ""
	}
	if c.restorable == nil {
		ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
		defer cancel()
		found, _ := backupfile.Survey(ctx, c.o.restore, func(error) {}) // the backup may be long gone
		c.restorable = []string{}
		for _, b := range found {
			c.restorable = append(c.restorable, b.Cluster)
		}
	}
	view := c.node.View()
	isFormer := func(cluster string) bool { return slices.Contains(view.Former(), cluster) }
	if slices.ContainsFunc(c.restorable, isFormer) || len(c.restorable) == 0 && len(view.Former()) > 0 {
		return "", ""
	}
	text := "--restore is set, but nothing was restored, because the cluster already has data. To restore the backup, " +
		"stop all nodes, rename their data directories (here " + c.o.data + "), and start them again. To keep the present " +
		"data, remove the setting"
	if slices.Equal(slices.Compact(slices.Clone(c.restorable)), []string{view.Cluster()}) {
		return "", text
	}
	return text, ""
}
