package keys_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog/catalogtest"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

func TestScanCoversAllPartitions(t *testing.T) {
	c := catalogtest.NewCluster(16)
	want := map[string]bool{}
	for i := range 1000 {
		c.Do(catalogtest.Call(t, fmt.Sprintf("SET key:%d v", i)))
		want[fmt.Sprintf("key:%d", i)] = true
	}
	got := map[string]bool{}
	for cursor, calls := "0", 0; ; calls++ {
		require.Less(t, calls, 1000)
		lines := strings.Split(c.Do(catalogtest.Call(t, "SCAN "+cursor+" COUNT 50 MATCH key:* TYPE string")), "\r\n")
		for i := 5; i < len(lines); i += 2 {
			require.False(t, got[lines[i]])
			got[lines[i]] = true
		}
		if cursor = lines[2]; cursor == "0" {
			break
		}
	}
	require.Equal(t, want, got)
	require.Equal(t, 1000, strings.Count(c.Do(catalogtest.Call(t, "KEYS key:*")), "key:"))
	require.Equal(t, "-ERR invalid cursor\r\n", c.Do(catalogtest.Call(t, "SCAN 68719476736")), "partition 16 of 16")
	require.Equal(t, "-ERR invalid cursor\r\n", c.Do(catalogtest.Call(t, "SCAN x")))
}

// A read that visits many keys or elements must return without a reply, so that it can be rerun where it does not block
// other clients.
func TestSlowReadsAreDeferred(t *testing.T) {
	c := catalogtest.NewContext()
	for i := range 5000 {
		c.Store.Set(fmt.Appendf(nil, "key:%d", i), []byte("v"), 0)
		catalogtest.Run(t, c, "SADD", "set", fmt.Sprint(i))
		catalogtest.Run(t, c, "ZADD", "sorted", "1", fmt.Sprint(i))
		catalogtest.Run(t, c, "HSET", "hash", fmt.Sprint(i), "v")
		catalogtest.Run(t, c, "RPUSH", "list", fmt.Sprint(i))
	}
	catalogtest.Run(t, c, "SADD", "few", "1")
	for i := range 1500 {
		catalogtest.Run(t, c, "GEOADD", "places", fmt.Sprint(float64(i)/10), "50", fmt.Sprint(i))
	}
	catalogtest.Run(t, c, "SETBIT", "bits", "16000000", "1")
	catalogtest.Run(t, c, "SETBIT", "text", "8000", "1")
	for line, takesLong := range map[string]bool{
		"KEYS none": true, "SCAN 0 COUNT 4000": true, "SCAN 0": false,
		"SUNION set few": true, "SDIFF set few": true, "SINTER set set": true, "SINTER set few": false, "SINTERCARD 2 set set": true,
		"ZUNION 2 sorted few": true, "ZINTERCARD 2 sorted sorted": true, "LPOS list 1": true, "LPOS list 1 MAXLEN 10": false,
		"SORT_RO list": true, "DUMP hash": true, "DUMP few": false, "DUMP bits": true,
		"LCS text text LEN": true, "LCS key:1 text": false, "RANDOMKEY": false,
		"GEOSEARCH places FROMMEMBER 9 BYRADIUS 9999 KM": true, "GEOSEARCH places FROMMEMBER 9 BYRADIUS 20 KM": false,
		"PFCOUNT a b c d e": true, "PFCOUNT a b": false, "BITCOUNT bits": true, "BITCOUNT bits 0 1000": false, "BITPOS bits 1": true,
		"BITPOS bits 1 1999999":  false,
		"SSCAN set 0 COUNT 4000": true, "ZSCAN sorted 0 COUNT 4000": true, "HSCAN hash 0 COUNT 4000": true, "HSCAN hash 0": false,
	} {
		call := catalogtest.Call(t, line)
		call.Inline = true
		new(command.ContextPool).Read(call, c.Store, catalogtest.Now, 0, 1, "")
		require.Equal(t, takesLong, call.NeedsOffload, line)
		require.Equal(t, takesLong, len(call.Out.Buf) == 0, line)
	}
}
