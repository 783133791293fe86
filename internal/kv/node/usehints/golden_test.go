package usehints

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestNoticesOfAllGenerations(t *testing.T) {
	keys := [][]byte{[]byte("never"), []byte("once"), []byte("twice"), []byte("three times")}
	newStore := func() *store.Store {
		st := store.New(1)
		st.SetEvictionPolicies(eviction.Settings{Policy: "allkeys-lfu"}.Policies())
		for _, key := range keys {
			st.Set(key, nil, 0)
		}
		return st
	}
	leader := newStore()
	for reads, key := range keys {
		for range reads {
			leader.RecordUse(key, false)
		}
	}
	hints, next := leader.Evictor.TakeRaisedUses(0, maxKeys)
	again, _ := leader.Evictor.TakeRaisedUses(next, maxKeys)
	require.Empty(t, again)

	golden.Read(t, "key-uses", func(*testing.T) []byte { return notice{1023, hints}.encode() }, func(t *testing.T, content []byte) {
		s, follower := &Service{received: make(chan notice, 1)}, newStore()
		s.receive("leader", content[:3])
		s.receive("leader", content)
		s.receive("leader", content) // is dropped
		n := <-s.received
		require.Equal(t, notice{1023, hints}, n, "notices must stay readable by earlier versions")
		follower.Evictor.RaiseUses(n.hints)
		for reads, key := range keys {
			count, _ := follower.Evictor.UseCount(key)
			require.Equal(t, reads, count)
		}
	})
}
