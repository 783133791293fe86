package txn

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/node/service"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// stoppedTime is a clock and a scheduler that runs only the functions that are due at once.
type stoppedTime struct {
	service.Scheduler
	replica.Clock
}

func (stoppedTime) Monotonic() int64 { return 1 }

func (stoppedTime) AfterFunc(d time.Duration, fn func()) {
	if d == 0 {
		fn()
	}
}

func TestOneTransactionAtATimeOverdraws(t *testing.T) {
	rt := service.NewRuntime(stoppedTime{})
	rt.Clock = stoppedTime{}
	q := &New(Config{Runtime: rt, Ledger: new(capacity.Ledger), Announce: func(int64) {}}).memory
	var grants [4]grant
	var started []int
	await := func(i int) {
		q.await(&grants[i], claim{overdraft: true}, func(granted bool) {
			require.True(t, granted)
			started = append(started, i)
		})
	}
	for i := range 3 {
		await(i)
	}
	require.Equal(t, []int{0}, started)
	q.release(&grants[0])
	require.Equal(t, []int{0, 1}, started)
	require.Equal(t, [4]grant{1: {overdraft: true}}, grants)
	q.release(&grants[1])
	q.release(&grants[2])
	await(3)
	require.Equal(t, []int{0, 1, 2, 3}, started)
}
