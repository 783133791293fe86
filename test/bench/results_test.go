//go:build linux

package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
)

func TestRatioMatchesPrintedValues(t *testing.T) {
	// The median of the per-round ratios is 1.5, which would not match the two medians beside it.
	c := comparison{Work: "GET", Unit: "/s", Peer: "other", Ours: []float64{1500, 2000, 4500}, Theirs: []float64{1000, 4000, 2500}}
	require.Equal(t, []string{"GET", "other", "2,000/s", "2,500/s", "0.80", "0.50–1.80"}, c.cells())

	c = comparison{Work: "p99", Unit: "ms", Peer: "other", Ours: []float64{10.04}, Theirs: []float64{1.004}}
	require.Equal(t, []string{"p99", "other", "10 ms", "1 ms", "10.00", ""}, c.cells())

	c = comparison{Work: "pause", Unit: "ms", Peer: "other", Worst: true, Ours: []float64{1, 9, 2}, Theirs: []float64{30, 3}}
	require.Equal(t, []string{"pause", "other", "9 ms", "30 ms", "0.30", ""}, c.cells(), "maximum divided by maximum")
}

func TestNoRatioWithoutBaseline(t *testing.T) {
	c := comparison{Work: "completed", Unit: "%", Peer: "other", Ours: []float64{99}, Theirs: []float64{0}}
	require.Equal(t, []string{"completed", "other", "99 %", "0 %", "", ""}, c.cells())

	middle, least, most := (&comparison{Ours: []float64{1}}).ratios()
	require.Equal(t, []float64{0, 0, 0}, []float64{middle, least, most})
}

// newManual returns a directory with a page that has text around its generated part.
func newManual(t *testing.T) (docs, page string) {
	t.Helper()
	docs = t.TempDir()
	page = filepath.Join(docs, pageFile)
	require.NoError(t, os.WriteFile(page, []byte("# Above\n\n"+beginMark+"\nold\n"+endMark+"\n\nbelow\n"), 0o644))
	return docs, page
}

func readText(t *testing.T, name string) string {
	t.Helper()
	b, err := os.ReadFile(name)
	require.NoError(t, err)
	return string(b)
}

func TestDiagnosticsAppearOnlyInTheFullReport(t *testing.T) {
	docs, page := newManual(t)
	r := &results{Series: []series{{Chart: "keys", Line: "SET", Unit: "/s", At: []point{{X: 1, Y: 10}, {X: 4, Y: 20}}}}}
	r.add(comparison{Group: "rf3", Work: "SET, 50 connections", Ours: []float64{1}})
	r.add(comparison{Group: "rf3", Work: "SET, 200 connections", Ours: []float64{1}})
	r.add(comparison{Group: costs, Work: "context switches", Ours: []float64{1}})
	dir := t.TempDir()
	require.NoError(t, errors.Join(r.publish(docs), r.writeReport(dir)))

	require.Contains(t, readText(t, page), "| SET, 50 connections |")
	for _, diagnostic := range []string{"200 connections", "context switches", "keys"} {
		require.NotContains(t, readText(t, page), diagnostic)
		require.NotContains(t, readText(t, filepath.Join(docs, resultsFile)), diagnostic)
		require.Contains(t, readText(t, filepath.Join(dir, reportFile)), diagnostic)
	}
	require.FileExists(t, filepath.Join(dir, "keys.svg"))
}

func TestEveryGroupHasATable(t *testing.T) {
	for _, g := range groups {
		hasTable := slices.ContainsFunc(topics, func(t topic) bool { return t.group == g.name })
		require.Equal(t, g.name != "growth", hasTable, g.name)
	}
}

func TestMeasuringAGroupDropsItsOlderRows(t *testing.T) {
	startTime := time.Now()
	r := &results{Comparisons: []comparison{
		{Group: "rf1", Work: "renamed", At: startTime.Add(-time.Hour)},
		{Group: "rf3", Work: "other group", At: startTime.Add(-time.Hour)},
	}}
	r.add(comparison{Group: "rf1", Work: "new"})
	r.dropOlder("rf1", startTime)
	require.Len(t, r.Comparisons, 2)
	require.Equal(t, []string{"other group", "new"}, []string{r.Comparisons[0].Work, r.Comparisons[1].Work})
}

func TestManualMatchesStoredResults(t *testing.T) {
	const docs = "../../docs"
	r, err := loadResults(docs)
	require.NoError(t, err)
	require.Contains(t, readText(t, filepath.Join(docs, pageFile)), r.pageTables(), "run: go run ./test/bench -render")
	require.Equal(t, r.scalingChart(), readText(t, filepath.Join(docs, scalingChartFile)))
}

func TestPublishReplacesOnlyGeneratedText(t *testing.T) {
	docs, page := newManual(t)
	r := &results{Machine: machine{CPU: "a <fast> one", Cores: 2, Commit: "abc", Redis: "8.8.0"}}
	const work = "SET, 50 connections"
	r.add(comparison{Group: "rf1", Work: work, Unit: "/s", Peer: redisAlways, Ours: []float64{1000}, Theirs: []float64{500}})
	r.add(comparison{Group: "kills", Work: "pause", Unit: "ms", Worst: true, Ours: []float64{700, 900}})
	require.NoError(t, r.publish(docs))

	again, err := loadResults(docs)
	require.NoError(t, err)
	require.Equal(t, r, again)
	again.add(comparison{Group: "rf1", Work: work, Unit: "/s", Peer: redisAlways, Ours: []float64{500}, Theirs: []float64{500}})
	require.Len(t, again.Comparisons, 2, "the same workload replaces its row")
	require.NoError(t, again.publish(docs))

	text := readText(t, page)
	require.True(t, strings.HasPrefix(text, "# Above\n\n"+beginMark), text)
	require.True(t, strings.HasSuffix(text, endMark+"\n\nbelow\n"), text)
	require.NotContains(t, text, "old")
	require.Contains(t, text, "| Redis, appendfsync always | 500/s | 500/s | 1.00 |\n")
	require.Contains(t, text, "Measured at commit abc, with Redis 8.8.0.\n")
	require.Contains(t, text, "| Workload | ringkv |\n| --- | --- |\n| pause | 900 ms |\n")

	picture, err := os.ReadFile(filepath.Join(docs, chartFile))
	require.NoError(t, err)
	require.Contains(t, string(picture), "One node: "+work)
	require.NotContains(t, string(picture), "NaN")
	for decoder := xml.NewDecoder(strings.NewReader(string(picture))); ; {
		_, err := decoder.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		require.NoError(t, err)
	}

	require.NoError(t, os.WriteFile(page, []byte("no marks"), 0o644))
	require.ErrorContains(t, r.publish(docs), beginMark)
}

func TestParseBenchmark(t *testing.T) {
	const head = `"test","rps","avg_latency_ms","min_latency_ms","p50_latency_ms","p95_latency_ms","p99_latency_ms","max_latency_ms"` + "\n"
	rate, p99, err := parseBenchmark([]byte(head + `"SET","11494.25","3.869","0.048","0.391","13.031","35.231","35.423"` + "\n"))
	require.NoError(t, err)
	require.Equal(t, []float64{11494.25, 35.231}, []float64{rate, p99})
	for _, bad := range []string{
		"", "Could not connect", head, head + `"SET","x","0","0","0","0","1","0"`, `"test","other"` + "\n" + `"SET","1"`,
	} {
		_, _, err := parseBenchmark([]byte(bad))
		require.ErrorContains(t, err, "redis-benchmark printed", bad)
	}
}

func TestWorstSecondIgnoresPartialSeconds(t *testing.T) {
	r := &bench.Result{Options: bench.Options{Rate: 100, Warmup: time.Second}}
	for i, n := range []float64{1, 100, 80, 120, 5} {
		r.Timeline = append(r.Timeline, bench.Second{At: float64(i + 1), PerSecond: n})
	}
	require.InDelta(t, 80, worstSecond(r), 1e-9, "the warm-up and the final partial second are excluded")
}

func TestRunOrderRotates(t *testing.T) {
	var firsts []string
	for round := range 3 {
		var order []string
		part := func(name string) func() error { return func() error { order = append(order, name); return nil } }
		require.NoError(t, runRotated(round, part("a"), part("b"), part("c")))
		require.ElementsMatch(t, []string{"a", "b", "c"}, order)
		firsts = append(firsts, order[0])
	}
	require.ElementsMatch(t, []string{"a", "b", "c"}, firsts)
}

func TestProvenance(t *testing.T) {
	rows := []comparison{{Commit: "a", Processors: "old CPUs"}, {Commit: "b", Processors: "new CPUs"}, {Commit: "b", Processors: "new CPUs"}}
	require.Equal(t, "Measured at commit a and b, on old CPUs and new CPUs.", provenance(rows, "new CPUs"))
	require.Equal(t, "Measured at commit a, on old CPUs.", provenance(rows[:1], "new CPUs"))
	require.Equal(t, "Measured at commit b.", provenance(rows[1:], "new CPUs"))
}
