package main

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/units"
)

// The generated part of a page is between these lines; what is around them is written
// by people.
const (
	beginMark = "<!-- begin: written by make bench-peers -->"
	endMark   = "<!-- end: written by make bench-peers -->"
)

// The pages: what users want to know first, the same for all that is more than strings, and what explains it.
const (
	overview = "performance.md"
	features = "performance/features.md"
	details  = "inside/performance.md"
)

// writeReport renews the generated parts of the pages, and the charts.
func (r *results) writeReport(docs string) error {
	errs := []error{r.writePage(docs, overview), r.writePage(docs, features), r.writePage(docs, details), writeChart(docs, "ratios", r.ratioChart(false))}
	if slices.ContainsFunc(r.Comparisons, func(c comparison) bool { return c.Group == types }) {
		errs = append(errs, writeChart(docs, types, r.ratioChart(true)))
	}
	for _, c := range growthCharts {
		if lines := r.lines(c.name); len(lines) > 0 {
			errs = append(errs, writeChart(docs, c.name, growthChart(c.title, lines)))
		}
	}
	return errors.Join(errs...)
}

func (r *results) writePage(docs, page string) error {
	name := filepath.Join(docs, page)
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
	fmt.Fprintf(&b, "%s\n%s", beginMark, r.markdown(page))
	b.Write(old[end:])
	return os.WriteFile(name, b.Bytes(), 0o644)
}

func writeChart(docs, name, picture string) error {
	return os.WriteFile(filepath.Join(docs, "performance", name+".svg"), []byte(picture), 0o644)
}

// growthCharts are the charts of what grows. What they show is explained by hand, with
// the pictures, in performance.md.
var growthCharts = []struct{ name, title string }{
	{"keys", "rates by number of keys (one node, 50 connections, pipeline 16, 64 bytes)"},
	{"memory", "memory by number of keys (one node, 64 bytes)"},
	{"values", "rates by length of values (three copies, 50 connections)"},
	{"partitions", "rates by partitions (three copies, 50 connections, pipeline 16, 256 bytes)"},
	{"idle", "an idle node by partitions (three copies)"},
	{"connections", "rates by connections (three copies, 256 bytes)"},
	{"nodes", "rates by nodes, all on this machine (three copies, 50 connections, 256 bytes)"},
}

func (r *results) lines(chart string) (out []series) {
	for _, s := range r.Series {
		if s.Chart == chart {
			out = append(out, s)
		}
	}
	return out
}

// titles are the headings of the groups, in the order of the pages.
var titles = []struct{ group, title, page string }{
	{"rf1", "One node, one copy", overview},
	{"rf3", "Three nodes, three copies", overview},
	{types, "Hashes, lists, sets and sorted sets", features},
	{large, "One collection of ten million elements", features},
	{applications, "Scripts, streams, messages and transactions", features},
	{"secure", "Three nodes with TLS between them", features},
	{"backups", "Backups", features},
	{splits, "One partition becomes sixteen", overview},
	{scale, "Three nodes become nine", overview},
	{"memory", "Memory", overview},
	{"restart", "Restart", overview},
	{"kills", "A killed leader", overview},
	{"drain", "A node stopped gracefully", overview},
	{"idle", "Idle", overview},
	{limits, "What this machine allows", details},
	{nearLimit, "Three nodes beside what it allows", details},
	{costs, "What a write in three copies takes", details},
	{"forward", "Asked of a node that does not lead", details},
	{"pauses", "Pauses", details},
}

// pageOf returns the page that a group is on; empty for an unknown one.
func pageOf(group string) string {
	for _, t := range titles {
		if t.group == group {
			return t.page
		}
	}
	return ""
}

func (r *results) markdown(page string) string {
	var b strings.Builder
	if page == overview {
		fmt.Fprintf(&b, "\nThe last run: %s.\n", r.Machine)
		b.WriteString("\n![ratios](performance/ratios.svg)\n")
	}
	for _, t := range titles {
		if t.page == page {
			r.writeGroup(&b, t.group, t.title)
		}
	}
	b.WriteString("\n")
	return b.String()
}

func (r *results) writeGroup(b *strings.Builder, group, title string) {
	var rows []comparison
	for _, c := range r.Comparisons {
		if c.Group == group {
			rows = append(rows, c)
		}
	}
	if len(rows) == 0 {
		return
	}
	subject := ringkv
	if group == limits {
		subject = systemCalls
	}
	fmt.Fprintf(b, "\n### %s\n", title)
	if group == types {
		fmt.Fprintf(b, "\n![ratios](%s.svg)\n", types)
	}
	fmt.Fprintf(b, "\n| work | %s | peer | ratio |\n|---|---|---|---|\n", subject)
	for i := range rows {
		rows[i].writeRow(b)
	}
	fmt.Fprintf(b, "\n%s\n", measuredAt(rows))
}

// measuredAt tells of which commits and processors rows are, which may have been measured in several runs.
func measuredAt(rows []comparison) string {
	const minute = "2006-01-02 15:04 UTC"
	byTime := func(a, b comparison) int { return a.At.Compare(b.At) }
	first, last := slices.MinFunc(rows, byTime), slices.MaxFunc(rows, byTime)
	on := first.Processors
	if last.Processors != on {
		on += " and " + last.Processors
	}
	if first.Commit == last.Commit {
		return fmt.Sprintf("Commit %s, %s; %s.", first.Commit, first.At.Format(minute), on)
	}
	return fmt.Sprintf("Commits %s, %s, to %s, %s; %s.", first.Commit, first.At.Format(minute), last.Commit, last.At.Format(minute), on)
}

func (c *comparison) writeRow(b *strings.Builder) {
	theirs, ratio := c.Peer, ""
	if len(c.Theirs) > 0 {
		theirs = c.describe(c.Theirs) + " (" + c.Peer + ")"
	}
	if len(c.Theirs) > 0 && c.value(c.Theirs) != 0 {
		middle, least, most := c.ratios()
		ratio = fmt.Sprintf("%.2f", middle)
		if least != most {
			ratio += fmt.Sprintf(" (%.2f to %.2f)", least, most)
		}
	}
	work := c.Work
	if c.Note != "" {
		work += " (" + c.Note + ")"
	}
	fmt.Fprintf(b, "| %s | %s | %s | %s |\n", work, c.describe(c.Ours), theirs, ratio)
}

// describe is the value that stands for all rounds, with their spread.
func (c *comparison) describe(rounds []float64) string {
	text := quantity(c.value(rounds), c.Unit)
	if c.Worst {
		return fmt.Sprintf("%s (median %s of %d)", text, quantity(median(rounds), c.Unit), len(rounds))
	}
	return text
}

// quantity prints a value with its unit.
func quantity(v float64, unit string) string {
	switch unit {
	case "/s":
		return units.Count(int64(v)) + "/s"
	case perKey:
		return units.Count(int64(v)) + " " + unit
	}
	number := fmt.Sprintf("%.3g", v)
	if v > 999 { // which might be 1e+03
		number = units.Count(int64(math.Round(v)))
	}
	return strings.TrimSpace(number + " " + unit)
}
