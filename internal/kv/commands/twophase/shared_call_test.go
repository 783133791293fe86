package twophase_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/test/redisdiff"
	"github.com/ringkv/ringkv/test/seeds"
)

// A sequencer would refuse a call with a misrouted key until it times out, and could not parse a submission with an empty share.
func TestEveryCallThatDividesCanBeShared(t *testing.T) {
	router := &routing.Router{
		Partitions: 16, Slot: ring.Slot,
		Partition: func(slot uint16) uint32 { return uint32(slot % 16) },
	}
	g := redisdiff.Generator{Random: seeds.Rand(t)}
	other, shared := catalogtest.Call(t, "INCR other"), 0
	for _, spec := range redisdiff.Commands() {
		for range 40 {
			for _, call := range []redisdiff.Call{g.Varied(spec), g.Malformed(spec)} {
				var args [][]byte
				for _, word := range call.Words {
					args = append(args, []byte(word))
				}
				if spec.Scope == command.Connection || catalog.Commands.Executable(args) != spec {
					continue
				}
				var tx command.Transaction
				tx.Add(other.Spec, other.Args, 2)
				tx.Add(spec, args, 2)
				exec, execArgs := tx.Command(nil)
				if p := twophase.NewPlan(router, command.NewCall(exec, execArgs, 2), command.Lock{ID: id}); p.Divides {
					requireShareable(t, p, call.Words)
					shared++
				}
			}
		}
	}
	require.Greater(t, shared, 1000)
}

func requireShareable(t *testing.T, p *twophase.Plan, words []string) {
	_, encoded := p.Share(0)
	calls, ok := twophase.ParseSharedCalls([][]byte{encoded})
	require.True(t, ok, "%q", words)
	for _, share := range calls[0].Shares {
		for _, key := range share.Keys {
			require.Equal(t, share.Partition, p.Router.Partition(p.Router.Slot(key)), "key %q of %q", key, words)
		}
	}
}
