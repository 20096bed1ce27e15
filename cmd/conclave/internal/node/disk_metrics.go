package node

import (
	"path/filepath"

	"conclave/cmd/conclave/internal/backups"

	"github.com/prometheus/client_golang/prometheus"
)

// diskWrites is the time of each write to the log and its fsync, by cluster.Config.DiskWrote's kinds.
func diskWrites() *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "conclave_disk_write_duration_seconds",
		Help: "Duration of each write with its fsync, by kind: append (to the log; clients wait for it), " +
			"set (such as a vote), delete (old entries), move (from the journal to raft.db, in the background).",
		Buckets: []float64{.0001, .0005, .001, .002, .005, .01, .02, .05, .1, .25, .5, 1, 5},
	}, []string{"kind"})
}

// folderMetrics are about the data folder, the backups and the memory. They are read when Prometheus asks.
func folderMetrics(data string, schedule *backupOptions) []prometheus.Collector {
	gauge := func(name, help string, value func() float64) prometheus.Collector {
		return prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, value)
	}
	all := []prometheus.Collector{
		gauge("conclave_memory_usable_bytes",
			"Memory that this process may use: that of the machine, or less if its control group or GOMEMLIMIT says so; "+
				"0: not known.", func() float64 { return float64(usableMemory()) }),
		gauge("conclave_disk_free_bytes", "Free space for the data directory.", func() float64 {
			return backups.SpaceAt(data).Free
		}),
		gauge("conclave_log_bytes", "Size of the log's file, raft.db.", func() float64 {
			return backups.SizeOnDisk(filepath.Join(data, "raft.db"))
		}),
		gauge("conclave_snapshots_bytes", "Size of the snapshots in the data directory.", func() float64 {
			return backups.SizeOnDisk(filepath.Join(data, "snapshots"))
		}),
	}
	if schedule.dir != "" {
		all = append(all, gauge("conclave_backup_last_timestamp_seconds",
			"When this node's newest backup in --backup-dir was made, in Unix time; 0: there is none.", func() float64 {
				return float64(schedule.LastSuccess() / 1000)
			}))
	}
	return all
}
