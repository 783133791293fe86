package txn

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// Calls that compete with scripts for a key reach the sequencer with all kinds of locking.
func TestSubmissionsOfAlternatingKindsShareEpochs(t *testing.T) {
	var q sequencer
	onHotKey := []twophase.SharedCall{{Shares: []twophase.Share{{Keys: [][]byte{[]byte("hot")}}}}}
	for i := range 30 {
		s := &submission{epochKind: epochKind{locking: locking(i % 3)}, calls: onHotKey, bytes: 1}
		q.users.add(s)
		q.queue, q.queuedBytes = append(q.queue, s), q.queuedBytes+s.bytes
	}
	for kind := range locking(3) {
		e := q.next(0)
		require.Equal(t, kind, e.locking)
		require.Len(t, e.submissions, 10)
		e.isLocking = false
		require.Nil(t, q.next(0), "the others wait for the key")
		for _, s := range e.submissions {
			q.users.remove(s)
		}
		q.running = nil
	}
	require.Empty(t, q.queue)
}
