package sorting_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
)

func TestNumericAndAlphaSort(t *testing.T) {
	catalogtest.Script(t,
		"SORT_RO l", "*0",
		"RPUSH l 10 9 1e1 -1 0x3", ":5",
		"SORT l", "*5 $2 -1 $3 0x3 $1 9 $2 10 $3 1e1",
		"SORT l DESC LIMIT 1 2", "*2 $2 10 $1 9",
		"SORT l ALPHA", "*5 $2 -1 $3 0x3 $2 10 $3 1e1 $1 9",
		"SORT l LIMIT -1 2", "*2 $2 -1 $3 0x3",
		"SORT l LIMIT 5 -1", "*0",
		"SORT l LIMIT 0 x", "-ERR value is not an integer or out of range",
		"SORT l BY nosort DESC LIMIT 0 2", "*2 $3 0x3 $2 -1",
		"SORT l LIMIT 1", "-ERR syntax error",
		"SORT_RO l STORE m", "-ERR syntax error",
		"SORT l DESC STORE l", ":5",
		"LRANGE l 0 1", "*2 $3 1e1 $2 10",
		"SORT none STORE l", ":0",
		"EXISTS l", ":0",
		"RPUSH l 1 x", ":2",
		"SORT l", "-ERR One or more scores can't be converted into double",
		"SET s v", "+OK",
		"SORT s", "-WRONGTYPE Operation against a key holding the wrong kind of value",
	)
}

func TestByAndGetPatterns(t *testing.T) {
	c := catalogtest.NewContext()
	h, _ := c.Hash([]byte("{t}h1"), new(command.Reply))
	h.Put(keyspace.Field{Name: []byte("f"), Value: []byte("one")})
	h.Save()
	for _, test := range [][2]string{
		{"RPUSH {t}l 1 2 3", ":3"},
		{"MSET {t}w1 30 {t}w2 20", "+OK"},
		{"SORT {t}l BY {t}w*", "*3 $1 3 $1 2 $1 1"},
		{"SORT {t}l BY {t}w* ALPHA DESC", "*3 $1 1 $1 2 $1 3"},
		{"SORT {t}l GET # GET {t}h*->f GET {t}w* GET {t}w1", "*12 $1 1 $3 one $2 30 $-1 $1 2 $-1 $2 20 $-1 $1 3 $-1 $-1 $-1"},
		{"SORT {t}l GET {t}w* STORE {t}m", ":3"},
		{"LRANGE {t}m 0 -1", "*3 $2 30 $2 20 $0"},
		{"SORT {t}l GET {t}h* STORE {t}m", ":3"}, // the key is a hash, not a string
		{"LRANGE {t}m 0 -1", "*3 $0  $0  $0"},
	} {
		require.Equal(t, test[1], catalogtest.Run(t, c, strings.Fields(test[0])...), test[0])
	}
	c.Partitions = 2 // the keys may now be in another partition
	for _, pattern := range []string{"w*", "{u}w*", "*{t}", "{}w*", "{*t}"} {
		reply := catalogtest.Run(t, c, "SORT", "{t}l", "BY", pattern)
		require.Contains(t, reply, "BY option of SORT denied", pattern)
		reply = catalogtest.Run(t, c, "SORT", "{t}l", "GET", pattern)
		require.Contains(t, reply, "GET option of SORT denied", pattern)
	}
}

// With one partition, patterns may name any key, as in standalone Redis.
func TestPatternsAreUnrestrictedWithOnePartition(t *testing.T) {
	catalogtest.Script(t,
		"RPUSH l 1 2", ":2",
		"MSET w1 30 w2 20 x1 one", "+OK",
		"SORT l BY w* GET x* GET w*", "*4 $-1 $2 20 $3 one $2 30",
	)
}

func TestSetsAndSortedSetsAreSorted(t *testing.T) {
	c := catalogtest.NewContext()
	s, _ := c.Set([]byte("s"), new(command.Reply))
	z, _ := c.SortedSet([]byte("z"), new(command.Reply))
	for i, member := range []string{"2", "3", "1"} {
		s.Add([]byte(member))
		z.Put([]byte(member), float64(i))
	}
	s.Save()
	z.Save()
	require.Equal(t, "*3 $1 1 $1 2 $1 3", catalogtest.Run(t, c, "SORT", "s"))
	require.Equal(t, "*3 $1 1 $1 2 $1 3", catalogtest.Run(t, c, "SORT", "z"))
	require.Equal(t, "*2 $1 1 $1 3", catalogtest.Run(t, c, "SORT", "z", "BY", "nosort", "DESC", "LIMIT", "0", "2"))
	require.Equal(t, ":3", catalogtest.Run(t, c, "SORT", "s", "BY", "nosort", "STORE", "l"))
	require.Equal(t, "*3 $1 1 $1 2 $1 3", catalogtest.Run(t, c, "LRANGE", "l", "0", "-1"))
}

func TestSortStoreGrowthEstimate(t *testing.T) {
	c := catalogtest.NewContext()
	catalogtest.Run(t, c, "RPUSH", "{t}l", "1", "2")
	catalogtest.Run(t, c, "SET", "{t}w1", strings.Repeat("x", 1<<20))
	grown := catalogtest.Call(t, "SORT {t}l GET {t}w* GET {t}w* STORE {t}m").Growth(c.Store)
	require.InDelta(t, 2<<20, grown, 1<<10)
	require.Zero(t, catalogtest.Call(t, "SORT {t}l GET {t}w*").Growth(c.Store))
}
