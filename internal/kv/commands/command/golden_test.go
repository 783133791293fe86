package command_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

func TestReadLocksOfAllGenerations(t *testing.T) {
	want := command.Lock{
		ID: []byte("12345678"), Primary: 1, NoWait: true, AvoidsWaiters: true, Age: 2, Databases: 3, Gate: 4, Coordinator: "n1",
	}
	golden.Read(t, "lock", func(*testing.T) []byte { return slices.Concat(want.ID, want.Info()) }, func(t *testing.T, content []byte) {
		got, ok := command.ParseLock(content)
		require.True(t, ok)
		require.Equal(t, want, got)
	})
}
