package tracking_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/limits/budget"
	"github.com/ringkv/ringkv/internal/kv/protocol/tracking"
)

func TestTableUsesAtMostQuarterOfBudget(t *testing.T) {
	withCache(t, tracking.Options{}, func(_ *fakeCluster, tracker *tracking.Tracker, c *cache) {
		b := budget.New(1, func() uint64 { return 1 })
		tracker.ChargeTo(b)
		for i := range 200 {
			c.read(fmt.Sprintf("%50000d", i))
		}
		require.InDelta(t, b.Capacity()/4-25_000, b.UsedFor(budget.Tracking), 26_000)
		require.Len(t, c.cached(), tracker.Counts().Keys, "evicted keys are invalidated on the client")
		tracker.SetMaxKeys(1)
		require.InDelta(t, 50_000, b.Used(), 1000)
	})
}
