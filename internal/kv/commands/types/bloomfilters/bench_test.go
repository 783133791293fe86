package bloomfilters_test

import (
	"encoding/binary"
	"testing"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

// BenchmarkAdd compares BF.ADD of new items with SET of new keys. Each case starts again after its number of items.
func BenchmarkAdd(b *testing.B) {
	const add = "BF.ADD k item:00000000"
	for _, test := range []struct {
		name, setup, line string
		varied, items     int
	}{
		{"SET/1k", "DEL k", "SET item:00000000 v", 1, 1000},
		{"SET/1M", "DEL k", "SET item:00000000 v", 1, 1_000_000},
		{"reserved/1k", "BF.RESERVE k 0.01 1000", add, 2, 1000},
		{"reserved/1M", "BF.RESERVE k 0.01 1000000", add, 2, 1_000_000},
		{"reserved/44M", "BF.RESERVE k 0.01 44000000", add, 2, 44_000_000},
		{"expanding/1M", "BF.RESERVE k 0.01 100", add, 2, 1_000_000},
	} {
		b.Run(test.name, func(b *testing.B) {
			c, call := catalogtest.NewContext(), catalogtest.Call(b, test.line)
			catalogtest.Measure(b, func(i int) {
				if i%test.items == 0 {
					run(b, c, "FLUSHALL")
					run(b, c, test.setup)
				}
				binary.LittleEndian.PutUint64(call.Args[test.varied][len("item:"):], uint64(i))
				call.Out.Reset()
				call.Run(c)
			})
			if call.Out.IsError() {
				b.Fatalf("%s", call.Out.Buf)
			}
		})
	}
}
