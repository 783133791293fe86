package redisimport

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
)

func TestEvictionsAreCountedAcrossRestartsAndResets(t *testing.T) {
	n := new(evictingNode)
	for _, step := range []struct {
		runID, evicted string
		added          int64
		gap            bool
	}{{"a", "7", 0, false}, {"a", "9", 2, false}, {"a", "1", 1, true}, {"b", "5", 5, true}} {
		require.Equal(t, step.added, n.update(serverInfo{"run_id": step.runID, "evicted_keys": step.evicted}), step)
		require.Equal(t, step.gap, n.gap, step)
	}
}

func TestCutoverTellsMissingKeysFromDifferentOnes(t *testing.T) {
	m := startMigration(t, "SET gone 1", "SET changed 1")
	f := m.follow(t, FollowOptions{Cutover: true})
	defer f.Close(t.Context())
	m.cluster.do("DEL gone")
	m.cluster.do("SET changed 2")
	_, err := f.CutOver(t.Context(), time.Hour)
	require.ErrorContains(t, err, `a different value for 1 key: "changed"`)
	require.ErrorContains(t, err, `is missing 1 key: "gone"`)
}

func TestCollectionThatIsEvictedBetweenItsPartsIsNotImported(t *testing.T) {
	m := startMigration(t, "RPUSH s a b")
	f, snapshot := m.begin(t, FollowOptions{})
	defer f.Close(t.Context())
	require.ErrorContains(t, snapshot.Each(func(e *rdb.Entry) error {
		first := *e
		first.More = true
		require.NoError(t, f.Loader.Import(&first))
		m.cluster.do("DEL " + string(tempKeyFor(e.Key)))
		return f.Loader.Import(e)
	}), "kept only 2 of 4 elements")
	require.Equal(t, ":0", m.cluster.do("EXISTS s"))
}
