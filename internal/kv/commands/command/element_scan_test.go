package command_test

import (
	"bytes"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// TestElementScanLimitsReplySize checks that a large result is split over several calls, regardless
// of type and COUNT.
func TestElementScanLimitsReplySize(t *testing.T) {
	var long [3][]byte
	for i := range long {
		long[i] = bytes.Repeat([]byte{'a' + byte(i)}, 20<<20)
	}
	for scan, add := range map[string][][]byte{
		"HSCAN": {[]byte("HSET"), []byte("k"), []byte("f"), long[0], []byte("g"), long[1], []byte("h"), long[2]},
		"SSCAN": {[]byte("SADD"), []byte("k"), long[0], long[1], long[2]},
		"ZSCAN": {[]byte("ZADD"), []byte("k"), []byte("1"), long[0], []byte("2"), long[1], []byte("3"), long[2]},
	} {
		c := catalogtest.NewContext()
		require.NoError(t, catalog.Commands.Apply(c, add, new(command.Reply)))
		found, cursor := 0, []byte("0")
		for _, elements := range []int{2, 1} {
			var r command.Reply
			c.Execute(catalog.Commands.Lookup([]byte(scan)), [][]byte{[]byte(scan), []byte("k"), cursor, []byte("COUNT"), []byte("999999999")}, &r)
			parts, ok := command.Elements(r.Buf)
			require.True(t, ok, scan)
			require.InDelta(t, elements*20<<20, len(r.Buf), 200, scan)
			_, cursor, _ = command.ReplyHeader(parts[0], '$')
			cursor = bytes.TrimSpace(cursor)
			for _, element := range long {
				found += bytes.Count(r.Buf, element)
			}
		}
		require.Equal(t, "0", string(cursor), scan)
		require.Equal(t, len(long), found, scan)
	}
}

func TestElementScanRejectsOversizedField(t *testing.T) {
	c, long := catalogtest.NewContext(), bytes.Repeat([]byte("a"), command.MaxValueBytes)
	require.NoError(t, catalog.Commands.Apply(c, [][]byte{[]byte("HSET"), []byte("k"), long, long}, new(command.Reply)))
	var r command.Reply
	c.Execute(catalog.Commands.Lookup([]byte("HSCAN")), catalogtest.Args("HSCAN k 0"), &r)
	require.Equal(t, "-ERR the reply would have more than 120 MiB: scan with NOVALUES, and ask for the long values one by one\r\n",
		string(r.Buf[:min(len(r.Buf), 200)]))
}
