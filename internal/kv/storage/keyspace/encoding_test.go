package keyspace

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

func TestEncodingsMatchRedis(t *testing.T) {
	set := func(members ...string) *Set {
		s := OpenSet(store.New(1), []byte("k"), store.Item{})
		for _, m := range members {
			s.Add([]byte(m))
		}
		return &s
	}
	numbers := func(n int) (out []string) {
		for i := range n {
			out = append(out, fmt.Sprint(i-5))
		}
		return out
	}
	long := strings.Repeat("x", 65)
	for _, test := range []struct {
		encoding string
		members  []string
	}{
		{"intset", numbers(512)},
		{"hashtable", numbers(513)},
		{"listpack", append(numbers(127), "a")},
		{"hashtable", append(numbers(128), "a")},
		{"listpack", []string{"007"}},
		{"listpack", []string{"9223372036854775808"}},
		{"listpack", []string{long[:64]}},
		{"hashtable", []string{long}},
	} {
		require.Equal(t, test.encoding, set(test.members...).Encoding(), "%d members, the last one %q",
			len(test.members), test.members[len(test.members)-1])
	}
	s := set("a", long)
	s.Remove([]byte(long))
	require.Equal(t, "hashtable", s.Encoding(), "the encoding does not convert back")

	z := OpenSortedSet(store.New(1), []byte("k"), store.Item{})
	for i, m := range numbers(129) {
		require.Equal(t, "listpack", z.Encoding())
		z.Put([]byte(m), float64(i))
	}
	require.Equal(t, "skiplist", z.Encoding())
}
