package httpapi_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/test/nodetest"
)

func split(t *testing.T, nodes []*testNode, parent uint32) {
	nodetest.Split(t, parent, membersOf(nodes)...)
}

func merge(t *testing.T, nodes []*testNode, child uint32) {
	nodetest.Merge(t, child, membersOf(nodes)...)
}

func membersOf(nodes []*testNode) (members []*nodetest.Node) {
	for _, s := range nodes {
		members = append(members, s.member)
	}
	return members
}

// The page tokens are at a cursor or between two, and the child's keys move into a partition that the listing has passed.
func TestListingMissesNoKeyAcrossMerge(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	const keys = 60
	for i := range keys {
		nodes[0].Do("SET", fmt.Sprint("key-", i), "v")
	}
	for round, c := range []struct{ limit, mergeAfter int }{{7, 1}, {7, 6}, {40, 1}} {
		split(t, nodes, 0)
		seen, pages := map[string]bool{}, 0
		for page := ""; pages == 0 || page != ""; {
			head, body := nodes[0].http("GET", fmt.Sprintf("/v1/keys?limit=%d&page=%s", c.limit, page), "")
			require.Equal(t, http.StatusOK, head.StatusCode, body)
			page = ""
			for line := range strings.Lines(body) {
				var l struct{ Key, Page string }
				require.NoError(t, json.Unmarshal([]byte(line), &l), line)
				if page = l.Page; page == "" {
					seen[l.Key] = true
				}
			}
			if pages++; pages == c.mergeAfter {
				merge(t, nodes, uint32(round+1))
			}
		}
		require.Greater(t, pages, c.mergeAfter)
		require.Len(t, seen, keys)
	}
}

// The scan of a partition takes several pages.
func TestUsageCountsEachKeyOnceAfterMerge(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 1, 1, 1)
	const keys = 5000
	args := []string{"MSET"}
	for i := range keys {
		args = append(args, fmt.Sprint("key-", i), "v")
	}
	nodes[0].Do(args...)
	split(t, nodes, 0)
	split(t, nodes, 0)
	merge(t, nodes, 2)
	head, body := nodes[0].http("GET", "/v1/usage", "")
	require.Equal(t, http.StatusOK, head.StatusCode, body)
	var result httpapi.UsageJSON
	for line := range strings.Lines(body) {
		require.NoError(t, json.Unmarshal([]byte(line), &result), line)
	}
	require.EqualValues(t, keys, result.Keys)
}

// Watches that are open during the merges, and ones that resume afterwards from before them, get every change in order.
func TestWatchContinuesAcrossMerges(t *testing.T) {
	t.Parallel()
	t.Run("that undo splits", func(t *testing.T) {
		t.Parallel()
		nodes := startCluster(t, 3, 1, 2)
		split(t, nodes, 0)
		watchAcross(t, nodes,
			func() { split(t, nodes, 0) }, func() { merge(t, nodes, 2) }, func() { merge(t, nodes, 1) }, func() { split(t, nodes, 0) })
	})
	t.Run("of any neighbors", func(t *testing.T) {
		t.Parallel()
		nodes := startCluster(t, 3, 2, 3)
		splitAt := func(slot int) func() { return func() { nodetest.SplitAt(t, slot, membersOf(nodes)...) } }
		watchAcross(t, nodes, splitAt(3000), splitAt(13000), func() { merge(t, nodes, 1) }, splitAt(6000), func() { merge(t, nodes, 3) })
	})
}

// watchAcross writes all keys at the start and after each change.
func watchAcross(t *testing.T, nodes []*testNode, changes ...func()) {
	const keys = 8
	key := func(i int) string { return fmt.Sprint("key-", i) }
	targets := []*kvv1.WatchRequest{watchPrefix("key-")}
	for i := range keys {
		targets = append(targets, watchKey(key(i)))
	}
	var watchers []*watcher
	for i, target := range targets {
		watchers = append(watchers, nodes[i%3].watch(target))
	}
	changes = append([]func(){func() {}}, changes...)
	for round, change := range changes {
		change()
		for i := range keys {
			_, err := nodes[(i+round)%3].kv.Put(t.Context(), put(key(i), strconv.Itoa(round)))
			require.NoError(t, err)
		}
	}
	for i, target := range targets {
		watchers = append(watchers, nodes[(i+1)%3].watch(with(target, func(r *kvv1.WatchRequest) {
			r.Start = &kvv1.WatchRequest_ResumeToken{ResumeToken: watchers[i].token}
		})))
	}
	for i, w := range watchers {
		each := 1
		if i%len(targets) == 0 {
			each = keys
		}
		next := map[string]int{}
		for _, e := range w.next(len(changes) * each) {
			require.Equal(t, strconv.Itoa(next[string(e.Item.Key)]), string(e.Item.Value), "watch %d, %s", i, e.Item.Key)
			next[string(e.Item.Key)]++
		}
	}
}
