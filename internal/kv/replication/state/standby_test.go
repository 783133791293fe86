package state_test

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
)

// standbyReplicas are two replicas of a standby's partition, one of which has only cold values.
type standbyReplicas struct {
	t     *testing.T
	warm  *partition
	cold  *coldPartition
	index uint64
}

func newStandbyReplicas(t *testing.T) *standbyReplicas {
	s := &standbyReplicas{t: t, warm: newPartition(), cold: newColdPartition(t)}
	standbysteps.Initialize(s.warm.data, 0, 0, nil)
	standbysteps.Initialize(s.cold.data, 0, 0, nil)
	return s
}

// follow executes batches of the primary in one entry, and compares the replicas.
func (s *standbyReplicas) follow(batches ...[][][]byte) {
	var block []byte
	for _, commands := range batches {
		s.index++
		payload := batch.AppendHeader(nil, 1, s.index, catalogtest.Now+int64(s.index))
		for _, c := range commands {
			payload = batch.AppendCommand(payload, c)
		}
		batch.SetFormat(payload, formats.Latest)
		block = standbysteps.AppendEntry(block, s.index, payload)
	}
	stage := standbysteps.Step{Op: standbysteps.Stage, Index: s.index, Hold: true}
	apply := standbysteps.Step{Op: standbysteps.Apply, Index: s.index}
	commands := [][][]byte{stage.Call(block).Args, apply.Call(nil).Args}
	s.cold.spill(s.t)
	s.warm.apply(s.t, latestEntry(s.t, s.index, commands...))
	s.cold.apply(s.t, latestEntry(s.t, s.index, commands...))
	require.Equal(s.t, s.warm.replies, s.cold.replies, "at index %d", s.index)
	_, hash, _, err := s.cold.store.Hashes()
	require.NoError(s.t, err)
	require.Equal(s.t, s.warm.data.Hash(), hash, "at index %d", s.index)
}

func TestColdValuesChangeNothingOnAStandby(t *testing.T) {
	t.Parallel()
	r, s := rand.New(rand.NewPCG(1, 0)), newStandbyReplicas(t)
	for range 300 {
		var batches [][][][]byte
		for range 1 + r.IntN(8) {
			batches = append(batches, randomWrite(r))
		}
		s.follow(batches...)
	}
	require.Greater(t, s.cold.misses, 100)
	require.Zero(t, s.cold.volume.BlockingReads.Load())
}

func TestInterruptedCommandLeavesNoTraceOnAStandby(t *testing.T) {
	t.Parallel()
	s, add, sort := newStandbyReplicas(t), args("SADD set"), args("SORT set ALPHA STORE list")
	for i := range 1000 {
		add = append(add, fmt.Appendf(nil, "%0200d", i))
	}
	_, inOtherDatabase := command.InDatabase(1, catalog.Commands.Executable(sort), sort)
	s.follow([][][]byte{add})
	s.follow([][][]byte{inOtherDatabase})
	require.Greater(t, s.cold.misses, 1, "the first attempt must end early")
	s.follow([][][]byte{args("FLUSHDB")})
	require.Zero(t, s.cold.store.Len())
}
