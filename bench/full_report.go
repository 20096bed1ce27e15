package main

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// fullResults has the results of "bench full".
type fullResults struct {
	fullSetup
	Date    string         `json:"date"`
	Command string         `json:"command"`
	Systems []*fullFigures `json:"systems"`
}

// fullSetup is what all columns of a report have in common.
type fullSetup struct {
	Machine string  `json:"machine"`
	Entries int     `json:"entries"`
	Rate    int     `json:"puts_per_s"`
	PacedS  float64 `json:"paced_s"`
}

// fullFigures is one column. What was not measured is zero.
type fullFigures struct {
	System  string `json:"system"`
	Version string `json:"version"`
	Failure string `json:"failure,omitempty"`

	FillS       float64   `json:"fill_s"`
	PeakMB      float64   `json:"peak_rss_mb"`       // of any node, in any part
	LoadPeakMB  float64   `json:"load_peak_rss_mb"`  // before the restart
	AnonymousMB float64   `json:"peak_anonymous_mb"` // like PeakMB, without mapped files
	Paced       *pacedRun `json:"paced,omitempty"`
	Throughput  figures   `json:"throughput,omitzero"`
	RestartS    float64   `json:"restart_s,omitempty"`

	Join         *joinFigures `json:"join,omitempty"`
	BackupS      float64      `json:"backup_s,omitempty"`
	BackupMB     float64      `json:"backup_mb,omitempty"`
	RestoreS     float64      `json:"restore_s,omitempty"`     // until the first write
	RestoreAllS  float64      `json:"restore_all_s,omitempty"` // until all nodes vote
	Snapshotting *pacedRun    `json:"with_snapshots,omitempty"`
}

// set adds or replaces the column of a system.
func (r *fullResults) set(f *fullFigures) {
	i := slices.IndexFunc(r.Systems, func(old *fullFigures) bool { return old.System == f.System })
	if i < 0 {
		r.Systems = append(r.Systems, f)
	} else {
		r.Systems[i] = f
	}
}

func (r *fullResults) publish(page string) error {
	return writePage(page, "<!-- full: begin -->", "<!-- full: end -->", r.table())
}

func (r *fullResults) table() string {
	var b strings.Builder
	head := []string{fmt.Sprintf("%s entries in %s rooms", thousands(r.Entries), thousands(r.Entries/fullPerRoom))}
	var versions []string
	for _, f := range r.Systems {
		head = append(head, f.System)
		versions = append(versions, f.System+" "+f.Version)
	}
	fmt.Fprintf(&b, "%s, %s. %s.\n\n```\n%s\n```\n\n", r.Date, r.Machine, strings.Join(versions, ", "), r.Command)
	b.WriteString(tableHead(head...))
	row := func(title string, cell func(f *fullFigures) string) {
		cells := []string{title}
		for _, f := range r.Systems {
			cells = append(cells, cell(f))
		}
		if slices.ContainsFunc(cells[1:], func(c string) bool { return c != noFigure }) {
			b.WriteString(tableRow(cells...))
		}
	}
	row("time to fill, s", func(f *fullFigures) string { return measured(f.FillS) })
	row("peak memory of a node while it is filled and overwritten, MB",
		func(f *fullFigures) string { return measured(f.LoadPeakMB) })
	row(fmt.Sprintf("%s puts a second for %.0f s: p99, longest, ms", thousands(r.Rate), r.PacedS),
		func(f *fullFigures) string { return f.Paced.cell(r.Rate) })
	row("the same with a snapshot on every node", func(f *fullFigures) string { return f.Snapshotting.cell(r.Rate) })
	row("64 clients, puts a second", func(f *fullFigures) string { return measured(f.Throughput.Rate) })
	row("CPU time of such a put: nodes, client, µs",
		func(f *fullFigures) string { return pair(f.Throughput.CPU, f.Throughput.Client) })
	row("all three killed: first write after, s", func(f *fullFigures) string { return measured(f.RestartS) })
	row("an empty node joins under load: voter after, s", func(f *fullFigures) string { return f.Join.cell() })
	row("backup: MB, s", func(f *fullFigures) string { return pair(f.BackupMB, f.BackupS) })
	row("restore: first write, three voters after, s",
		func(f *fullFigures) string { return pair(f.RestoreS, f.RestoreAllS) })
	row("peak memory of a node in any row, MB", func(f *fullFigures) string { return measured(f.PeakMB) })
	row("the same without mapped files, MB", func(f *fullFigures) string { return measured(f.AnonymousMB) })
	for _, f := range r.Systems {
		if f.Failure != "" {
			fmt.Fprintf(&b, "\n%s did not finish: %s\n", f.System, f.Failure)
		}
	}
	return b.String()
}

func pair(a, b float64) string {
	if a == 0 {
		return noFigure
	}
	return measured(a) + ", " + measured(b)
}

func (p *pacedRun) cell(rate int) string {
	if p == nil {
		return noFigure
	}
	cell := pair(p.Puts.P99, p.Puts.Max)
	if p.Snapshots != nil {
		var counts []string
		for _, n := range p.Snapshots {
			counts = append(counts, strconv.Itoa(n))
		}
		cell += " (snapshots: " + strings.Join(counts, "+") + ")"
	}
	if p.Failed > 0 {
		cell += fmt.Sprintf("; %d puts failed", p.Failed)
	}
	if p.Puts.Rate < 0.95*float64(rate) {
		cell += fmt.Sprintf("; only %.0f a second", p.Puts.Rate)
	}
	return cell
}

func (j *joinFigures) cell() string {
	if j == nil {
		return noFigure
	}
	return fmt.Sprintf("%s (snapshots received: %d, failed puts: %d, health warnings: %d)",
		number(j.VoterS), j.Snapshots, j.Load.Failed, len(j.Sick))
}
