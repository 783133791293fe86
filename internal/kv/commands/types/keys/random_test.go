package keys_test

import (
	"fmt"
	"math"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// requireDistribution draws keys and checks that each is drawn about as often as expected. It uses Chernoff bounds,
// chosen so that a correct distribution fails with probability below one in a billion over all keys.
func requireDistribution(t *testing.T, expected map[string]float64, draw func() string) {
	t.Helper()
	draws := 0.0
	for _, n := range expected {
		draws += n
	}
	drawn := map[string]int{}
	for range int(math.Round(draws)) {
		drawn[draw()]++
	}
	require.LessOrEqual(t, len(drawn), len(expected))
	deviation := math.Log(2 * float64(len(expected)) * 1e9)
	for key, mean := range expected {
		n := float64(drawn[key])
		unlikely := mean
		if n > 0 {
			unlikely = n*math.Log(n/mean) - n + mean
		}
		require.Less(t, unlikely, deviation, "%s was drawn %g times, expected %g", key, n, mean)
	}
}

func TestRandomKeyWeightsPartitionsBySize(t *testing.T) {
	for _, partitions := range []uint32{1, 16} {
		t.Run(fmt.Sprint(partitions), func(t *testing.T) {
			c := catalogtest.NewCluster(partitions)
			require.Equal(t, "$-1\r\n", c.Do(catalogtest.Call(t, "RANDOMKEY")))
			for i := range 36 {
				c.Do(catalogtest.Call(t, fmt.Sprintf("SET {a}%d v", i))) // all in one partition
			}
			for i := range 4 {
				c.Do(catalogtest.Call(t, fmt.Sprintf("SET %d v", i)))
			}
			// An expired key adds to its partition's weight until it is deleted.
			c.Do(catalogtest.Call(t, "SET {a}gone v PX 1"))
			expected := map[string]float64{}
			for _, s := range c.Stores {
				s.Now += 2
				live := catalogtest.Call(t, "KEYS *")
				live.Run(s)
				elements, ok := command.Elements(live.Out.Buf)
				require.True(t, ok)
				for _, key := range elements {
					expected[string(key)] = 400 * float64(s.Store.Len()) / float64(len(elements))
				}
			}
			require.Len(t, expected, 40)
			requireDistribution(t, expected, func() string { return c.Do(catalogtest.Call(t, "RANDOMKEY")) })
		})
	}
}

func TestRandomKeyIsFairAmongManyKeys(t *testing.T) {
	c := catalogtest.NewCluster(1)
	expected := map[string]float64{}
	for i := range 3000 {
		c.Do(catalogtest.Call(t, fmt.Sprintf("SET %04d v", i)))
		expected[fmt.Sprintf("$4\r\n%04d\r\n", i)] = 40
	}
	requireDistribution(t, expected, func() string { return c.Do(catalogtest.Call(t, "RANDOMKEY")) })
}

func TestRandomKeyFindsTheOnlyUnexpiredKey(t *testing.T) {
	c := catalogtest.NewCluster(1)
	for i := range 20_000 {
		c.Do(catalogtest.Call(t, fmt.Sprintf("SET %d v PX 1", i)))
	}
	c.Stores[0].Now += 2
	require.Equal(t, "$-1\r\n", c.Do(catalogtest.Call(t, "RANDOMKEY")))
	c.Do(catalogtest.Call(t, "SET here v"))
	for range 20 {
		require.Equal(t, "$4\r\nhere\r\n", c.Do(catalogtest.Call(t, "RANDOMKEY")))
	}
}
