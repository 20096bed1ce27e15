package commands

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"conclave/cmd/conclave/internal/cli"
)

// cellsLimit is how long a server that hangs can delay `cluster status` for the comparison of cluster ids.
const cellsLimit = 2 * time.Second

// clusterIDs returns the id of each server's cluster, "" for a server that does not respond or has not joined one yet.
func clusterIDs(ctx context.Context, c *cli.Connection) []string {
	servers, err := c.Each()
	if err != nil {
		return nil // askCluster reports it
	}
	ids := make([]string, len(servers))
	var asking sync.WaitGroup
	for i, h := range servers {
		asking.Go(func() {
			defer h.Close()
			if status, err := h.Cluster(ctx); err == nil {
				ids[i] = status.Cluster
			}
		})
	}
	asking.Wait()
	return ids
}

// checkCells begins to compare the clusters of all servers. warn waits for the result, and prints a warning if they
// differ.
func checkCells(ctx context.Context, c *cli.Connection, limit time.Duration) (warn func(io.Writer)) {
	result := make(chan []string, 1)
	go func() {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		result <- clusterIDs(ctx, c)
	}()
	return func(w io.Writer) {
		ids := <-result
		known := slices.DeleteFunc(slices.Clone(ids), func(id string) bool { return id == "" })
		if len(slices.Compact(known)) < 2 {
			return
		}
		cli.PrintLine(w, "Warning: these servers belong to different clusters, and the status is that of only one:")
		for i, id := range ids {
			if id != "" {
				cli.PrintLine(w, "  server %d of the list is in the cluster %s", i+1, id)
			}
		}
		cli.PrintLine(w, "Never give such a list to a client: two people could hold the same lock.")
	}
}
