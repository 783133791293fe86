package strings_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
)

// Commands and options that Redis 7.0 does not have, so that the differential test
// cannot compare them.
func TestSetIfEqMatchesValkey(t *testing.T) {
	catalogtest.Script(t,
		"SET k v IFEQ v", "$-1",
		"EXISTS k", ":0",
		"SET k v IFEQ v GET", "$-1",
		"SET k v EX 100", "+OK",
		"SET k w IFEQ x", "$-1",
		"SET k w IFEQ x GET", "$1 v",
		"GET k", "$1 v",
		"SET k w IFEQ v KEEPTTL", "+OK",
		"TTL k", ":100",
		"SET k x ifeq w get", "$1 w",
		"GET k", "$1 x",
		"TTL k", ":-1",
		"SET k y IFEQ x EX 10 GET", "$1 x",
		"TTL k", ":10",
		"SET k \"\" IFEQ y", "+OK",
		"SET k z IFEQ \"\"", "+OK",
		"SET k z IFEQ", "-ERR syntax error",
		"SET k z XX IFEQ z", "-ERR syntax error",
		"GETEX k IFEQ z", "-ERR syntax error",
	)
}

// Valkey rejects these combinations, and so do formats before 6.
func TestOptionsAfterAConditionMatchRedis(t *testing.T) {
	catalogtest.Script(t,
		"SET k x IFEQ x NX", "$-1",
		"SET k x IFNE x XX", "$-1",
		"SET k x IFNE x NX", "+OK",
		"SET k y IFEQ x NX GET", "$1 x",
		"SET k y IFDEQ short NX", "$-1",
		"SET k y IFEQ x XX", "+OK",
		"SET k z IFEQ y IFEQ x", "$-1",
		"SET k z IFEQ x IFEQ y", "+OK",
		"SET k z IFEQ z IFNE y", "-ERR syntax error",
		"SET k z IFEQ z NX XX", "-ERR syntax error",
		"SET k z IFEQ z NX IFEQ z", "-ERR syntax error",
	)
}

func TestDelIfEqMatchesValkey(t *testing.T) {
	catalogtest.Script(t,
		"DELIFEQ k v", ":0",
		"SET k v", "+OK",
		"DELIFEQ k w", ":0",
		"DELIFEQ k V", ":0",
		"EXISTS k", ":1",
		"DELIFEQ k v", ":1",
		"EXISTS k", ":0",
		"DELIFEQ k", "-ERR wrong number of arguments for 'delifeq' command",
	)
}

func TestMSetExMatchesRedis(t *testing.T) {
	catalogtest.Script(t,
		"MSETEX 2 a 1 b 2 EX 100", ":1",
		"TTL a", ":100",
		"TTL b", ":100",
		"MSETEX 2 b 3 c 4 NX", ":0",
		"MGET a b c", "*3 $1 1 $1 2 $-1",
		"MSETEX 2 b 3 c 4 xx PX 5", ":0",
		"MSETEX 2 a 5 b 6 XX KEEPTTL", ":1",
		"TTL a", ":100",
		"MSETEX 1 a 7", ":1",
		"TTL a", ":-1",
		"MSETEX 2 c 1 c 2 NX EXAT 1", ":1",
		"EXISTS c", ":0",
		"MSETEX 1 EX 10 EX 10", ":1",
		"TTL EX", ":10",
		"MSETEX 1 a 7 NX XX", "-ERR syntax error",
		"MSETEX 1 a 7 GET", "-ERR syntax error",
		"MSETEX 1 a 7 IFEQ 7", "-ERR syntax error",
		"MSETEX 1 a 7 EX 10 PX 10", "-ERR syntax error",
		"MSETEX 1 a 7 KEEPTTL EX 10", "-ERR syntax error",
		"MSETEX 1 a 7 EX", "-ERR syntax error",
		"MSETEX 1 a 7 EX 0", "-ERR invalid expire time in 'msetex' command",
		"MSETEX 1 a 7 EX x", "-ERR value is not an integer or out of range",
		"MSETEX 2 a 7 b", "-ERR wrong number of key-value pairs",
		"MSETEX 0 a 7", "-ERR invalid numkeys value",
		"MSETEX -1 a 7", "-ERR invalid numkeys value",
		"MSETEX x a 7", "-ERR invalid numkeys value",
		"MSETEX 9223372036854775807 a 7", "-ERR invalid numkeys value",
		"MSETEX 1 a", "-ERR wrong number of arguments for 'msetex' command",
	)
}

// This is not a differential test, because redis-server would need gigabytes of memory for it.
func TestValueSizeLimit(t *testing.T) {
	catalogtest.Script(t,
		"SETBIT k 536870911 1", ":0",
		"STRLEN k", ":67108864",
		"SETBIT k 536870912 1", "-ERR bit offset is not an integer or out of range",
		"GETBIT k 536870911", ":1",
		"BITCOUNT k", ":1",
		"BITPOS k 1", ":536870911",
		"SETRANGE k 67108863 x", ":67108864",
		"APPEND k x", "-ERR string exceeds maximum allowed size (proto-max-bulk-len)",
		"SETRANGE k 67108864 x", "-ERR string exceeds maximum allowed size (proto-max-bulk-len)",
		"LCS k k LEN", "-ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
	)
}

func TestKeepTTLKeepsAKeyInItsLastMillisecond(t *testing.T) {
	for _, test := range []struct {
		format     int
		line, want string
	}{
		{formats.ExactKeepTTL, "SET k new KEEPTTL", "$3 new"},
		{formats.ExactKeepTTL, "MSETEX 1 k new KEEPTTL", "$3 new"},
		{formats.ExactKeepTTL - 1, "SET k new KEEPTTL", "$-1"}, // old entries replay as they ran
	} {
		c := catalogtest.NewContext()
		catalogtest.Run(t, c, "SET", "k", "old", "PX", "45")
		c.Now, c.Format = c.Now+45, test.format
		catalogtest.Run(t, c, strings.Fields(test.line)...)
		require.Equal(t, test.want, catalogtest.Run(t, c, "GET", "k"), test.line)
	}
}
