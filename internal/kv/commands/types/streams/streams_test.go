package streams_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestStreamEntriesAreOrderedByID(t *testing.T) {
	catalogtest.Script(t,
		"XADD s 5 a 1 b 2", "$3 5-0",
		"XADD s 5-* a 3 b 4", "$3 5-1",
		"XADD s 7-* c 5", "$3 7-0",
		"XADD s 5-1 a 1", "-ERR The ID specified in XADD is equal or smaller than the target stream top item",
		"XADD s 0-0 a 1", "-ERR The ID specified in XADD must be greater than 0-0",
		"XADD s x a 1", "-ERR Invalid stream ID specified as stream command argument",
		"XADD s 9-0 a", "-ERR wrong number of arguments for 'xadd' command",
		"XADD none NOMKSTREAM * a 1", "$-1",
		"XADD s * a b", "$15 1700000000000-0",
		"XADD s * a b", "$15 1700000000000-1",
		"XLEN s", ":5",
		"XRANGE s 5 5", "*2 *2 $3 5-0 *4 $1 a $1 1 $1 b $1 2 *2 $3 5-1 *4 $1 a $1 3 $1 b $1 4",
		"XRANGE s (5-0 (7-0", "*1 *2 $3 5-1 *4 $1 a $1 3 $1 b $1 4",
		"XREVRANGE s 7 - COUNT 1", "*1 *2 $3 7-0 *2 $1 c $1 5",
		"XRANGE s - + COUNT 0", "*-1",
		"XRANGE s (- +", "-ERR Invalid stream ID specified as stream command argument",
		"XDEL s 5-1 6-0", ":1",
		"XDEL s 5-0 x", "-ERR Invalid stream ID specified as stream command argument",
		"XREAD COUNT 1 STREAMS none s 0 5-0", "*1 *2 $1 s *1 *2 $3 7-0 *2 $1 c $1 5",
		"XREAD STREAMS s $", "*-1",
		"XREAD COUNT 3 STREAMS none s + +", "*1 *2 $1 s *1 *2 $15 1700000000000-1 *2 $1 a $1 b",
		"XREAD COUNT 1 STREAMS s", "-ERR Unbalanced 'xread' list of streams: for each stream key an ID or '$' must be specified.",
		"TYPE s", "+stream",
		"OBJECT ENCODING s", "$6 stream",
		"XDEL s 1700000000000-1", ":1",
		"XREAD STREAMS s +", "*1 *2 $1 s *1 *2 $15 1700000000000-0 *2 $1 a $1 b",
		"XTRIM s MAXLEN 0", ":3",
		"XREAD STREAMS s +", "*-1",
		"EXISTS s", ":1",
		"XADD s 1-0 a 1", "-ERR The ID specified in XADD is equal or smaller than the target stream top item",
		"XADD s 18446744073709551615-18446744073709551615 a b", "$41 18446744073709551615-18446744073709551615",
		"XADD s * a b", "-ERR The stream has exhausted the last possible ID, unable to add more items",
		"SET text v", "+OK",
		"XADD text * a b", "-WRONGTYPE Operation against a key holding the wrong kind of value",
	)
}

// The expected lengths are those of Redis with the same stream-node-max-entries.
func TestApproximateTrimRemovesWholeNodes(t *testing.T) {
	c := catalogtest.NewContext()
	for _, try := range []struct {
		node         string
		entries      int
		trim, length string
	}{
		{"", 1000, "XTRIM s MAXLEN ~ 555", ":600"},
		{"10", 101, "XTRIM s MAXLEN ~ 55 LIMIT 30", ":71"},
		{"1", 102, "XTRIM s MAXLEN ~ 1", ":2"}, // at most 100 nodes per call by default
		{"1", 102, "XTRIM s MAXLEN ~ 1 LIMIT 0", ":1"},
		{"2", 3, "XTRIM s MAXLEN ~ 0 LIMIT 1", ":3"},
		{"2", 3, "XTRIM s MAXLEN ~ 0 LIMIT 2", ":1"},
		{"0", 250, "XTRIM s MAXLEN ~ 1", ":50"},
	} {
		c.Store.PutMetadata(store.Settings, "stream-node-max-entries", []byte(try.node))
		catalogtest.Run(t, c, "DEL", "s")
		for range try.entries {
			catalogtest.Run(t, c, "XADD", "s", "*", "f", "v")
		}
		catalogtest.Run(t, c, strings.Fields(try.trim)...)
		require.Equal(t, try.length, catalogtest.Run(t, c, "XLEN", "s"), try.trim)
	}
}

func TestConsumerGroups(t *testing.T) {
	catalogtest.Script(t,
		"XGROUP CREATE s g $", "-ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM "+
			"option to create an empty stream automatically.",
		"XGROUP CREATE s g $ MKSTREAM", "+OK",
		"XGROUP CREATE s g 0", "-BUSYGROUP Consumer Group name already exists",
		"XADD s 1 a 1", "$3 1-0",
		"XADD s 2 a 2", "$3 2-0",
		"XADD s 3 a 3", "$3 3-0",
		"XREADGROUP GROUP g x COUNT 1 STREAMS s >", "*1 *2 $1 s *1 *2 $3 1-0 *2 $1 a $1 1",
		"XREADGROUP GROUP g y STREAMS s >", "*1 *2 $1 s *2 *2 $3 2-0 *2 $1 a $1 2 *2 $3 3-0 *2 $1 a $1 3",
		"XREADGROUP GROUP g x STREAMS s >", "*-1",
		"XREADGROUP GROUP none x STREAMS s >", "-NOGROUP No such key 's' or consumer group 'none' in XREADGROUP with GROUP option",
		"XREADGROUP GROUP g x STREAMS s +",
		"-ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer "+
			"by specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result set.",
		"XPENDING s g", "*4 :3 $3 1-0 $3 3-0 *2 *2 $1 x $1 1 *2 $1 y $1 2",
		"XPENDING s g - + 9 y", "*2 *4 $3 2-0 $1 y :0 :1 *4 $3 3-0 $1 y :0 :1",
		"XACK s g 2 2 9", ":1",
		"XDEL s 3", ":1",
		"XREADGROUP GROUP g y STREAMS s 0", "*1 *2 $1 s *1 *2 $3 3-0 *-1",
		"XCLAIM s g y 0 1 9", "*1 *2 $3 1-0 *2 $1 a $1 1",
		"XPENDING s g - + 9", "*2 *4 $3 1-0 $1 y :0 :2 *4 $3 3-0 $1 y :0 :1",
		"XAUTOCLAIM s g x 0 0 COUNT 1", "*3 $3 3-0 *1 *2 $3 1-0 *2 $1 a $1 1 *0",
		"XAUTOCLAIM s g x 0 3-0 JUSTID", "*3 $3 0-0 *0 *1 $3 3-0",
		"XINFO GROUPS s", "*1 *12 $4 name $1 g $9 consumers :2 $7 pending :1 $17 last-delivered-id $3 3-0 $12 entries-read :3 $3 lag :0",
		"XINFO CONSUMERS s g",
		"*2 *8 $4 name $1 x $7 pending :1 $4 idle :0 $8 inactive :0 *8 $4 name $1 y $7 pending :0 $4 idle :0 $8 inactive :0",
		"XGROUP DELCONSUMER s g x", ":1",
		"XPENDING s g", "*4 :0 $-1 $-1 *-1",
		"XGROUP DESTROY s g", ":1",
		"XGROUP DESTROY s g", ":0",
		"XINFO GROUPS s", "*0",
	)
}
