package keys_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// payloadOf builds a DUMP payload from strings. For a hash, they alternate between fields and values.
func payloadOf(kind store.Kind, n int, strings ...string) string {
	b := rdb.Begin(nil, kind, n)
	for _, s := range strings {
		b = rdb.AppendString(b, []byte(s))
	}
	return string(rdb.End(b, 0))
}

// do executes a command whose arguments may contain arbitrary bytes.
func do(c *command.Context, words ...string) string {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	call := command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)
	call.Run(c)
	return string(call.Out.Buf)
}

func TestDumpRestoreRoundTrip(t *testing.T) {
	c := catalogtest.NewContext()
	for kind, payload := range map[string]string{
		"string": payloadOf(store.String, 1, "hello"),
		"list":   payloadOf(store.List, 3, "b", "a", "b"),
		"set":    payloadOf(store.Set, 2, "7", "x"),
		"hash":   payloadOf(store.Hash, 2, "f", "1", "g", ""),
		"zset":   string(rdb.End(rdb.AppendScore(rdb.AppendString(rdb.Begin(nil, store.SortedSet, 1), []byte("m")), -1.5), 0)),
	} {
		require.Equal(t, "+OK\r\n", do(c, "RESTORE", "k", "0", payload, "REPLACE"), "replacing a key of another type")
		require.Equal(t, "+"+kind, catalogtest.Run(t, c, "TYPE", "k"))
		require.Equal(t, ":-1", catalogtest.Run(t, c, "TTL", "k"))
		var r command.Reply
		r.BulkString(payload)
		require.Equal(t, string(r.Buf), do(c, "DUMP", "k"))
		require.Equal(t, "-BUSYKEY Target key name already exists.\r\n", do(c, "RESTORE", "k", "0", payload))

		catalogtest.Run(t, c, "COPY", "k", "copy")
		require.Equal(t, ":1", catalogtest.Run(t, c, "RENAMENX", "copy", "other"))
		require.Equal(t, "+OK\r\n", do(c, "RESTORE", "k", "5000", payload, "REPLACE"))
		require.Equal(t, ":5000", catalogtest.Run(t, c, "PTTL", "k"))
		require.Equal(t, string(r.Buf), do(c, "DUMP", "other"))
		require.Equal(t, ":1", catalogtest.Run(t, c, "DEL", "other"))
		require.Equal(t, "+OK\r\n", do(c, "RESTORE", "k", "1", payload, "REPLACE", "ABSTTL"))
		require.Equal(t, ":0", catalogtest.Run(t, c, "EXISTS", "k"), "the expiry time is in the past")
	}
}

func TestRestoreRejectsMalformedPayloads(t *testing.T) {
	c := catalogtest.NewContext()
	catalogtest.Run(t, c, "SET", "k", "v")
	before := c.Store.Hash()
	for what, payload := range map[string]string{
		"an empty list":    payloadOf(store.List, 0),
		"too few fields":   payloadOf(store.Hash, 2, "f", "v"),
		"another type":     string(rdb.End([]byte("\x0f\x00"), 0)),
		"nothing but this": string(rdb.End([]byte("\x00"), 0)),
	} {
		require.Equal(t, "-ERR Bad data format\r\n", do(c, "RESTORE", "k", "0", payload, "REPLACE"), what)
	}
	require.Equal(t, "-ERR DUMP payload version or checksum are wrong\r\n",
		do(c, "RESTORE", "k", "0", payloadOf(store.Set, 1, "m")+"x", "REPLACE"))
	require.Equal(t, before, c.Store.Hash())
}

// Restoring a hash whose fields have all expired leaves no key.
func TestFieldsThatHaveExpiredAreNotRestored(t *testing.T) {
	c := catalogtest.NewContext()
	catalogtest.Run(t, c, "SET", "k", "v")
	b := rdb.BeginHashWithTTLs(nil, catalogtest.Now, 1)
	b = rdb.AppendString(rdb.AppendString(rdb.AppendFieldTTL(b, catalogtest.Now, catalogtest.Now), []byte("f")), []byte("v"))
	require.Equal(t, "+OK\r\n", do(c, "RESTORE", "k", "0", string(rdb.End(b, 0)), "REPLACE"))
	require.Equal(t, "+none", catalogtest.Run(t, c, "TYPE", "k"))
}

// Old nodes restore only strings, and would reject a payload that new nodes accept.
func TestRestoreOfCollectionsNeedsNewerFormat(t *testing.T) {
	for kind, format := range map[store.Kind]int{store.String: 1, store.List: 3} {
		args := [][]byte{[]byte("RESTORE"), []byte("k"), []byte("0"), []byte(payloadOf(kind, 1, "a"))}
		spec := catalog.Commands.Lookup(args[0])
		require.Equal(t, format, spec.NeededFormat(args))
		tx := new(command.Transaction)
		tx.Add(spec, args, 2)
		spec, args = tx.Command(nil)
		require.Equal(t, format, spec.NeededFormat(args))
	}
}
