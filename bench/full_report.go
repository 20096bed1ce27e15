package main

import (
	"cmp"
	"fmt"
	"slices"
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

// fullFigures is one run of a system. What was not measured is zero.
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
	Backend     figures   `json:"backend,omitzero"`
	RestartS    float64   `json:"restart_s,omitempty"`

	Join         *joinFigures `json:"join,omitempty"`
	BackupS      float64      `json:"backup_s,omitempty"`
	BackupMB     float64      `json:"backup_mb,omitempty"`
	RestoreS     float64      `json:"restore_s,omitempty"`     // until the first write
	RestoreAllS  float64      `json:"restore_all_s,omitempty"` // until all nodes vote
	Snapshotting *pacedRun    `json:"with_snapshots,omitempty"`
}

// fullColumn has the runs of one system.
type fullColumn []*fullFigures

// columns returns Conclave first.
func (r *fullResults) columns() (columns []fullColumn) {
	for _, f := range r.Systems {
		switch i := slices.IndexFunc(columns, func(c fullColumn) bool { return c[0].System == f.System }); {
		case i >= 0:
			columns[i] = append(columns[i], f)
		case f.System == product:
			columns = slices.Insert(columns, 0, fullColumn{f})
		default:
			columns = append(columns, fullColumn{f})
		}
	}
	return columns
}

func (r *fullResults) publish(page string) error {
	return writePage(page, "<!-- full: begin -->", "<!-- full: end -->", r.table())
}

func (r *fullResults) table() string {
	var b strings.Builder
	head := []string{fmt.Sprintf("%s entries in %s rooms", thousands(r.Entries), thousands(r.Entries/fullPerRoom))}
	var versions []string
	for _, c := range r.columns() {
		head = append(head, c[0].System)
		versions = append(versions, c[0].System+" "+c[0].Version)
	}
	fmt.Fprintf(&b, "%s, %s. %s.\n\n```\n%s\n```\n\n", r.Date, r.Machine, strings.Join(versions, ", "), r.Command)
	b.WriteString(tableHead(head...))
	row := func(title string, of func(f *fullFigures) fullCell) {
		cells := []string{title}
		for _, c := range r.columns() {
			cells = append(cells, c.summary(of))
		}
		if slices.ContainsFunc(cells[1:], func(c string) bool { return c != noFigure }) {
			b.WriteString(tableRow(cells...))
		}
	}
	row("time to fill, s", func(f *fullFigures) fullCell { return cellOf(f.FillS) })
	row("peak memory of a node while it is filled and overwritten, MB",
		func(f *fullFigures) fullCell { return cellOf(f.LoadPeakMB) })
	row(fmt.Sprintf("%s puts a second for %.0f s: p99, longest, ms", thousands(r.Rate), r.PacedS),
		func(f *fullFigures) fullCell { return f.Paced.cell(r.Rate) })
	row("the same with a snapshot on every node", func(f *fullFigures) fullCell { return f.Snapshotting.cell(r.Rate) })
	row("64 clients, puts a second", func(f *fullFigures) fullCell { return cellOf(f.Throughput.Rate) })
	row("CPU time of such a put: nodes, client, µs",
		func(f *fullFigures) fullCell { return cellOf(f.Throughput.CPU, f.Throughput.Client) })
	row("one client with 64 callers, puts a second", func(f *fullFigures) fullCell { return cellOf(f.Backend.Rate) })
	row("all three killed: first write after, s", func(f *fullFigures) fullCell { return cellOf(f.RestartS) })
	row("an empty node joins under load: voter after, s", func(f *fullFigures) fullCell { return f.Join.cell() })
	row("backup: MB, s", func(f *fullFigures) fullCell { return cellOf(f.BackupMB, f.BackupS) })
	row("restore: first write, three voters after, s",
		func(f *fullFigures) fullCell { return cellOf(f.RestoreS, f.RestoreAllS) })
	row("peak memory of a node in any row, MB", func(f *fullFigures) fullCell { return cellOf(f.PeakMB) })
	row("the same without mapped files, MB", func(f *fullFigures) fullCell { return cellOf(f.AnonymousMB) })
	for _, f := range r.Systems {
		if f.Failure != "" {
			fmt.Fprintf(&b, "\nA run of %s did not finish: %s\n", f.System, f.Failure)
		}
	}
	return b.String()
}

// fullCell is what one run contributes to a cell. A figure that was not measured is zero.
type fullCell struct {
	figures [2]float64
	notes   []string
}

func cellOf(figures ...float64) (c fullCell) {
	copy(c.figures[:], figures)
	return c
}

// summary returns the median and the range of each figure, and the notes of all runs.
func (c fullColumn) summary(of func(*fullFigures) fullCell) string {
	var values [2][]float64
	var texts, notes []string
	for _, run := range c {
		cell := of(run)
		notes = append(notes, cell.notes...)
		for i, v := range cell.figures {
			if v > 0 {
				values[i] = append(values[i], v)
			}
		}
	}
	for _, runs := range values {
		if len(runs) > 0 {
			texts = append(texts, medianAndRange(runs))
		}
	}
	slices.Sort(notes)
	return strings.Join(append([]string{cmp.Or(strings.Join(texts, ", "), noFigure)}, slices.Compact(notes)...), "; ")
}

func medianAndRange(values []float64) string {
	low, high := number(slices.Min(values)), number(slices.Max(values))
	if low == high {
		return low
	}
	return fmt.Sprintf("%s (%s–%s)", number(middle(values)), low, high)
}

func (p *pacedRun) cell(rate int) fullCell {
	if p == nil {
		return fullCell{}
	}
	c := cellOf(p.Puts.P99, p.Puts.Max)
	if p.Snapshots != nil {
		var counts []string
		for _, n := range p.Snapshots {
			counts = append(counts, fmt.Sprint(n))
		}
		c.notes = append(c.notes, "snapshots: "+strings.Join(counts, "+"))
	}
	if p.Failed > 0 {
		c.notes = append(c.notes, fmt.Sprintf("%d puts failed in a run", p.Failed))
	}
	if p.Puts.Rate < 0.95*float64(rate) {
		c.notes = append(c.notes, fmt.Sprintf("only %.0f a second in a run", p.Puts.Rate))
	}
	return c
}

func (j *joinFigures) cell() fullCell {
	if j == nil {
		return fullCell{}
	}
	c := cellOf(j.VoterS)
	c.notes = append(c.notes,
		fmt.Sprintf("snapshots received: %d, failed puts: %d, health warnings: %d", j.Snapshots, j.Load.Failed, len(j.Sick)))
	return c
}
