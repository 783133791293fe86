package lists_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestPushAndPop(t *testing.T) {
	catalogtest.Script(t,
		"LPUSHX l a", ":0",
		"RPUSHX l a", ":0",
		"LPOP l", "$-1",
		"LPOP l 2", "*-1",
		"RPUSH l b c", ":2",
		"LPUSH l a z", ":4",
		"LRANGE l 0 -1", "*4 $1 z $1 a $1 b $1 c",
		"RPOP l 2", "*2 $1 c $1 b",
		"LPOP l 0", "*0",
		"LPOP l -1", "-ERR value is out of range, must be positive",
		"LPOP l 1 2", "-ERR wrong number of arguments for 'lpop' command",
		"LPOP l", "$1 z",
		"LPOP l 9", "*1 $1 a",
		"EXISTS l", ":0",
		"SET s v", "+OK",
		"LPUSH s a", "-WRONGTYPE Operation against a key holding the wrong kind of value",
		"LPOP s x", "-ERR value is out of range, must be positive",
		"RPUSH l a", ":1",
		"LMPOP 3 none l s RIGHT COUNT 5", "*2 $1 l *1 $1 a",
		"LMPOP 2 none l LEFT", "*-1",
		"LMPOP 2 none s LEFT", "-WRONGTYPE Operation against a key holding the wrong kind of value",
		"LMPOP 0 l LEFT", "-ERR numkeys should be greater than 0",
		"LMPOP 2 l LEFT", "-ERR syntax error",
		"LMPOP 1 l LEFT COUNT 0", "-ERR count should be greater than 0",
		"LMPOP 1 l LEFT COUNT 1 COUNT 1", "-ERR syntax error",
	)
}

func TestMoveBetweenLists(t *testing.T) {
	catalogtest.Script(t,
		"RPOPLPUSH l m", "$-1",
		"RPUSH l a b c", ":3",
		"LMOVE l m LEFT RIGHT", "$1 a",
		"LMOVE l m right left", "$1 c",
		"LMOVE l m up left", "-ERR syntax error",
		"LRANGE m 0 -1", "*2 $1 c $1 a",
		"RPOPLPUSH m m", "$1 a",
		"LRANGE m 0 -1", "*2 $1 a $1 c",
		"SET s v", "+OK",
		"RPOPLPUSH m s", "-WRONGTYPE Operation against a key holding the wrong kind of value",
		"RPOPLPUSH none s", "$-1",
		"LLEN m", ":2",
		"RPOPLPUSH l m", "$1 b",
		"EXISTS l", ":0",
	)
}

func TestIndexedAccess(t *testing.T) {
	catalogtest.Script(t,
		"RPUSH l a b c d e", ":5",
		"LINDEX l -1", "$1 e",
		"LINDEX l 5", "$-1",
		"LINDEX l x", "-ERR value is not an integer or out of range",
		"LINDEX none x", "$-1",
		"LRANGE l 3 100", "*2 $1 d $1 e",
		"LRANGE l -100 0", "*1 $1 a",
		"LRANGE l 3 2", "*0",
		"LRANGE l 5 9", "*0",
		"LSET l -2 D", "+OK",
		"LSET l 5 x", "-ERR index out of range",
		"LSET none 0 x", "-ERR no such key",
		"LINSERT l before c x", ":6",
		"LINSERT l AFTER e x", ":7",
		"LINSERT l AFTER none x", ":-1",
		"LINSERT l AT c x", "-ERR syntax error",
		"LINSERT none AFTER c x", ":0",
		"LRANGE l 0 -1", "*7 $1 a $1 b $1 x $1 c $1 D $1 e $1 x",
		"LTRIM l 1 -2", "+OK",
		"LRANGE l 0 -1", "*5 $1 b $1 x $1 c $1 D $1 e",
		"LTRIM l 5 9", "+OK",
		"EXISTS l", ":0",
	)
}

func TestFindAndRemoveByValue(t *testing.T) {
	catalogtest.Script(t,
		"RPUSH l a b c 1 2 3 c c", ":8",
		"LPOS l c", ":2",
		"LPOS l x", "$-1",
		"LPOS l c RANK 2", ":6",
		"LPOS l c RANK -1", ":7",
		"LPOS l c COUNT 2", "*2 :2 :6",
		"LPOS l c COUNT 0 RANK -2", "*2 :6 :2",
		"LPOS l c COUNT 0 MAXLEN 3", "*1 :2",
		"LPOS l c MAXLEN 1 RANK -1", ":7",
		"LPOS l c COUNT 0 MAXLEN 2", "*0",
		"LPOS l c RANK 0", "-ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... "+
			"or use negative to start from the end of the list",
		"LPOS l c COUNT -1", "-ERR COUNT can't be negative",
		"LPOS l c MAXLEN", "-ERR syntax error",
		"LREM l -2 c", ":2",
		"LRANGE l 0 -1", "*6 $1 a $1 b $1 c $1 1 $1 2 $1 3",
		"RPUSH l a a", ":8",
		"LREM l 2 a", ":2",
		"LREM l 0 x", ":0",
		"LREM l 0 a", ":1",
		"LLEN l", ":5",
	)
}

func TestListEncodingHasHysteresis(t *testing.T) {
	c := catalogtest.NewContext()
	encoding := func() string {
		l, ok := c.List([]byte("l"), new(command.Reply))
		require.True(t, ok)
		return l.Encoding()
	}
	element := strings.Repeat("x", 998) // 1000 bytes including the length prefix
	for range 8 {
		catalogtest.Run(t, c, "RPUSH", "l", element)
	}
	require.Equal(t, "listpack", encoding())
	catalogtest.Run(t, c, "RPUSH", "l", element)
	require.Equal(t, "quicklist", encoding())
	catalogtest.Run(t, c, "LPOP", "l", "4")
	require.Equal(t, "quicklist", encoding(), "5000 bytes are more than half of 8 KiB")
	catalogtest.Run(t, c, "LPOP", "l")
	require.Equal(t, "listpack", encoding())
}
