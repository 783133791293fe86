package command_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestTakeDeclaresTheKeysOfItsCommand(t *testing.T) {
	args := command.TakeArgs(1, catalogtest.Call(t, "BLPOP a b c 0"))
	var keys []string
	for _, k := range catalog.Commands.Executable(args).KeyArgs(args) {
		keys = append(keys, string(args[k.Index]))
	}
	require.Equal(t, []string{"a", "b", "c"}, keys)
}
