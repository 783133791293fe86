package keys_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

func TestExpiry(t *testing.T) {
	catalogtest.Script(t,
		"EXPIRE k 10", ":0",
		"TTL k", ":-2",
		"SET k v", "+OK",
		"EXPIRE k 10 XX", ":0",
		"EXPIRE k 10 GT", ":0",
		"EXPIRE k 10 LT", ":1",
		"EXPIRE k 20 NX", ":0",
		"EXPIRE k 5 GT", ":0",
		"EXPIRE k 20 GT", ":1",
		"PEXPIRE k 1499", ":1",
		"TTL k", ":1",
		"PEXPIRE k 1500", ":1",
		"TTL k", ":2",
		"EXPIRE k 10 NX XX", "-ERR NX and XX, GT or LT options at the same time are not compatible",
		"EXPIRE k 10 GT LT", "-ERR GT and LT options at the same time are not compatible",
		"EXPIRE k 10 foo", "-ERR Unsupported option foo",
		"EXPIRE k 10 a\\nb\\r", "-ERR Unsupported option a b",
		"EXPIRE k 9223372036854775807", "-ERR invalid expire time in 'expire' command",
		"PEXPIRE k 9223372036854775807", "-ERR invalid expire time in 'pexpire' command",
		"PERSIST k", ":1",
		"PERSIST k", ":0",
		"EXPIREAT k 1", ":1",
		"EXISTS k", ":0",
		"SET k v", "+OK",
		"EXPIRE k -1", ":1",
		"EXISTS k", ":0",
	)
}

func TestExpiredKeysAreHiddenUntilTheyAreDeleted(t *testing.T) {
	c := catalogtest.NewContext()
	require.Equal(t, "+OK", catalogtest.Run(t, c, "SET", "k", "v", "PX", "10"))
	c.Now = catalogtest.Now + 10
	require.Equal(t, "$1 v", catalogtest.Run(t, c, "GET", "k"), "a key is still visible at its expiry time")
	c.Now = catalogtest.Now + 11
	require.Equal(t, "$-1", catalogtest.Run(t, c, "GET", "k"))
	require.Equal(t, ":0", catalogtest.Run(t, c, "EXISTS", "k"))
	require.Equal(t, "+none", catalogtest.Run(t, c, "TYPE", "k"))
	require.Equal(t, ":-2", catalogtest.Run(t, c, "TTL", "k"))
	require.Equal(t, "*2 $1 0 *0", catalogtest.Run(t, c, "SCAN", "0"))
	require.Equal(t, "*0", catalogtest.Run(t, c, "KEYS", "*"))
	require.Equal(t, ":1", catalogtest.Run(t, c, "DBSIZE"))
	require.Equal(t, ":0", catalogtest.Run(t, c, "DEL", "k"))
	require.Equal(t, ":0", catalogtest.Run(t, c, "DBSIZE"))
}
