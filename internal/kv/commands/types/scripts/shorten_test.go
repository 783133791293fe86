package scripts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestTentativeTransactionsOmitStoredScripts(t *testing.T) {
	st := store.New(0)
	shorten := func(texts ...string) (logged string, invalidates bool) {
		tx := command.Transaction{Tentative: true}
		for _, text := range texts {
			spec, args := scripts.Command(catalog.Commands.Lookup([]byte("eval")), [][]byte{[]byte("eval"), []byte(text), []byte("0")},
				&scripts.Caller{AsWrite: true})
			tx.Add(spec, args, 2)
		}
		spec, args := tx.Command(nil)
		short, invalidates := spec.Shorten(st, args)
		spec.Run(&command.Context{Store: st, Table: catalog.Commands}, short, &command.Reply{Proto: 2})
		return string(short[1]), invalidates
	}
	const first, second = "return 'first'", "return 'second'"
	shorten(first)
	logged, invalidates := shorten(first, second)
	require.True(t, invalidates)
	require.Contains(t, logged, first, "storing the second may evict it")
	logged, invalidates = shorten(first, second)
	require.False(t, invalidates)
	require.NotContains(t, logged, "return")
}
