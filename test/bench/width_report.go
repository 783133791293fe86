//go:build linux

package main

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// widthRow is the CPU time of one case, in microseconds.
type widthRow struct {
	Suite, Case, Size, Mode string
	// Baseline is 0 if Redis lacks the command.
	Ours, Baseline float64
}

func (r widthRow) String() string {
	details := slices.DeleteFunc([]string{r.Size, r.Mode}, func(s string) bool { return s == "" })
	return fmt.Sprintf("%s: %s (%s)", r.Suite, r.Case, strings.Join(details, ", "))
}

// ratio returns 0 if the row has no baseline.
func (r widthRow) ratio() float64 {
	if r.Baseline == 0 {
		return 0
	}
	return r.Ours / r.Baseline
}

func (r widthRow) ratioText() string {
	if r.Baseline == 0 {
		return ""
	}
	return formatQuantity(r.ratio(), "")
}

const widthReportFile = "width.md"

// writeReport writes all rows to a file, and prints their summary.
func (w *widthRun) writeReport() error {
	summary := summarizeWidth(w.rows)
	var b strings.Builder
	fmt.Fprintf(&b, "# CPU time of each command\n\nMachine: %s. Commit %s, Redis %s, seed %d.\n\n%s\n",
		w.results.Machine, w.results.Machine.Commit, w.results.Machine.Redis, w.seed, summary)
	b.WriteString("The baseline is Redis, except in the suite `interfaces`, where it is the same node over RESP.\n\n")
	b.WriteString("| Ratio | ringkv, µs | Baseline, µs | Suite | Case | Size | Mode |\n|---|---|---|---|---|---|---|\n")
	worstFirst := func(a, b widthRow) int { return cmp.Or(cmp.Compare(b.ratio(), a.ratio()), cmp.Compare(b.Ours, a.Ours)) }
	for _, r := range slices.SortedFunc(slices.Values(w.rows), worstFirst) {
		fmt.Fprintf(&b, "| %s | %s | %s | %s | `%s` | %s | %s |\n",
			r.ratioText(), formatQuantity(r.Ours, ""), formatQuantity(r.Baseline, ""), r.Suite, r.Case, r.Size, r.Mode)
	}
	name := filepath.Join(w.dir, widthReportFile)
	fmt.Printf("\n%s\nAll cases, the worst first: %s\n", summary, name)
	return os.WriteFile(name, []byte(b.String()), 0o644)
}

// writeChart replaces the chart of the performance page.
func (w *widthRun) writeChart() error {
	ofRedis := slices.DeleteFunc(groupRatios(w.rows), func(g ratioGroup) bool { return g.name == interfacesSuite })
	m := w.results.Machine
	caption := fmt.Sprintf("Up to 1, ringkv takes no more than Redis %s. The mean is geometric. Commit %s, seed %d, %s.",
		m.Redis, m.Commit, w.seed, m.processors())
	return os.WriteFile(filepath.Join(w.docs, widthChartFile), []byte(widthChart(ofRedis, caption)), 0o644)
}

// ratioGroup holds the ratios of a suite, or of all commands in one mode.
type ratioGroup struct {
	name   string
	ratios []float64
}

func (g ratioGroup) geometricMean() float64 {
	logs := 0.0
	for _, ratio := range g.ratios {
		logs += math.Log(ratio)
	}
	return math.Exp(logs / float64(len(g.ratios)))
}

// groupRatios returns a group for each suite, and then one for each mode.
func groupRatios(rows []widthRow) []ratioGroup {
	add := func(groups []ratioGroup, name string, ratio float64) []ratioGroup {
		i := slices.IndexFunc(groups, func(g ratioGroup) bool { return g.name == name })
		if i < 0 {
			return append(groups, ratioGroup{name, []float64{ratio}})
		}
		groups[i].ratios = append(groups[i].ratios, ratio)
		return groups
	}
	var suites, modes []ratioGroup
	for _, r := range rows {
		if r.Baseline == 0 {
			continue
		}
		suites = add(suites, r.Suite, r.ratio())
		if r.Suite != interfacesSuite && r.Suite != toolsSuite {
			modes = add(modes, "all commands, "+r.Mode, r.ratio())
		}
	}
	return append(suites, modes...)
}

// summarizeWidth returns a table of the groups.
func summarizeWidth(rows []widthRow) string {
	var b strings.Builder
	b.WriteString("| Cases | Number | Geometric mean of the ratios | Above 2 | Worst |\n|---|---|---|---|---|\n")
	for _, g := range groupRatios(rows) {
		slow := slices.DeleteFunc(slices.Clone(g.ratios), func(ratio float64) bool { return ratio <= 2 })
		fmt.Fprintf(&b, "| %s | %d | %.2f | %d | %.1f |\n", g.name, len(g.ratios), g.geometricMean(), len(slow), slices.Max(g.ratios))
	}
	return b.String()
}
