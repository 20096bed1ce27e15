package node

import (
	"context"
	"slices"
	"time"

	"conclave/cmd/conclave/internal/backupfile"
)

// ignoredRestore says that the node has not restored the backup that it is set to. If that is of an unrelated cluster,
// data is missing, which is a problem. If it is of this one or its predecessor, the setting may just have been left.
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
	remedy := ", because the cluster already has data. To keep the present data, remove the setting. To restore the " +
		"backup, stop all nodes, rename their data directories (here " + c.o.data + "), and start them again"
	restoredOnce := slices.ContainsFunc(c.restorable, isFormer) || len(c.restorable) == 0 && len(view.Former()) > 0
	switch {
	case restoredOnce && !c.o.hadData:
		return "", ""
	case restoredOnce, slices.Equal(slices.Compact(slices.Clone(c.restorable)), []string{view.Cluster()}):
		return "", "--restore was ignored at this start, and nothing was restored" + remedy
	}
	return "--restore is set, but nothing was restored" + remedy, ""
}
