package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestLookupFindsExactlyTheNamesOfTheTable(t *testing.T) {
	for id := range catalog.Commands.NumSpecs() {
		if spec := catalog.Commands.ByID(id); spec.Name == spec.FullName {
			require.Same(t, spec, catalog.Commands.Lookup([]byte(strings.ToUpper(spec.Name))))
			require.Nil(t, catalog.Commands.Lookup([]byte("\x00"+spec.Name)))
			require.Nil(t, catalog.Commands.Lookup([]byte("\x01"+spec.Name)))
			require.Nil(t, catalog.Commands.Lookup([]byte(spec.Name+"\x00")))
		}
	}
	require.Nil(t, catalog.Commands.Lookup(nil))
}

func TestReplyLengthsOfEveryWidth(t *testing.T) {
	for n := range 1002 {
		var r command.Reply
		value := strings.Repeat("v", n)
		r.Array(n)
		r.Bulk([]byte(value))
		require.Equal(t, fmt.Sprintf("*%d\r\n$%d\r\n%s\r\n", n, n, value), string(r.Buf))
	}
}

func TestPeekKeysDoesNotAdvanceTheBatch(t *testing.T) {
	payload := batch.AppendHeader(nil, 1, 1, catalogtest.Now)
	for _, line := range []string{"SET a 1", "FLUSHALL", "DEL " + strings.Repeat("k", 300), "INCR b", "DEL 1 2 3 4 5 6 7 8", "INCR c"} {
		payload = batch.AppendCommand(payload, catalogtest.Args(line))
	}
	b, err := batch.Decode(payload)
	require.NoError(t, err)
	require.Equal(t, catalogtest.Args("a"), b.PeekKeys(nil, 3))
	require.Equal(t, catalogtest.Args("a b"), b.PeekKeys(nil, 16))
	for range 5 {
		b.Next(nil)
	}
	require.Equal(t, catalogtest.Args("c"), b.PeekKeys(nil, 16))
}
