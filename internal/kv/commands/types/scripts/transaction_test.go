package scripts_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestScriptThatComputesKeysNeedsNoWorkspaceInTheOnlyPartition(t *testing.T) {
	for _, isOnly := range []bool{false, true} {
		spec, args := runOf("eval", "return redis.call('incr', KEYS[1] .. ':id')", "1", "k")
		transaction := command.Transaction{OnePartition: isOnly}
		transaction.Add(spec, args, 2)
		exec, _ := transaction.Command(nil)
		require.Equal(t, !isOnly, exec.NodeCoordinated)
		require.Equal(t, isOnly, exec.MayAccessUndeclared)
	}
}

func TestSortByPatternNeedsAWorkspaceEvenInTheOnlyPartition(t *testing.T) {
	args := catalogtest.Args("SORT list BY weight:*")
	transaction := command.Transaction{OnePartition: true}
	transaction.Add(catalog.Commands.Lookup(args[0]), args, 2)
	exec, _ := transaction.Command(nil)
	require.True(t, exec.NodeCoordinated, "it could not start again after a split")
}
