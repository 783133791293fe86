package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Under contention, a write that waits for a lock spends much of its time back in the replica's queue.
func TestLockWaitsEndEarlyEnoughToTellAForwardingNode(t *testing.T) {
	for timeout, ends := range map[time.Duration]time.Duration{
		2 * time.Second: 1850 * time.Millisecond, 200 * time.Millisecond: 150 * time.Millisecond,
	} {
		s := newHarness(t)
		s.lead()
		leader, start := &Leader{s.r}, time.Duration(s.clock.Monotonic())
		req := &Request{Call: catalogtest.Call(t, "INCR k"), Deadline: (start + timeout).Nanoseconds(), ParkedAt: leader.Now()}
		leader.Requeue([]*Request{req})

		s.clock.moveTo(start + ends - 5*time.Millisecond)
		s.r.expireCalls(s.clock.Monotonic())
		require.NotContains(t, s.finished, req)

		s.clock.moveTo(start + ends)
		s.r.expireCalls(s.clock.Monotonic())
		require.Equal(t, "-"+command.ErrLockTimeout+"\r\n", string(req.Call.Out.Buf))
	}
}
