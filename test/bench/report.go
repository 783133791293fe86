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

// topic is the table of one group.
type topic struct {
	group, title string
	published    bool     // the table is on the page for users, not only in the full report
	except       []string // rows whose workload contains one of these are left out of that page
}

// publishes reports whether a row belongs in this table on the page for users.
func (t topic) publishes(c *comparison) bool {
	excepted := slices.ContainsFunc(t.except, func(part string) bool { return strings.Contains(c.Work, part) })
	return t.published && t.group == c.Group && !excepted
}

// topics are in the order in which they are printed.
var topics = []topic{
	{group: scalingGroup, title: "Estimated capacity of nine nodes", published: true},
	{group: "rf3", title: "Three nodes with three replicas", published: true, except: []string{"200 connections"}},
	{group: "rf1", title: "One node", published: true, except: []string{"200 connections", "pipeline 16, p99"}},
	{group: commandsGroup, title: "Large values, scripts and ranges on one node", published: true, except: []string{"on 16 MiB"}},
	{group: layouts, title: "Sixteen partitions compared with one", published: true, except: []string{"CPU time"}},
	{group: spanning, title: "Commands that span partitions", published: true, except: []string{"Bytes logged", "million elements"}},
	{group: documentsGroup, title: "JSON documents", published: true},
	{group: searchGroup, title: "Indexes and queries", published: true},
	{group: vectorsGroup, title: "Vector search", published: true},
	{group: "kills", title: "Failover after a leader crashes", published: true},
	{group: "drain", title: "Graceful restart of a node", published: true},
	{group: "restart", title: "Startup time", published: true},
	{group: evictionGroup, title: "Cache misses", published: true},
	{group: cacheGroup, title: "Writing to a full cache", published: true},
	{group: tieringGroup, title: "Data larger than memory", published: true, except: []string{"disk reads", "Disk reads", "Bytes read"}},
	{group: bigPartition, title: "One partition of 4 GiB", published: true},
	{group: standbyGroup, title: "A standby cluster", published: true},
	{group: "memory", title: "Memory per key", published: true},
	{group: "idle", title: "Idle CPU usage", published: true},
	{group: types, title: "Hashes, lists, sets and sorted sets"},
	{group: applications, title: "Scripts, streams, pub/sub and transactions"},
	{group: "secure", title: "TLS between nodes"},
	{group: "backups", title: "Backup and restore"},
	{group: splits, title: "Splitting one partition into sixteen"},
	{group: scale, title: "Scaling from three nodes to nine"},
	{group: scaledBack, title: "After scaling from three nodes to five and back"},
	{group: scalingSizes, title: "Estimated capacity by number of nodes"},
	{group: scalingCounts, title: "Work per command on nine nodes"},
	{group: scalingLatency, title: "Latency of nine nodes that are 1 ms apart"},
	{group: limits, title: "Upper bound of the machine"},
	{group: nearLimit, title: "Three nodes compared with the upper bound"},
	{group: costs, title: "Cost of a replicated write"},
	{group: "forward", title: "Forwarding to the leader"},
	{group: "pauses", title: "Tail latency"},
	{group: large, title: "Collections with ten million elements"},
}

// published returns the results that belong in the manual, in a table or in the scaling chart.
func (r *results) published() *results {
	out := &results{Machine: r.Machine}
	for _, c := range r.Comparisons {
		if c.Group == scalingSizes || slices.ContainsFunc(topics, func(t topic) bool { return t.publishes(&c) }) {
			out.Comparisons = append(out.Comparisons, c)
		}
	}
	return out
}

// pageTables returns the tables of the page for users, which has only a chart of the sizes.
func (r *results) pageTables() string {
	rows := slices.DeleteFunc(slices.Clone(r.Comparisons), func(c comparison) bool { return c.Group == scalingSizes })
	return (&results{Machine: r.Machine, Comparisons: rows}).markdown()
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

// writeReport writes all tables and the growth charts into dir.
func (r *results) writeReport(dir string) error {
	text := "# Benchmark report\n" + r.markdown()
	var errs []error
	for _, c := range growthCharts {
		if lines := r.lines(c.name); len(lines) > 0 {
			text += fmt.Sprintf("\n![%s](%s.svg)\n", c.title, c.name)
			errs = append(errs, os.WriteFile(filepath.Join(dir, c.name+".svg"), []byte(growthChart(c.title, lines)), 0o644))
		}
	}
	return errors.Join(append(errs, os.WriteFile(filepath.Join(dir, reportFile), []byte(text), 0o644))...)
}

// growthCharts are the charts of the growth group.
var growthCharts = []struct{ name, title string }{
	{"keys", "Throughput by number of keys (one node, 50 connections, pipeline 16, 64 bytes)"},
	{"memory", "Memory by number of keys (one node, 64 bytes)"},
	{"values", "Throughput by value size (three replicas, 50 connections)"},
	{"partitions", "Throughput by partitions (three replicas, 50 connections, pipeline 16, 256 bytes)"},
	{"idle", "Idle CPU usage by partitions (three replicas)"},
	{"connections", "Throughput by connections (three replicas, 256 bytes)"},
	{"nodes", "Throughput by nodes on one machine (three replicas, 50 connections, 256 bytes)"},
}

func (r *results) lines(chart string) (out []series) {
	for _, s := range r.Series {
		if s.Chart == chart {
			out = append(out, s)
		}
	}
	return out
}

// markdown returns the description of the machine, and a table for each topic that has results.
func (r *results) markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "\nMachine: %s.\n", r.Machine)
	isOneRun := len(r.Comparisons) > 0 && !slices.ContainsFunc(r.Comparisons, func(c comparison) bool {
		return c.Commit != r.Machine.Commit || c.Processors != r.Machine.processors()
	})
	if isOneRun {
		fmt.Fprintln(&b, provenance(r.Comparisons, r.Machine.processors()))
	}
	for _, t := range topics {
		rows := slices.DeleteFunc(slices.Clone(r.Comparisons), func(c comparison) bool { return c.Group != t.group })
		if len(rows) == 0 {
			continue
		}
		subject := ringkv
		if t.group == limits {
			subject = minimalServer
		}
		fmt.Fprintf(&b, "\n## %s\n\n", t.title)
		writeTable(&b, subject, rows)
		if !isOneRun {
			fmt.Fprintf(&b, "\n%s\n", provenance(rows, r.Machine.processors()))
		}
	}
	return b.String()
}

// writeTable writes rows as Markdown, without the columns that are empty in all of them.
func writeTable(b *strings.Builder, subject string, rows []comparison) {
	header := []string{"Workload", "Compared with", subject, "Baseline", "Ratio", "Range"}
	table := [][]string{header, slices.Repeat([]string{"---"}, len(header))}
	for i := range rows {
		table = append(table, rows[i].cells())
	}
	for _, line := range table {
		for column, cell := range line {
			if slices.ContainsFunc(table[2:], func(row []string) bool { return row[column] != "" }) {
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
