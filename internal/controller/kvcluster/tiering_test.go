package kvcluster

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestTieringFindingsNameTheExhaustedResource(t *testing.T) {
	const limit = 768 << 20
	for _, c := range []struct {
		used           uint64
		tier           *cluster.TierStatus
		reason, advice string
	}{
		{limit / 100 * 85, &cluster.TierStatus{Enabled: true}, "", ""},
		{limit, &cluster.TierStatus{Enabled: true}, reasonKeysFillMemory, "raise resources.limits.memory to 1600Mi"},
		{limit, &cluster.TierStatus{Enabled: true, Full: true}, reasonWritesRejected, "raise storage.size"},
		{0, nil, "", ""}, // it has not restarted yet
	} {
		var p tieringProblems
		p.add("shop-0", &cluster.NodeStatus{Node: "id", MemoryUsed: c.used, MemoryLimit: limit, Tier: c.tier})
		if c.reason == "" {
			require.Empty(t, p.findings())
			continue
		}
		require.Len(t, p.findings(), 1)
		require.Equal(t, c.reason, p.findings()[0].Reason)
		require.Contains(t, p.findings()[0].Message, c.advice)
	}
}
