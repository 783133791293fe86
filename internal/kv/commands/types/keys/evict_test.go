package keys_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/eviction"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/keys"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestEvictSkipsWhatChangedSinceTheChoice(t *testing.T) {
	for name, test := range map[string]struct {
		change  func(*store.Store)
		evicted uint64
	}{
		"nothing":  {func(*store.Store) {}, 2},
		"value":    {func(s *store.Store) { s.Set([]byte("a"), []byte("newer"), 0) }, 1},
		"lock":     {func(s *store.Store) { s.PutMetadata(store.Transactions, "a", make([]byte, 32)) }, 1},
		"policy":   {func(s *store.Store) { s.PutMetadata(store.Settings, eviction.PolicySetting, []byte("noeviction")) }, 0},
		"database": {func(s *store.Store) { s.PutMetadata(store.Settings, eviction.DatabasesSetting, []byte("0=noeviction")) }, 0},
	} {
		s := store.New(1)
		s.Set([]byte("a"), nil, 0)
		s.Set([]byte("b"), nil, 0)
		args := keys.EvictArgs(s.EvictionSettings(), &store.Victims{Keys: [][]byte{[]byte("a"), []byte("b")}, Versions: []uint64{1, 2}})
		test.change(s)
		require.NoError(t, catalog.Commands.Apply(&command.Context{Store: s, Partitions: 1}, args, new(command.Reply)))
		require.Equal(t, test.evicted, s.EvictedKeys()[0], name)
		require.Equal(t, 2-int(test.evicted), s.Len(), name)
	}
}
