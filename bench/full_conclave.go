package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"conclave/client"
)

// joinFigures has the results of an empty node that joins under the paced load.
type joinFigures struct {
	VoterS    float64   `json:"voter_after_s"`
	Snapshots int       `json:"snapshots_received"`
	Sick      []string  `json:"sick_verdicts"` // lines of the nodes' logs
	Load      *pacedRun `json:"load"`
}

// What the nodes log when one has received a snapshot, and when one is called sick.
var (
	receivedMessages = []string{"Installed remote snapshot"}
	sickMessages     = []string{"is unhealthy", "a member is silent", "another node is to lead"}
)

// afterJoin is how long the load continues with the new voter, because a verdict takes some timeouts.
const afterJoin = 4 * time.Second

func (b *fullBench) measureJoin(ctx context.Context, r *running, f *fullFigures) error {
	if f.RestoreS == 0 {
		return errors.New("it needs the part backup before it")
	}
	for _, p := range r.procs { // without the flags of the restore
		p.kill()
		p.args = p.args[:slices.Index(p.args, "--restore")]
	}
	if _, err := b.startUntilWrite(ctx, r); err != nil {
		return err
	}
	if err := awaitVoters(ctx, r); err != nil {
		return err
	}
	admin, err := client.NewHTTP(client.Config{Servers: r.servers})
	if err != nil {
		return err
	}
	defer admin.Close()
	fresh, err := emptyNode(r.procs[0])
	if err != nil {
		return err
	}
	sickBefore, err := logged(sickMessages, r.procs...)
	if err != nil {
		return err
	}
	begun := time.Now()
	if err := fresh.start(); err != nil {
		return err
	}
	defer fresh.kill()
	var voter time.Duration
	run, err := b.paced(ctx, r, func(elapsed time.Duration, _ []*snapshotFolder) (bool, error) {
		if fresh.ended() || elapsed > 3*time.Minute {
			return false, errors.New("the new node has not become a voter, or has ended")
		}
		if voter > 0 {
			return time.Since(begun) > voter+afterJoin, nil
		}
		c, err := admin.Cluster(ctx)
		if err != nil {
			return false, err
		}
		for _, m := range c.Members {
			if m.ID == emptyNodeID && m.Voter {
				voter = time.Since(begun)
			}
		}
		return false, nil
	})
	received, receivedErr := logged(receivedMessages, fresh)
	sick, sickErr := logged(sickMessages, append([]*process{fresh}, r.procs...)...)
	if err := errors.Join(err, receivedErr, sickErr); err != nil {
		return err
	}
	if len(received) == 0 {
		return errors.New("the new node has received no snapshot")
	}
	sick = slices.DeleteFunc(sick, func(line string) bool { return slices.Contains(sickBefore, line) })
	f.Join = &joinFigures{VoterS: voter.Seconds(), Snapshots: len(received), Sick: sick, Load: run}
	log.Printf("voter after %.1f s and %d snapshots; sick verdicts: %q", voter.Seconds(), len(received), sick)
	return nil
}

const emptyNodeID = "n3"

// emptyNode returns a node that joins the cluster of a member. Of two equal flags, the later one applies.
func emptyNode(member *process) (*process, error) {
	ports, err := freePorts(2)
	if err != nil {
		return nil, err
	}
	data := filepath.Join(filepath.Dir(member.data), emptyNodeID)
	return &process{path: member.path, log: data + ".log", data: data, args: append(slices.Clone(member.args),
		"--id", emptyNodeID, "--data", data, "--bootstrap-expect", "0", "--log-level", "info",
		"--http", fmt.Sprintf("127.0.0.1:%d", ports[0]), "--peer", fmt.Sprintf("127.0.0.1:%d", ports[1]),
	)}, nil
}

// logged returns the lines of the nodes' logs that have one of the messages.
func logged(messages []string, procs ...*process) (lines []string, err error) {
	for _, p := range procs {
		text, err := os.ReadFile(p.log)
		if err != nil {
			return nil, err
		}
		for line := range strings.Lines(string(text)) {
			if slices.ContainsFunc(messages, func(m string) bool { return strings.Contains(line, m) }) {
				lines = append(lines, strings.TrimSpace(line))
			}
		}
	}
	return lines, nil
}

// measureBackup saves a backup, and restores it into three empty nodes. They start with a threshold that all of them
// reach together in the paced run that follows, which is the worst case for snapshots.
func (b *fullBench) measureBackup(ctx context.Context, r *running, f *fullFigures) error {
	backup := filepath.Join(filepath.Dir(r.procs[0].data), "full.backup")
	if err := errors.Join(saveBackup(ctx, r, backup, f), f.notePeak(r)); err != nil {
		return err
	}
	threshold := max(1, int(float64(b.rate)*b.duration.Seconds()/3))
	for _, p := range r.procs {
		p.kill()
		if err := os.RemoveAll(p.data); err != nil {
			return err
		}
		p.args = append(p.args, "--restore", backup, "--snapshot-threshold", strconv.Itoa(threshold))
	}
	begun := time.Now()
	var err error
	if f.RestoreS, err = b.startUntilWrite(ctx, r); err != nil {
		return err
	}
	if err := awaitVoters(ctx, r); err != nil {
		return err
	}
	f.RestoreAllS = time.Since(begun).Seconds()
	f.Snapshotting, err = b.paced(ctx, r, func(elapsed time.Duration, snapshots []*snapshotFolder) (bool, error) {
		missing := slices.IndexFunc(snapshots, func(w *snapshotFolder) bool { return len(w.spans) == 0 })
		if missing >= 0 && elapsed > b.duration+2*time.Minute {
			return false, fmt.Errorf("node %d has written no snapshot with a threshold of %d", missing, threshold)
		}
		return missing < 0 && elapsed >= b.duration, nil
	})
	return err
}

func saveBackup(ctx context.Context, r *running, path string, f *fullFigures) error {
	admin, err := client.NewHTTP(client.Config{Servers: r.servers})
	if err != nil {
		return err
	}
	defer admin.Close()
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	defer file.Close()
	begun := time.Now()
	if err := errors.Join(admin.Snapshot(ctx, file, false), file.Sync()); err != nil {
		return err
	}
	info, err := file.Stat()
	if err != nil {
		return err
	}
	f.BackupS, f.BackupMB = time.Since(begun).Seconds(), float64(info.Size())/1e6
	return nil
}

// awaitVoters waits until all nodes are healthy voters, and serve.
func awaitVoters(ctx context.Context, r *running) error {
	admin, err := client.NewHTTP(client.Config{Servers: r.servers})
	if err != nil {
		return err
	}
	defer admin.Close()
	return poll(ctx, func() (bool, error) {
		c, err := admin.Cluster(ctx)
		if err != nil {
			return false, err
		}
		voters := 0
		for _, m := range c.Members {
			if m.Voter && m.Healthy {
				voters++
			}
		}
		return voters == nodes && r.ready(ctx) == nil, nil
	})
}
