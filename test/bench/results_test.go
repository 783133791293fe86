//go:build linux

package main

import (
	"encoding/xml"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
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

func TestRowsThatThePageOmitsAreStoredAndReported(t *testing.T) {
	docs, page := newManual(t)
	r := new(results)
	r.add(comparison{Group: layouts, Work: "SET, 50 connections", Peer: onePartition, Ours: []float64{1}})
	r.add(comparison{Group: layouts, Work: "SET, 200 connections", Peer: onePartition, Ours: []float64{1}})
	dir := t.TempDir()
	require.NoError(t, errors.Join(r.publish(docs), r.writeReport(dir)))

	require.Contains(t, readText(t, page), "| SET, 50 connections |")
	require.NotContains(t, readText(t, page), "200 connections")
	require.Contains(t, readText(t, filepath.Join(docs, resultsFile)), "200 connections")
	require.Contains(t, readText(t, filepath.Join(dir, reportFile)), "| SET, 200 connections |")
}

func TestEveryGroupFeedsThePage(t *testing.T) {
	var shown []string
	for _, s := range sections {
		for _, row := range s.rows {
			shown = append(shown, row.group)
		}
	}
	require.Subset(t, shown, groupNames())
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
	for _, s := range sections {
		for _, row := range s.rows {
			require.GreaterOrEqual(t, r.index(row), 0, "no result for %v", row)
		}
	}
}

func TestPublishReplacesOnlyGeneratedText(t *testing.T) {
	docs, page := newManual(t)
	r := &results{Machine: machine{CPU: "a <fast> one", Cores: 2, Commit: "abc", Redis: "8.8.0"}}
	const work = "SET, 50 connections, pipeline 1"
	r.add(comparison{Group: "rf1", Work: work, Unit: "/s", Peer: redisAlways, Ours: []float64{1000}, Theirs: []float64{500}})
	r.add(comparison{Group: standbyGroup, Work: directLag, Unit: "ms", Worst: true, Ours: []float64{700, 900}})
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
	require.Contains(t, text, "| Workload | ringkv |\n| --- | --- |\n| "+directLag+" | 900 ms |\n")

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

func TestFormatQuantity(t *testing.T) {
	for want, c := range map[string]struct {
		value float64
		unit  string
	}{"5,421 ms": {5421.4, "ms"}, "1,000 ms": {999.7, "ms"}, "98.8 ms": {98.76, "ms"}, "1.28": {1.2799, ""}, "0.05 µs": {0.05, "µs"}} {
		require.Equal(t, want, formatQuantity(c.value, c.unit))
	}
}
