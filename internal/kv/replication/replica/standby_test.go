package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestFollowerOfAStandbyWaitsForTheMapBeforeItSplits(t *testing.T) {
	s := newHarness(t)
	split := encodeBatch(2, 1, 1000, command.StandbyStep, `{"op":"apply","allow":{"child":1}}`, "")
	batch.SetFormat(split, formats.Minimum)
	s.step(2, appendMsg(5, initialIndex, initialTerm, split))
	s.step(2, appendMsg(5, initialIndex+1, 5, encodeBatch(2, 2, 1000, "INCR", "n")))
	s.sync()
	require.EqualValues(t, initialIndex, s.r.applied)
	s.r.SetPartitions(2)
	s.r.Flush()
	require.Greater(t, s.r.applied, uint64(initialIndex))
}
