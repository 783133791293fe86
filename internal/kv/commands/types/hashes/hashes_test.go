package hashes_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

const wrongType = "-WRONGTYPE Operation against a key holding the wrong kind of value"

func TestFieldsAreSetAndRead(t *testing.T) {
	catalogtest.Script(t,
		"HSET h a 1 b 2 a 3", ":2",
		"HGET h a", "$1 3",
		"HGET h z", "$-1",
		"HMGET h b z a", "*3 $1 2 $-1 $1 3",
		"HMGET missing b", "*1 $-1",
		"HSETNX h a 4", ":0",
		"HSETNX h c \"\"", ":1",
		"HSTRLEN h b", ":1",
		"HSTRLEN h c", ":0",
		"HEXISTS h c", ":1",
		"HEXISTS h z", ":0",
		"HLEN h", ":3",
		"HGETALL h", "*6 $1 a $1 3 $1 b $1 2 $1 c $0",
		"HKEYS h", "*3 $1 a $1 b $1 c",
		"HVALS h", "*3 $1 3 $1 2 $0",
		"HDEL h a z c a", ":2",
		"HDEL h b", ":1",
		"EXISTS h", ":0",
		"HGETALL h", "*0",
		"HMSET h a 1", "+OK",
		"TYPE h", "+hash",
		"HSET h a", "-ERR wrong number of arguments for 'hset' command",
		"HSET h a 1 b", "-ERR wrong number of arguments for 'hset' command",
		"HMSET h a 1 b", "-ERR wrong number of arguments for 'hmset' command",
	)
}

func TestHIncrBy(t *testing.T) {
	catalogtest.Script(t,
		"HINCRBY h n 5", ":5",
		"HINCRBY h n -7", ":-2",
		"HINCRBY h n x", "-ERR value is not an integer or out of range",
		"HINCRBY h n 9223372036854775807", ":9223372036854775805",
		"HINCRBY h n 3", "-ERR increment or decrement would overflow",
		"HINCRBYFLOAT h f 10.5", "$4 10.5",
		"HINCRBYFLOAT h f 0.1", "$4 10.6",
		"HINCRBYFLOAT h f inf", "-ERR value is NaN or Infinity",
		"HINCRBYFLOAT h f x", "-ERR value is not a valid float",
		"HSET h t text i inf", ":2",
		"HINCRBY h t 1", "-ERR hash value is not an integer",
		"HINCRBYFLOAT h t 1", "-ERR hash value is not a float",
		"HINCRBYFLOAT h i 1", "-ERR increment would produce NaN or Infinity",
	)
}

// Every hash command must reject a key of another type and leave it unchanged.
func TestWrongTypeIsRejected(t *testing.T) {
	c := catalogtest.NewContext()
	require.Equal(t, "+OK", catalogtest.Run(t, c, "SET", "k", "v"))
	for _, spec := range catalog.Commands.All() {
		if spec.Group != "hash" {
			continue
		}
		args := map[string]string{
			"hget": "f", "hexists": "f", "hstrlen": "f", "hset": "f 1", "hmset": "f 1", "hsetnx": "f 1", "hincrby": "f 1", "hincrbyfloat": "f 1",
			"hmget": "f", "hdel": "f", "hscan": "0", "hsetex": "FIELDS 1 f 1",
			"hexpire": "1 FIELDS 1 f", "hpexpire": "1 FIELDS 1 f", "hexpireat": "1 FIELDS 1 f", "hpexpireat": "1 FIELDS 1 f",
		}[spec.Name]
		if args == "" && spec.Arity == -5 {
			args = "FIELDS 1 f"
		}
		require.Equal(t, wrongType, catalogtest.Run(t, c, strings.Fields(spec.Name+" k "+args)...), spec.Name)
	}
	require.Equal(t, "$1 v", catalogtest.Run(t, c, "GET", "k"))
}

func TestHashEncodingMatchesRedis(t *testing.T) {
	c := catalogtest.NewContext()
	encoding := func() string {
		h, ok := c.Hash([]byte("h"), new(command.Reply))
		require.True(t, ok)
		return h.Encoding()
	}
	run := func(line string) { catalogtest.Run(t, c, strings.Fields(line)...) }
	for i := range 512 {
		run(fmt.Sprintf("HSET h field%d v", i))
	}
	require.Equal(t, "listpack", encoding())
	run("HEXPIRE h 100 FIELDS 1 field1")
	require.Equal(t, "listpackex", encoding())
	run("HSET h field1 v more v")
	require.Equal(t, "hashtable", encoding())
	run("DEL h")
	run("HSET h f " + strings.Repeat("v", 65))
	run("HSET h f short")
	require.Equal(t, "hashtable", encoding())
}

// A scan must return each field exactly once, in small and large hashes, while other fields are added and deleted.
func TestScanReturnsEachFieldOnce(t *testing.T) {
	for _, n := range []int{5, 3000} {
		c := catalogtest.NewContext()
		for i := range n {
			catalogtest.Run(t, c, "HSET", "h", fmt.Sprint("field", i), "v")
		}
		seen, cursor := map[string]int{}, "0"
		for i := 0; i == 0 || cursor != "0"; i++ {
			reply := strings.Fields(catalogtest.Run(t, c, "HSCAN", "h", cursor, "COUNT", "100", "MATCH", "field*", "NOVALUES"))
			cursor = reply[2]
			for j := 5; j < len(reply); j += 2 {
				seen[reply[j]]++
			}
			catalogtest.Run(t, c, "HSET", "h", fmt.Sprint("other", i), "v")
			catalogtest.Run(t, c, "HDEL", "h", fmt.Sprint("other", i-1))
		}
		require.Len(t, seen, n)
		for field, times := range seen {
			require.Equal(t, 1, times, field)
		}
	}
	catalogtest.Script(t,
		"HSCAN h 0 NONSENSE", "*2 $1 0 *0",
		"HSET h apple 1 pear 2", ":2",
		"HSCAN h 0 MATCH a*", "*2 $1 0 *2 $5 apple $1 1",
		"HSCAN h 0 novalues match p*", "*2 $1 0 *1 $4 pear",
		"HSCAN h 0 NONSENSE", "-ERR syntax error",
		"HSCAN h 0 COUNT 0", "-ERR syntax error",
		"HSCAN h x", "-ERR invalid cursor",
	)
}

// A command whose reply is too large must fail without changing the hash.
func TestOversizedReplyIsRejected(t *testing.T) {
	c := catalogtest.NewContext()
	value := make([]byte, command.MaxValueBytes)
	require.NoError(t, catalog.Commands.Apply(c, append(catalogtest.Args("HSET h f"), value), new(command.Reply)))
	names := strings.Repeat(" f", command.MaxReplyBytes/len(value)+1)
	args := catalogtest.Args("HGETDEL h FIELDS " + strconv.Itoa(len(names)/2) + names)
	r := command.Reply{Buf: make([]byte, 0, command.MaxReplyBytes+2*len(value))}
	require.NoError(t, catalog.Commands.Apply(c, args, &r))
	require.Contains(t, string(r.Buf), "-ERR the reply would have more than")
	require.Equal(t, ":1", catalogtest.Run(t, c, "HLEN", "h"))
}
