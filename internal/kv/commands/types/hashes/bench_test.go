package hashes_test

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

var largeHash = flag.Int("large-hash", 200_000, "number of fields in the largest hash")

// BenchmarkHash measures commands on hashes of various sizes. With 10,000,000 fields, a command should take at most
// twice as long as with 10,000.
func BenchmarkHash(b *testing.B) {
	for _, n := range []int{10, 10_000, *largeHash} {
		c, r := catalogtest.NewContext(), new(command.Reply)
		do := func(b *testing.B, args ...[]byte) {
			r.Reset()
			require.NoError(b, catalog.Commands.Apply(c, args, r))
		}
		key, value := []byte("h"), []byte("0123456789abcdef")
		for i := range n {
			do(b, []byte("HSET"), key, fmt.Appendf(nil, "field:%010d", i), value)
		}
		fields := make([][]byte, 1<<16)
		for i := range fields {
			fields[i] = fmt.Appendf(nil, "field:%010d", rand.IntN(n))
		}
		hget := catalog.Commands.Lookup([]byte("hget"))
		b.Run(fmt.Sprint("HGET/fields=", n), func(b *testing.B) {
			args := [][]byte{[]byte("HGET"), key, nil}
			catalogtest.Measure(b, func(i int) {
				args[2] = fields[i%len(fields)]
				r.Reset()
				hget.Run(c, args, r)
			})
		})
		b.Run(fmt.Sprint("HSET/fields=", n), func(b *testing.B) {
			args := [][]byte{[]byte("HSET"), key, nil, value}
			catalogtest.Measure(b, func(i int) {
				args[2] = fields[i%len(fields)]
				do(b, args...)
			})
		})
		b.Run(fmt.Sprint("HDELandHSET/fields=", n), func(b *testing.B) {
			set, del := [][]byte{[]byte("HSET"), key, nil, value}, [][]byte{[]byte("HDEL"), key, nil}
			catalogtest.Measure(b, func(i int) {
				set[2], del[2] = fields[i%len(fields)], fields[i%len(fields)]
				do(b, del...)
				do(b, set...)
			})
		})
	}
}
