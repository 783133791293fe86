package sets_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

var largeSet = flag.Int("large-set", 200_000, "number of members in the largest set")

// BenchmarkSet measures commands on sets of various sizes. With 10,000,000 members, a command should take at most about
// twice as long as with 10,000.
func BenchmarkSet(b *testing.B) {
	for _, n := range []int{10, 10_000, *largeSet} {
		c, r := catalogtest.NewContext(), new(command.Reply)
		do := func(b *testing.B, name string, members ...[]byte) {
			r.Reset()
			require.NoError(b, catalog.Commands.Apply(c, append([][]byte{[]byte(name), []byte("s")}, members...), r))
		}
		var some [][]byte
		for i := range n {
			if some = append(some, fmt.Appendf(nil, "member:%09d", i)); len(some) == 1000 || i == n-1 {
				do(b, "SADD", some...)
				some = some[:0]
			}
		}
		members := make([][]byte, 1<<16)
		for i := range members {
			members[i] = fmt.Appendf(nil, "member:%09d", rand.IntN(n))
		}
		b.Run(fmt.Sprint("SISMEMBER/members=", n), func(b *testing.B) {
			spec, args := catalog.Commands.Lookup([]byte("sismember")), [][]byte{nil, []byte("s"), nil}
			catalogtest.Measure(b, func(i int) {
				args[2] = members[i%len(members)]
				r.Reset()
				spec.Run(c, args, r)
			})
		})
		b.Run(fmt.Sprint("SREMandSADD/members=", n), func(b *testing.B) {
			catalogtest.Measure(b, func(i int) {
				do(b, "SREM", members[i%len(members)])
				do(b, "SADD", members[i%len(members)])
			})
		})
	}
}
