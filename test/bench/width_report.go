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

// summarizeWidth returns a table of the ratios by suite, and of all commands by mode.
func summarizeWidth(rows []widthRow) string {
	var suites, modes []string
	ratios := map[string][]float64{}
	add := func(names *[]string, name string, ratio float64) {
		if ratios[name] == nil {
			*names = append(*names, name)
		}
		ratios[name] = append(ratios[name], ratio)
	}
	for _, r := range rows {
		if r.Baseline == 0 {
			continue
		}
		add(&suites, r.Suite, r.ratio())
		if r.Suite != interfacesSuite && r.Suite != toolsSuite {
			add(&modes, "all commands, "+r.Mode, r.ratio())
		}
	}
	var b strings.Builder
	b.WriteString("| Cases | Number | Geometric mean of the ratios | Above 2 | Worst |\n|---|---|---|---|---|\n")
	for _, name := range slices.Concat(suites, modes) {
		logs, slow := 0.0, 0
		for _, ratio := range ratios[name] {
			logs += math.Log(ratio)
			if ratio > 2 {
				slow++
			}
		}
		n := len(ratios[name])
		fmt.Fprintf(&b, "| %s | %d | %.2f | %d | %.1f |\n", name, n, math.Exp(logs/float64(n)), slow, slices.Max(ratios[name]))
	}
	return b.String()
}
