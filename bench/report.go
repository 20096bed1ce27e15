package main

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"image/color"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

// product is the system that the others are compared with.
const product = "Conclave"

const mainTable = "bench"

// tableOf returns the table of a workload, as the markers of the page name it.
func tableOf(workload string) string {
	if kind, _, _ := strings.Cut(workload, "-"); kind == "far" || kind == "defaults" {
		return kind
	}
	return mainTable
}

// machine describes this machine.
func machine() string {
	cpu := "unknown CPU"
	if f, err := os.Open("/proc/cpuinfo"); err == nil {
		defer f.Close()
		lines := bufio.NewScanner(f)
		for lines.Scan() {
			if name, value, ok := strings.Cut(lines.Text(), ":"); ok && strings.TrimSpace(name) == "model name" {
				cpu = strings.TrimSpace(value)
				break
			}
		}
	}
	return fmt.Sprintf("%d cores (%s), %s", runtime.NumCPU(), cpu, runtime.Version())
}

// of returns the values by which a workload is judged, one for each round.
func (r *results) of(w workload, system string) []float64 {
	return r.figures(w, system, w.better.value)
}

// figures returns one figure of a workload for each round in which it was measured.
func (r *results) figures(w workload, system string, figure func(figures) float64) (values []float64) {
	for _, run := range r.Runs {
		if run.Workload == w.name && run.System == system && !run.Skipped {
			if v := figure(run.Figures); v > 0 {
				values = append(values, v)
			}
		}
	}
	return values
}

// systems returns the names in the order of the columns. The first is compared with the others: Conclave, or else the
// last of the builds that -systems names.
func (r *results) systems() []string {
	var names []string
	for _, run := range r.Runs {
		if !slices.Contains(names, run.System) {
			names = append(names, run.System)
		}
	}
	first := slices.Index(names, product)
	for i, name := range slices.Backward(names) {
		if first < 0 && isConclave(name) {
			first = i
		}
	}
	if first > 0 {
		names[0], names[first] = names[first], names[0]
	}
	return names
}

// times returns how many times better one figure is than another, as the report prints them.
func (j judged) times(ours, theirs float64) float64 {
	if j == byRate {
		return printed(ours) / printed(theirs)
	}
	return printed(theirs) / printed(ours)
}

func printed(v float64) float64 {
	v, _ = strconv.ParseFloat(number(v), 64)
	return v
}

// ratio returns the ratio of two systems' medians, and the lowest and highest ratio within one round. Above 1, Conclave
// is better.
func (r *results) ratio(w workload, peer string) (median, low, high float64, ok bool) {
	subject := r.systems()[0]
	rounds := map[string]map[int]float64{subject: {}, peer: {}}
	for _, run := range r.Runs {
		if of := rounds[run.System]; of != nil && run.Workload == w.name {
			of[run.Round] = w.better.value(run.Figures)
		}
	}
	var ratios []float64
	for round, ours := range rounds[subject] {
		if theirs := rounds[peer][round]; ours > 0 && theirs > 0 {
			ratios = append(ratios, w.better.times(ours, theirs))
		}
	}
	if len(ratios) == 0 {
		return 0, 0, 0, false
	}
	return w.better.times(middle(r.of(w, subject)), middle(r.of(w, peer))), slices.Min(ratios), slices.Max(ratios), true
}

func middle(values []float64) float64 {
	if len(values) == 0 {
		return 0
	}
	sorted := slices.Sorted(slices.Values(values))
	n := len(sorted)
	return (sorted[(n-1)/2] + sorted[n/2]) / 2
}

// origin says where and how the results were measured.
func (r *results) origin() string {
	var versions []string
	for _, name := range r.systems() {
		versions = append(versions, name+" "+r.Versions[name])
	}
	return fmt.Sprintf("%s, %s. %s.\n\n```\n%s\n```\n\n", r.Date, r.Machine, strings.Join(versions, ", "), r.Command)
}

// table returns the comparison as Markdown.
func (r *results) table() string {
	var b strings.Builder
	names := r.systems()
	ratioFormat := "**%.1f ×** (%.1f–%.1f)"
	if slices.ContainsFunc(names[1:], isConclave) {
		ratioFormat = "**%.2f ×** (%.2f–%.2f)" // two builds differ by little
	}
	head := append([]string{"workload", "judged by"}, names...)
	for _, peer := range names[1:] {
		head = append(head, "against "+peer)
	}
	head = append(head, "p99, ms", "CPU time of the nodes, µs", "of the client, µs")
	b.WriteString(r.origin() + tableHead(head...))
	for _, w := range allWorkloads() {
		if len(r.of(w, names[0])) == 0 {
			continue
		}
		cells := append([]string{w.detail, w.better.unit()}, r.medians(w, w.better.value)...)
		for _, peer := range names[1:] {
			cell := noFigure
			if median, low, high, ok := r.ratio(w, peer); ok {
				cell = fmt.Sprintf(ratioFormat, median, low, high)
			}
			if w.oneRound {
				cell, _, _ = strings.Cut(cell, " (")
			}
			cells = append(cells, cell)
		}
		for _, figure := range []func(figures) float64{figures.p99, figures.cpu, figures.client} {
			cells = append(cells, strings.Join(r.medians(w, figure), "/"))
		}
		b.WriteString(tableRow(cells...))
	}
	fmt.Fprintf(&b, "\nThe last three columns are %s. CPU time is per operation.\n", strings.Join(names, "/"))
	return b.String() + r.failures()
}

// failures returns a paragraph for each run that has left a gap.
func (r *results) failures() string {
	var b strings.Builder
	for _, run := range r.Runs {
		if run.Failure != "" {
			fmt.Fprintf(&b, "\n%s failed in round %d of %s, which is left out.\n", run.System, run.Round, run.Workload)
		}
	}
	return b.String()
}

func allWorkloads() (list []workload) {
	for _, w := range workloads() {
		list = append(list, w.withEachClient()...)
	}
	return list
}

// medians returns a cell for each system.
func (r *results) medians(w workload, figure func(figures) float64) (cells []string) {
	for _, name := range r.systems() {
		cells = append(cells, measured(middle(r.figures(w, name, figure))))
	}
	return cells
}

const noFigure = "–"

// measured is like number, for a figure that is 0 if it was not measured.
func measured(v float64) string {
	if v == 0 {
		return noFigure
	}
	return number(v)
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func tableHead(cells ...string) string {
	return tableRow(cells...) + tableRow(slices.Repeat([]string{"---"}, len(cells))...)
}

func number(v float64) string {
	switch {
	case v >= 100:
		return fmt.Sprintf("%.0f", v)
	case v >= 10:
		return fmt.Sprintf("%.1f", v)
	}
	return fmt.Sprintf("%.2f", v)
}

// publish writes the comparison and the plot.
func (r *results) publish(page, plotFile string) error {
	if len(r.Runs) == 0 {
		return errors.New("no workload has run")
	}
	if plotFile != "" {
		if err := r.plot(plotFile); err != nil {
			return fmt.Errorf("plot: %w", err)
		}
	}
	table := tableOf(r.Runs[len(r.Runs)-1].Workload)
	return writePage(page, "<!-- "+table+": begin -->", "<!-- "+table+": end -->", r.table())
}

// writePage puts a text between two markers of a page, or on stdout without a page.
func writePage(page, begin, end, text string) error {
	if page == "" {
		fmt.Print(text)
		return nil
	}
	old, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	before, rest, ok := bytes.Cut(old, []byte(begin))
	_, after, ok2 := bytes.Cut(rest, []byte(end))
	if !ok || !ok2 {
		return fmt.Errorf("%s has no markers %s and %s", page, begin, end)
	}
	whole := fmt.Sprintf("%s%s\n\n%s\n%s%s", before, begin, text, end, after)
	return os.WriteFile(page, []byte(whole), 0o644)
}

// plot draws the ratios as bars, on a logarithmic scale.
func (r *results) plot(path string) error {
	p := plot.New()
	p.Title.Text = "Times better than etcd and NATS, same machine and run"
	p.Legend.Top = true // the right of the upper rows is free
	p.Legend.ThumbnailWidth = vg.Points(40)
	p.X.Scale, p.X.Tick.Marker = plot.LogScale{}, plot.ConstantTicks{
		{Value: 0.5, Label: "0.5"},
		{Value: 1, Label: "1"},
		{Value: 2, Label: "2"},
		{Value: 5, Label: "5"},
		{Value: 10, Label: "10"},
		{Value: 20, Label: "20"},
		{Value: 50, Label: "50"},
		{Value: 100, Label: "100"},
		{Value: 200, Label: "200"},
		{Value: 500, Label: "500"},
	}
	p.X.Min, p.X.Max = 0.5, 100
	var names []string
	all := workloads()
	slices.Reverse(all)
	colors := map[string]color.Color{
		"etcd": color.RGBA{R: 0x1f, G: 0x77, B: 0xb4, A: 0xff},
		"NATS": color.RGBA{R: 0xff, G: 0x7f, B: 0x0e, A: 0xff},
	}
	points := map[string]plotter.XYs{}
	for _, w := range all {
		row := float64(len(names))
		found := false
		for _, peer := range []string{"etcd", "NATS"} {
			if median, low, high, ok := r.ratio(w, peer); ok {
				found = true
				points[peer] = append(points[peer], plotter.XY{X: median, Y: row})
				line, err := plotter.NewLine(plotter.XYs{{X: low, Y: row}, {X: high, Y: row}})
				if err != nil {
					return err
				}
				line.Color = colors[peer]
				p.Add(line)
				p.X.Max = max(p.X.Max, high*1.5)
				p.X.Min = min(p.X.Min, low*0.8)
			}
		}
		if found {
			names = append(names, w.name)
		}
	}
	one, err := plotter.NewLine(plotter.XYs{{X: 1, Y: -0.5}, {X: 1, Y: float64(len(names)) - 0.5}})
	if err != nil {
		return err
	}
	p.Add(one)
	for _, peer := range []string{"etcd", "NATS"} {
		if len(points[peer]) == 0 {
			continue
		}
		s, err := plotter.NewScatter(points[peer])
		if err != nil {
			return err
		}
		s.Color, s.Radius = colors[peer], vg.Points(4)
		p.Add(s)
		p.Legend.Add("against "+peer, s)
	}
	p.NominalY(names...)
	img := vgsvg.New(18*vg.Centimeter, vg.Length(len(names)+4)*0.8*vg.Centimeter)
	p.Draw(draw.New(img))
	return saveSVG(img, path)
}

// saveSVG writes a picture. It names other fonts with the same metrics, because few browsers have the plot's own.
func saveSVG(img *vgsvg.Canvas, path string) error {
	var b strings.Builder
	if _, err := img.WriteTo(&b); err != nil {
		return err
	}
	text := strings.ReplaceAll(b.String(), "Liberation Serif;", "Liberation Serif,Times New Roman,Times,serif;")
	return os.WriteFile(path, []byte(text), 0o644)
}
