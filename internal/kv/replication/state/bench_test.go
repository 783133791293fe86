package state_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
)

type noObserver struct{}

func (noObserver) Call(int) *command.Call     { return nil }
func (noObserver) Executed(int, state.Result) {}

// BenchmarkApply applies entries that overwrite random keys of a store that is larger than the CPU's caches.
func BenchmarkApply(b *testing.B) {
	const keys = 100_000
	p, value := newPartition(), make([]byte, 256)
	key := func(i int) []byte { return fmt.Appendf(nil, "key:%012d", i) }
	for i := range keys {
		p.data.Set(key(i), value, 0)
	}
	for _, commands := range []int{1, 25, 400} {
		entries := make([]state.Entry, keys/commands)
		for i := range entries {
			payload := batch.AppendHeader(nil, 1, 1, catalogtest.Now)
			for range commands {
				payload = batch.AppendCommand(payload, [][]byte{[]byte("SET"), key(rand.IntN(keys)), value})
			}
			var err error
			entries[i].Batch, err = batch.Decode(payload)
			require.NoError(b, err)
		}
		b.Run(fmt.Sprint(commands, " SETs"), func(b *testing.B) {
			catalogtest.Measure(b, func(i int) {
				if _, err := p.machine.Apply(p.store, entries[i%len(entries)], noObserver{}); err != nil {
					b.Fatal(err)
				}
			})
		})
	}
}
