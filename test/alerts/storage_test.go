package alerts

import (
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/model"
	"github.com/prometheus/prometheus/model/histogram"
	"github.com/prometheus/prometheus/model/labels"
	"github.com/prometheus/prometheus/promql/parser"
	"github.com/prometheus/prometheus/storage"
	"github.com/prometheus/prometheus/tsdb/chunkenc"
	"github.com/prometheus/prometheus/tsdb/chunks"
	"github.com/prometheus/prometheus/util/annotations"
	"github.com/stretchr/testify/require"
)

// loaded returns an in-memory store of series written in promtool syntax: a line such as "load 1m" with the sample
// interval, then one series per line. The first sample is at the Unix epoch.
func loaded(t *testing.T, text string) storage.Queryable {
	t.Helper()
	lines := strings.Split(strings.TrimSpace(text), "\n")
	gap, err := model.ParseDuration(strings.TrimPrefix(lines[0], "load "))
	require.NoError(t, err)
	var all []storage.Series
	for _, line := range lines[1:] {
		name, values, err := parser.NewParser(parser.Options{}).ParseSeriesDesc(strings.TrimSpace(line))
		require.NoError(t, err, line)
		var samples []chunks.Sample
		for i, v := range values {
			samples = append(samples, sample{time.Duration(gap).Milliseconds() * int64(i), v.Value})
		}
		all = append(all, storage.NewListSeries(name, samples))
	}
	return &storage.MockQueryable{MockQuerier: &storage.MockQuerier{SelectMockFunction: func(
		_ bool, _ *storage.SelectHints, matchers ...*labels.Matcher,
	) storage.SeriesSet {
		found := &seriesSet{}
		for _, s := range all {
			fits := true
			for _, m := range matchers {
				fits = fits && m.Matches(s.Labels().Get(m.Name))
			}
			if fits {
				found.left = append(found.left, s)
			}
		}
		return found
	}}}
}

// seriesSet implements storage.SeriesSet.
type seriesSet struct {
	at   storage.Series
	left []storage.Series
}

func (s *seriesSet) Next() bool {
	if len(s.left) == 0 {
		return false
	}
	s.at, s.left = s.left[0], s.left[1:]
	return true
}

func (s *seriesSet) At() storage.Series              { return s.at }
func (*seriesSet) Err() error                        { return nil }
func (*seriesSet) Warnings() annotations.Annotations { return nil }

// sample implements chunks.Sample.
type sample struct {
	at    int64 // Unix milliseconds
	value float64
}

func (s sample) T() int64                    { return s.at }
func (sample) ST() int64                     { return 0 }
func (s sample) F() float64                  { return s.value }
func (sample) H() *histogram.Histogram       { return nil }
func (sample) FH() *histogram.FloatHistogram { return nil }
func (sample) Type() chunkenc.ValueType      { return chunkenc.ValFloat }
func (s sample) Copy() chunks.Sample         { return s }
