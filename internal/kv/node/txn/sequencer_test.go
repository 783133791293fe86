package txn

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

func submitOnHotKey(q *sequencer, kind locking) {
	calls := []twophase.SharedCall{{Shares: []twophase.Share{{Keys: [][]byte{[]byte("hot")}}}}}
	s := &submission{epochKind: epochKind{locking: kind}, calls: calls, bytes: 1}
	q.users.add(s)
	q.queue, q.queuedBytes = append(q.queue, s), q.queuedBytes+s.bytes
}

func TestEpochIsOvertakenOnlyWhenMuchSlowerThanRecentOnes(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		steps          []time.Duration
		overtakenAfter time.Duration
	}{
		"fast steps":           {[]time.Duration{ms, 2 * ms}, 300 * ms},
		"a throttled node":     {[]time.Duration{ms, 200 * ms}, 800 * ms},
		"a node that has hung": {[]time.Duration{time.Minute}, time.Second},
		"after its recovery":   {append([]time.Duration{time.Minute}, slices.Repeat([]time.Duration{ms}, 20)...), 300 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			var q sequencer
			for _, took := range c.steps {
				q.pace.observe(took)
			}
			submitOnHotKey(&q, takeFree)
			require.NotNil(t, q.next(0))
			submitOnHotKey(&q, takeFree)
			require.Nil(t, q.next(c.overtakenAfter.Nanoseconds()))
			require.NotNil(t, q.next((c.overtakenAfter + ms).Nanoseconds()))
		})
	}
}

// Calls that compete with scripts for a key reach the sequencer with all kinds of locking.
func TestSubmissionsOfAlternatingKindsShareEpochs(t *testing.T) {
	var q sequencer
	for i := range 30 {
		submitOnHotKey(&q, locking(i%3))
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
