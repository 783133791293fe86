package server_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/nodetest"
)

func TestReadsAreTrackedInEveryContext(t *testing.T) {
	// $ON turns tracking on. $A and $B are in different partitions, if there are several.
	cases := []struct{ lines, tracked string }{
		{"$ON / EVAL redis.call('get','$A')error('x') 0", "$A"},
		{"$ON / EVAL redis.call('get',KEYS[1])error('x') 1 $A", "$A"},
		{"$ON / EVAL redis.call('mget',KEYS[1],KEYS[2])return(redis.error_reply('x')) 2 $A $B", "$A $B"},
		{"$ON / EVAL_RO redis.call('mget',KEYS[1],KEYS[2])error('x') 2 $A $B", "$A $B"},
		{"$ON / EVAL_RO redis.call('mget','$A','$B')error('x') 0", "$A $B"},
		{"$ON / EVAL redis.call('set',KEYS[1],1) 2 $A $B", ""},
		{"$ON / EVAL redis.call('set','$B',1) 1 $A", ""},
		{"$ON / EVAL_RO redis.call('ping') 2 $A $B", ""},
		{"$ON / EVAL redis.call(ARGV[1],KEYS[1]) 1 $A GET", "$A"},
		{"$ON / EVAL redis.call('object','encoding',KEYS[1]) 1 $A", "$A"},
		{"$ON / MULTI / EVAL redis.call('incr',KEYS[1]) 1 $A / GET $B / EXEC", "$B"},
		{"$ON / LLEN $A", "$A"},
		{"DEL $A / $ON / XINFO GROUPS $A", "$A"},
		{"$ON OPTIN / MULTI / CLIENT CACHING YES / GET $A / GET $B / EXEC", "$A $B"},
		{"$ON OPTIN / MULTI / GET $A / CLIENT CACHING YES / GET $B / EXEC", "$B"},
		{"$ON OPTIN / MULTI / GET $A / CLIENT CACHING YES / EXEC / GET $B", ""},
		{"$ON OPTOUT / MULTI / GET $A / CLIENT CACHING NO / GET $B / EXEC", "$A"},
		{"$ON OPTOUT / MULTI / CLIENT CACHING NO / GET $A / EXEC / GET $B", "$B"},
		{"MULTI / GET $A / $ON / GET $B / EXEC", "$B"},
		{"MULTI / $ON OPTIN / GET $A / CLIENT CACHING YES / GET $B / EXEC", "$B"},
		{"$ON / MULTI / GET $A / CLIENT TRACKING OFF / $ON / GET $B / EXEC", "$B"},
		{"WATCH $A / SET $A 2 / MULTI / $ON / GET $B / EXEC / $ON", ""},
	}
	onEveryPath(t, func(t *testing.T, n *nodetest.Node) {
		for _, test := range cases {
			// If the process stalls, the tracker flushes the client's cache to keep tracking.Bound. That hides which keys it had tracked.
			tracked := flushed
			for attempt := 0; attempt < 5 && tracked == flushed; attempt++ {
				tracked = trackedKeys(t, n, test.lines)
			}
			require.Equal(t, test.tracked, tracked, test.lines)
		}
	})
}

const flushed = "the whole cache was flushed"

// trackedKeys runs commands on a new connection, and returns which of $A and $B are invalidated when they change, or flushed.
func trackedKeys(t *testing.T, n *nodetest.Node, lines string) string {
	writer, reader, invalidations := dial(t, n), dial(t, n), dial(t, n)
	id := strings.TrimPrefix(invalidations.do("CLIENT", "ID"), "(integer) ")
	invalidations.do("SUBSCRIBE", "__redis__:invalidate")
	expand := strings.NewReplacer("$ON", "CLIENT TRACKING ON REDIRECT "+id, "$A", keyA, "$B", keyB).Replace
	require.Equal(t, "OK", writer.do("MSET", keyA, "1", keyB, "1"))
	defer reader.do("RESET")
	for line := range strings.SplitSeq(expand(lines), " / ") {
		reader.do(strings.Fields(line)...)
	}
	var messages string
	var tracked []string
	for _, label := range []string{"$A", "$B"} {
		// A later change in the same partition marks the end of the key's invalidations.
		key := expand(label)
		marker := "{" + key + "}marker"
		reader.do("CLIENT", "CACHING", "YES") // fails unless the mode is OPTIN
		require.NotContains(t, reader.do("GET", marker), "(error)")
		require.Contains(t, writer.do("INCR", key), "(integer)")
		require.Contains(t, writer.do("INCR", marker), "(integer)")
		for !strings.Contains(messages, marker) {
			if messages += invalidations.next(); strings.Contains(messages, "(nil)") {
				return flushed
			}
		}
		if strings.Contains(messages, `"`+key+`"`) {
			tracked = append(tracked, label)
		}
	}
	return strings.Join(tracked, " ")
}
