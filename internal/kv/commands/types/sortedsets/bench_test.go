package sortedsets_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

var largeSortedSet = flag.Int("large-sorted-set", 200_000, "number of members in the largest sorted set")

// BenchmarkSortedSet measures commands on sorted sets of various sizes. With 10,000,000 members, a command should take
// at most about twice as long as with 10,000.
func BenchmarkSortedSet(b *testing.B) {
	for _, n := range []int{10, 10_000, *largeSortedSet} {
		c, r := catalogtest.NewContext(), new(command.Reply)
		number := func(n int) []byte { return strconv.AppendInt(nil, int64(n), 10) }
		member := func(i int) []byte { return fmt.Appendf(nil, "member:%09d", i) }
		zadd := [][]byte{[]byte("ZADD"), []byte("z")}
		for i := range n {
			if zadd = append(zadd, number(rand.IntN(n)), member(i)); len(zadd) == 2000 || i == n-1 {
				r.Reset()
				require.NoError(b, catalog.Commands.Apply(c, zadd, r))
				zadd = zadd[:2]
			}
		}
		for _, m := range []struct {
			name string
			args func() [][]byte
		}{
			{"ZSCORE", func() [][]byte { return [][]byte{member(rand.IntN(n))} }},
			{"ZRANK", func() [][]byte { return [][]byte{member(rand.IntN(n))} }},
			{"ZADD", func() [][]byte { return [][]byte{number(rand.IntN(n)), member(rand.IntN(n))} }},
			{"ZRANGE", func() [][]byte {
				from := rand.IntN(max(1, n-10))
				return [][]byte{number(from), number(from + 9)}
			}},
		} {
			b.Run(fmt.Sprint(m.name, "/members=", n), func(b *testing.B) {
				spec := catalog.Commands.Lookup([]byte(m.name))
				calls := make([][][]byte, 1<<16)
				for i := range calls {
					calls[i] = append([][]byte{[]byte(m.name), []byte("z")}, m.args()...)
				}
				catalogtest.Measure(b, func(i int) {
					r.Reset()
					spec.Run(c, calls[i%len(calls)], r)
				})
			})
		}
	}
}
