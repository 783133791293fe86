package backups

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/limits/capacity"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestRestoreIsRefusedOnlyIfKeysWouldBeEvicted(t *testing.T) {
	st := store.New(1)
	for i := range 800 {
		st.Set(fmt.Append(nil, i), make([]byte, 10_000), 0)
	}
	for _, test := range []struct {
		policy      string
		limit, heap int64 // in MiB
		refused     bool
	}{
		{"allkeys-lru", 6, 0, true}, {"allkeys-lru", 12, 0, false}, {"allkeys-lru", 12, 30, true}, {"allkeys-lru", 0, 0, false},
		{"volatile-lru", 12, 30, false}, {"noeviction", 12, 30, false},
	} {
		ledger, m := capacity.New("n1", test.limit<<20), &cluster.Map{}
		ledger.SetHeapLimit(test.heap << 20)
		m.Settings.Eviction.Policy = test.policy
		rs := NewRestorer(RestoreConfig{EvictionThreshold: ledger.EvictionThreshold})
		job := &restoreJob{restorer: rs, loaded: map[uint32]*initialReplica{0: {memory: rs.measure(m, st)}}}
		require.Equal(t, test.refused, job.checkNothingIsEvicted(1) != nil, "%+v", test)
	}
}
