package sim

import (
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
)

var withSearch = flag.Bool("search", false, "give every new seed the search workload, instead of the optional loads")

// TestSearchesSeeEveryWrite runs short seeds. Their faults delay the steps of transactions, and leave a former leader behind with searches
// that wait.
func TestSearchesSeeEveryWrite(t *testing.T) {
	for _, seed := range long.Pick([]uint64{7}, []uint64{2, 3, 4, 5, 6, 7}) {
		r := Run(Config{
			Seed: seed, Machines: 3, Partitions: 2, Replicas: 3, Duration: 7 * time.Second, Search: true, Splits: true, Merges: true,
			Faults: []Fault{
				{At: 1200 * time.Millisecond, Kind: "disorder", N: 20, For: 1500 * time.Millisecond},
				{At: 2 * time.Second, Kind: "hand-over", Machine: 1},
				{At: 3500 * time.Millisecond, Kind: "isolation", N: 2, For: 2500 * time.Millisecond},
			},
		})
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		require.Positive(t, r.Merges)
		require.Greater(t, r.Search.Exact, 50)
		require.Greater(t, r.Search.Answered, 5*r.Search.Failed)
	}
}

func TestSearchesSurviveLayoutChanges(t *testing.T) {
	for seed := range uint64(long.Pick(1, 4)) {
		r := Run(Config{
			Seed: seed, Machines: 3, Partitions: 2, Replicas: 3, Duration: 5 * time.Second, Search: true, Layouts: true, Faults: []Fault{},
		})
		require.Nil(t, r.Failure, "seed %d: %+v", seed, r.Failure)
		require.Positive(t, r.LayoutChanges)
		require.Greater(t, r.Search.Exact, 50)
		require.Zero(t, r.Search.Failed)
	}
}

// TestSearchesAreDeterministic has no short version. It has no run with tiering, where an index reads cold values in the order of a map.
func TestSearchesAreDeterministic(t *testing.T) {
	for _, c := range long.Pick(nil, []Config{searchConfig(4), searchConfig(7), searchConfig(15)}) {
		a, b := Run(c), Run(c)
		require.Nil(t, a.Failure, "%+v", a.Failure)
		require.Positive(t, a.Search.Exact)
		require.Equal(t, a.Trace, b.Trace, "seed %d", c.Seed)
	}
}

// searchConfig derives a configuration from seed. Most runs split and merge partitions, three in seven change the layout of database
// 0, and a quarter have tiering.
func searchConfig(seed uint64) Config {
	c := Random(seed)
	c.Search, c.Loads, c.Interval, c.Segment, c.Duration = true, nil, false, 0, c.Duration/2
	c.SmallBlocks, c.Tiering, c.Layouts = seed%5 == 0, seed%4 == 0, seed%7 < 3
	if c.Splits = seed%3 != 0; c.Splits {
		c.Merges, c.Partitions = true, min(c.Partitions, 2)
	}
	if seed%3 == 2 {
		c.Fewest = true
		c.Machines = max(c.Machines, c.Replicas+2)
	}
	return c
}
