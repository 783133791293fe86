//go:build linux

package main

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/units"
)

// The generated part of the page is between these lines.
const (
	beginMark = "<!-- begin: written by make bench-peers -->"
	endMark   = "<!-- end: written by make bench-peers -->"
)

// The page for users and its charts, relative to the manual's directory, and the full report, relative to the run's.
const (
	pageFile         = "performance.md"
	chartFile        = "performance/ratios.svg"
	scalingChartFile = "performance/scaling.svg"
	reportFile       = "report.md"
)

// table is some rows under a heading.
type table struct {
	title string
	chart string // an image in Markdown, or ""
	rows  []comparison
}

// writePage replaces the generated part of the page for users, and its charts.
func (r *results) writePage(docs string) error {
	name := filepath.Join(docs, pageFile)
	old, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	begin, end := bytes.Index(old, []byte(beginMark)), bytes.Index(old, []byte(endMark))
	if begin < 0 || end < begin {
		return fmt.Errorf("%s: the lines %q and %q are missing", name, beginMark, endMark)
	}
	var b bytes.Buffer
	b.Write(old[:begin])
	fmt.Fprintf(&b, "%s\n\n![Throughput of ringkv relative to other stores](%s)\n%s\n", beginMark, chartFile, r.pageTables())
	b.Write(old[end:])
	return errors.Join(
		os.WriteFile(name, b.Bytes(), 0o644),
		os.WriteFile(filepath.Join(docs, chartFile), []byte(r.ratioChart()), 0o644),
		os.WriteFile(filepath.Join(docs, scalingChartFile), []byte(r.scalingChart()), 0o644))
}

// writeReport writes a table with all rows of each group into dir.
func (r *results) writeReport(dir string) error {
	var tables []table
	for _, c := range r.Comparisons {
		i := slices.IndexFunc(tables, func(t table) bool { return t.title == c.Group })
		if i < 0 {
			i = len(tables)
			tables = append(tables, table{title: c.Group})
		}
		tables[i].rows = append(tables[i].rows, c)
	}
	return os.WriteFile(filepath.Join(dir, reportFile), []byte("# Benchmark report\n"+r.markdown(tables)), 0o644)
}

// markdown returns the description of the machine, and the tables.
func (r *results) markdown(tables []table) string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nMachine: %s.\n", r.Machine)
	isOneRun := len(r.Comparisons) > 0 && !slices.ContainsFunc(r.Comparisons, func(c comparison) bool {
		return c.Commit != r.Machine.Commit || c.Processors != r.Machine.processors()
	})
	if isOneRun {
		fmt.Fprintln(&b, provenance(r.Comparisons, r.Machine.processors()))
	}
	for _, t := range tables {
		fmt.Fprintf(&b, "\n## %s\n\n", t.title)
		if t.chart != "" {
			fmt.Fprintf(&b, "%s\n\n", t.chart)
		}
		writeTable(&b, t.rows)
		if !isOneRun {
			fmt.Fprintf(&b, "\n%s\n", provenance(t.rows, r.Machine.processors()))
		}
	}
	return b.String()
}

// writeTable writes rows as Markdown, without the columns that are empty in all of them.
func writeTable(b *strings.Builder, rows []comparison) {
	header := []string{"Workload", "Compared with", ringkv, "Baseline", "Ratio", "Range"}
	lines := [][]string{header, slices.Repeat([]string{"---"}, len(header))}
	for i := range rows {
		lines = append(lines, rows[i].cells())
	}
	for _, line := range lines {
		for column, cell := range line {
			if slices.ContainsFunc(lines[2:], func(row []string) bool { return row[column] != "" }) {
				fmt.Fprintf(b, "| %s ", cell)
			}
		}
		b.WriteString("|\n")
	}
}

// provenance names the commits and the versions of other stores that rows were measured with, and their CPUs unless
// those are the current ones.
func provenance(rows []comparison, current string) string {
	var commits, versions, cpus []string
	note := func(list *[]string, s string) {
		if s != "" && !slices.Contains(*list, s) {
			*list = append(*list, s)
		}
	}
	for _, c := range rows {
		note(&commits, c.Commit)
		note(&versions, c.PeerVersion)
		note(&cpus, c.Processors)
	}
	text := "Measured at commit " + strings.Join(commits, " and ")
	if len(versions) > 0 {
		text += ", with " + strings.Join(versions, ", ")
	}
	if !slices.Equal(cpus, []string{current}) {
		text += ", on " + strings.Join(cpus, " and ")
	}
	return text + "."
}

// cells returns the row's text for each column of writeTable.
func (c *comparison) cells() []string {
	work := c.Work
	if c.Note != "" {
		work += " (" + c.Note + ")"
	}
	var theirs, ratio, spread string
	if len(c.Theirs) > 0 {
		theirs = formatQuantity(c.value(c.Theirs), c.Unit)
	}
	if middle, least, most := c.ratios(); middle != 0 {
		ratio = fmt.Sprintf("%.2f", middle)
		if least != most {
			spread = fmt.Sprintf("%.2f–%.2f", least, most)
		}
	}
	return []string{work, c.Peer, formatQuantity(c.value(c.Ours), c.Unit), theirs, ratio, spread}
}

// rounded returns a value as it is printed: with three significant digits, or as an integer if that has more.
func rounded(v float64) float64 {
	if v >= 100 {
		return math.Round(v)
	}
	short, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 3, 64), 64) // FormatFloat's output always parses
	return short
}

// formatQuantity formats a value with its unit.
func formatQuantity(v float64, unit string) string {
	v = rounded(v)
	number := strconv.FormatFloat(v, 'f', -1, 64)
	if v >= 1000 {
		number = units.Count(int64(v))
	}
	if strings.HasPrefix(unit, "/") {
		return number + unit
	}
	return strings.TrimSpace(number + " " + unit)
}
