package changefeed_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/changefeed"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestChangesHaveNewAndPreviousValues(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 4)
	c.do("SET old 0")
	c.backUp()
	large := strings.Repeat("x", 1<<20)
	c.do("INCR old", "DEL old", "MSET a 1 b 2", "RENAME a b", "RPUSH list x", "RPUSH list y", "SET list z", "SET large "+large,
		"APPEND large y", "SET brief v PX 1", "COPY b copy DB 3",
		"EVAL redis.call('set',KEYS[1],1)redis.call('set',KEYS[1],2)redis.call('set',KEYS[2],3) 2 twice once")
	all := c.open(changefeed.Options{Filter: changefeed.Filter{Database: changefeed.AllDatabases}})
	var steps []step
	fixture.WaitFor(t, "the expiry", func() bool {
		steps = append(steps, c.read(all)...)
		return len(byKey(steps)["brief"]) == 2
	})
	got := byKey(steps)
	require.True(t, got["large"][1] == "put "+large+"y was "+large)
	delete(got, "large")
	require.Equal(t, map[string][]string{
		"old":    {"put 1 was 0", "delete was 1"},
		"a":      {"put 1", "delete was 1"},
		"b":      {"put 2", "put 1 was 2"},
		"list":   {"put x", "put xy", "put z"},
		"brief":  {"put v", "expire was v"},
		"3/copy": {"put 1"},
		"twice":  {"put 1", "put 2 was 1"},
		"once":   {"put 3"},
	}, got)

	c.do("SET later 1")
	require.Equal(t, map[string][]string{"later": {"put 1"}}, byKey(c.read(all)), "the feed continues with what is archived later")

	for want, filter := range map[string]changefeed.Filter{
		"b": {Name: []byte("b"), Exact: true}, "brief": {Name: []byte("br")}, "3/copy": {Database: 3},
	} {
		steps, err := c.readArchived(c.open(changefeed.Options{Filter: filter}))
		require.NoError(t, err)
		require.Equal(t, map[string][]string{want: got[want]}, byKey(steps))
	}
}

func TestSinceChoosesAnEarlierBackup(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	c.do("SET k 1")
	since := cluster.MillisOf(time.Now()) + 2
	fixture.WaitFor(t, "the clock", func() bool { return cluster.MillisOf(time.Now()) > since+2 })
	c.do("SET k 2")
	c.backUp()
	c.do("SET k 3")
	require.Equal(t, []string{"put 2 was 1", "put 3 was 2"}, byKey(c.read(c.open(changefeed.Options{Since: since})))["k"])

	_, err := changefeed.Open(t.Context(), c.location, changefeed.Options{ClusterID: c.id, Since: since - 3600_000})
	require.ErrorContains(t, err, "the earliest start is")
}

// Every token of a feed or a watch resumes the other one at the next change, wherever the keys have moved since.
func TestTokensResumeAcrossSplitsMergesAndLayouts(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	filters := []changefeed.Filter{{Name: []byte("key")}}
	var keys []string
	for p := range uint32(4) {
		keys = append(keys, nodetest.KeyOf(p, 4))
		filters = append(filters, changefeed.Filter{Name: []byte(keys[p]), Exact: true})
	}
	split := func(parent uint32) func() { return func() { nodetest.Split(t, parent, c.nodes...) } }
	merge := func(child uint32) func() { return func() { nodetest.Merge(t, child, c.nodes...) } }
	layout := func(to ring.Layout) func() { return func() { c.changeLayout(to) } }
	rounds := []func(){
		func() {}, split(0), split(1), c.backUp, layout(ring.Whole), merge(2), c.backUp, layout(ring.Spread), merge(1), split(0), c.backUp,
		layout(fixture.Grouped("k")), layout(fixture.Grouped("key")), c.backUp,
	}
	watchTokens := make([][][]byte, len(rounds))
	feeds := make([]*changefeed.Feed, len(filters))
	for i, filter := range filters {
		feeds[i] = c.open(changefeed.Options{Filter: filter})
	}
	for round, change := range rounds {
		for _, filter := range filters {
			token, _ := c.watch(filter, nil)
			watchTokens[round] = append(watchTokens[round], token)
		}
		change()
		for _, key := range keys {
			c.do("INCR " + key)
		}
	}
	from := func(filter changefeed.Filter, round int) map[string][]string {
		want := map[string][]string{}
		for _, key := range keys {
			for n := round + 1; n <= len(rounds) && strings.HasPrefix(key, string(filter.Name)); n++ {
				want[key] = append(want[key], strings.TrimSuffix(fmt.Sprintf("put %d was %d", n, n-1), " was 0"))
			}
		}
		return want
	}
	c.read(c.open(changefeed.Options{}))
	for i, filter := range filters {
		steps, err := c.readArchived(feeds[i])
		require.NoError(t, err)
		require.Equal(t, from(filter, 0), byKey(steps))
		for round := range rounds {
			resumed, err := c.readArchived(c.resume(filter, watchTokens[round][i]))
			require.NoError(t, err)
			require.Equal(t, from(filter, round), byKey(resumed), "%s from a watch in round %d", filter.Name, round)
		}
		for n, s := range steps {
			resumed, err := c.readArchived(c.resume(filter, s.token))
			require.NoError(t, err)
			require.Equal(t, byKey(steps[n+1:]), byKey(resumed), "%s after step %d", filter.Name, n)
		}
	}
	for _, key := range keys {
		c.do("INCR " + key)
	}
	for i, filter := range filters {
		_, next := c.watch(filter, feeds[i].Token())
		require.Equal(t, strconv.Itoa(len(rounds)+1), string(next().GetItem().GetValue()), "a watch from the end of the feed")
	}

	_, err := c.readArchived(c.resume(filters[0], watchTokens[2][1]))
	require.ErrorIs(t, err, changefeed.ErrOtherKeys)
}

func TestLargeCollectionsHaveAllElements(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	const count = 2500 // more than a page
	for i, add := range []string{"'rpush',k,i", "'sadd',k,i", "'hset',k,i,i", "'zadd',k,i,i", "'xadd',k,i,'f',i"} {
		script := fmt.Sprintf("local k = KEYS[1] for i = 1, %d do redis.call(%s) end", count, add)
		_, err := c.client.Do(t.Context(), "EVAL", script, "1", fmt.Sprint("key", i))
		require.NoError(t, err)
	}
	for limit, want := range map[int]int{0: count, count: count, count - 1: 0} {
		elements := map[string]int{}
		for _, s := range c.read(c.open(changefeed.Options{MaxElements: limit})) {
			for _, change := range s.changes {
				e := httpapi.EventOf(change.Partition, &change.Change)
				elements[string(e.GetItem().GetKey())] = len(e.GetItem().GetElements())
			}
		}
		require.Equal(t, map[string]int{"key0": want, "key1": want, "key2": want, "key3": want, "key4": want}, elements)
	}
}

func TestFeedEndsWhereTheLogDoesNotContinueAfterASwitchover(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1)
	c.do("SET key v")
	require.Len(t, c.read(c.open(changefeed.Options{})), 1)
	for _, test := range []struct {
		index uint64 // of the last entry before the switchover
		age   time.Duration
		want  string
	}{
		{1, 0, ""}, {1 << 30, 0, ""}, // the logs may still arrive
		{1, time.Hour, "does not archive its log in"}, {1 << 30, time.Hour, "lacks changes from before the switchover"},
	} {
		at := &standby.Point{Time: cluster.MillisOf(time.Now().Add(-test.age)), Partitions: []standby.Position{{Index: test.index}}}
		timeline, err := json.Marshal(standby.Timeline{Number: 2, Primary: "west", Previous: c.id, Fork: at, Start: at})
		require.NoError(t, err)
		require.NoError(t, c.location.Put(t.Context(), c.id+backup.TimelineObject, bytes.NewReader(timeline)))
		if _, err := c.readArchived(c.open(changefeed.Options{})); test.want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, test.want)
		}
	}
}
