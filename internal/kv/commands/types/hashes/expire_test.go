package hashes_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestFieldsExpireIndependently(t *testing.T) {
	catalogtest.Script(t,
		"HSET h a 1 b 2 c 3", ":3",
		"HEXPIRE h 100 FIELDS 2 a z", "*2 :1 :-2",
		"HTTL h FIELDS 3 a b z", "*3 :100 :-1 :-2",
		"HPTTL h FIELDS 1 a", "*1 :100000",
		"HEXPIRETIME h FIELDS 1 a", "*1 :1700000100",
		"HPEXPIRETIME h FIELDS 1 a", "*1 :1700000100000",
		"HEXPIRE h 200 NX FIELDS 2 a b", "*2 :0 :1",
		"HEXPIRE h 300 XX FIELDS 2 a c", "*2 :1 :0",
		"HEXPIRE h 250 GT FIELDS 3 a b c", "*3 :0 :1 :0",
		"HEXPIRE h 260 LT FIELDS 3 a b c", "*3 :1 :0 :1",
		"HPEXPIRE h 1500 FIELDS 1 a", "*1 :1",
		"HTTL h FIELDS 1 a", "*1 :2",
		"HINCRBY h a 1", ":2",
		"HPTTL h FIELDS 1 a", "*1 :1500",
		"HSET h a 5", ":0",
		"HTTL h FIELDS 1 a", "*1 :-1",
		"HPERSIST h FIELDS 3 a b z", "*3 :-1 :1 :-2",
		"HPEXPIREAT h 1700000000000 FIELDS 1 b", "*1 :2",
		"HEXPIREAT h 0 FIELDS 2 c a", "*2 :2 :2",
		"EXISTS h", ":0",
		"HEXPIRE h 1 FIELDS 1 a", "*1 :-2",
		"HTTL h FIELDS 1 a", "*1 :-2",
		"HPERSIST h FIELDS 1 a", "*1 :-2",
	)
}

func TestInvalidExpiryArgsAreRejected(t *testing.T) {
	catalogtest.Script(t,
		"HEXPIRE h x FIELDS 1 a", "-ERR value is not an integer or out of range",
		"HEXPIRE h -1 FIELDS 1 a", "-ERR invalid expire time, must be >= 0",
		"HEXPIRE h 70368744177 FIELDS 1 a", "-ERR invalid expire time in 'hexpire' command",
		"HPEXPIREAT h 70368744177664 FIELDS 1 a", "-ERR invalid expire time in 'hpexpireat' command",
		"HPEXPIREAT h 70368744177663 FIELDS 1 a", "*1 :-2",
		"HEXPIRE h 1 NX XX FIELDS 1 a", "-ERR Mandatory argument FIELDS is missing or not at the right position",
		"HEXPIRE h 1 FIELDS 0 a", "-ERR Parameter `numFields` should be greater than 0",
		"HEXPIRE h 1 FIELDS 2 a", "-ERR The `numfields` parameter must match the number of arguments",
		"HTTL h FIELDS 0 a", "-ERR Number of fields must be a positive integer",
		"HTTL h a b c", "-ERR Mandatory argument FIELDS is missing or not at the right position",
	)
}

func TestHGetExHSetExAndHGetDel(t *testing.T) {
	catalogtest.Script(t,
		"HSETEX h EX 10 FIELDS 2 a 1 b 2", ":1",
		"HTTL h FIELDS 2 a b", "*2 :10 :10",
		"HSETEX h FNX FIELDS 2 b 3 c 3", ":0",
		"HSETEX h FXX FIELDS 2 b 3 c 3", ":0",
		"HSETEX h FXX KEEPTTL FIELDS 1 b 3", ":1",
		"HTTL h FIELDS 1 b", "*1 :10",
		"HSETEX h FIELDS 1 b 4", ":1",
		"HGETEX h FIELDS 2 b z", "*2 $1 4 $-1",
		"HTTL h FIELDS 1 b", "*1 :-1",
		"HGETEX h FIELDS 1 b EX 20", "*1 $1 4",
		"HTTL h FIELDS 1 b", "*1 :20",
		"HGETEX h PERSIST FIELDS 1 b", "*1 $1 4",
		"HTTL h FIELDS 1 b", "*1 :-1",
		"HGETEX h PXAT 1 FIELDS 1 b", "*1 $1 4",
		"HGETDEL h FIELDS 3 a a b", "*3 $1 1 $-1 $-1",
		"EXISTS h", ":0",
		"HSETEX h PXAT 1 FIELDS 1 a 1", ":1",
		"EXISTS h", ":0",
		"HGETDEL h FIELDS 1 a", "*1 $-1",
		"HGETEX h EX 10 PX 10 FIELDS 1 a", "-ERR Only one of EX, PX, EXAT, PXAT or PERSIST arguments can be specified",
		"HSETEX h KEEPTTL EX 10 FIELDS 1 a 1", "-ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified",
		"HSETEX h FNX FXX FIELDS 1 a 1", "-ERR Only one of FXX or FNX arguments can be specified",
		"HSETEX h KEEPTTL FNX FXX EX", "-ERR Only one of FXX or FNX arguments can be specified",
		"HSETEX h FIELDS 2 a 1 b", "-ERR wrong number of arguments",
		"HGETEX h FIELDS 1 a EX", "-ERR missing expire time",
		"HGETEX h EX 10 PERSISTS FIELDS", "-ERR unknown argument: PERSISTS",
		"HGETEX h EX 10 FIELDS", "-ERR wrong number of arguments for 'hgetex' command",
	)
}

// No command may return expired fields, in small or large hashes, before or after they are deleted.
func TestExpiredFieldsAreHidden(t *testing.T) {
	for _, others := range []int{1, 2000} {
		c := catalogtest.NewContext()
		run := func(line string) string { return catalogtest.Run(t, c, strings.Fields(line)...) }
		for i := range others {
			run(fmt.Sprintf("HSETEX h PX 1000 FIELDS 1 over%d v", i))
		}
		run("HSET h stays v")
		c.Now += 1000
		require.Equal(t, fmt.Sprint(":", others+1), run("HLEN h"), "a field is still visible at its expiry time")
		c.Now++
		look := func() {
			for line, reply := range map[string]string{
				"HLEN h": ":1", "HGET h over0": "$-1", "HGETALL h": "*2 $5 stays $1 v", "HKEYS h": "*1 $5 stays", "HRANDFIELD h": "$5 stays",
				"HRANDFIELD h 9": "*1 $5 stays", "HRANDFIELD h -2": "*2 $5 stays $5 stays", "HTTL h FIELDS 1 over0": "*1 :-2",
				"HSCAN h 0 COUNT 10000": "*2 $1 0 *2 $5 stays $1 v", "HSTRLEN h over0": ":0", "HDEL missing f": ":0",
			} {
				require.Equal(t, reply, run(line), line)
			}
		}
		look()
		require.Equal(t, ":1", run("HSETNX h over0 new"))
		require.Equal(t, ":1", run("HDEL h over0"))
		before := c.Store.Bytes()
		for range 3 { // each call deletes one batch
			expire := catalogtest.Args("ringkv.expire h")
			require.NoError(t, apply(c, expire))
		}
		look()
		if others > 1 {
			require.Less(t, c.Store.Bytes(), before)
		}

		run("HPEXPIRE h 1 FIELDS 1 stays")
		c.Now += 2
		require.Equal(t, ":0", run("EXISTS h"))
		require.Equal(t, "+none", run("TYPE h"))
		require.Equal(t, 1, c.Store.Len())
		require.NoError(t, apply(c, catalogtest.Args("ringkv.expire h")))
		require.Zero(t, c.Store.Len())
	}
}

func apply(c *command.Context, args [][]byte) error {
	return catalog.Commands.Apply(c, args, new(command.Reply))
}
