package replica

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

func TestEntriesThatSurviveAPowerLossWithIntervalSync(t *testing.T) {
	for name, c := range map[string]struct {
		propose  func(*harness) error
		survives bool
	}{
		"write": {func(s *harness) error { s.submit("SET", "k", "v"); return nil }, false},
		"membership change": {func(s *harness) error {
			return s.r.ChangeConfig(&cluster.ChangeConfig{ExpectedIndex: s.r.config.Index, Remove: []uint64{3}})
		}, true},
		"split":           {func(s *harness) error { return s.r.Split(&cluster.SplitPartition{Into: 1}) }, true},
		"split at a slot": {func(s *harness) error { return s.r.Split(&cluster.SplitPartition{Into: 1, At: 7}) }, true},
	} {
		t.Run(name, func(t *testing.T) {
			leader, follower := newIntervalHarness(t), newIntervalHarness(t)
			term := leader.lead()
			first := leader.r.log.LastIndex()
			require.NoError(t, c.propose(leader))
			leader.stabilize()
			last := leader.r.log.LastIndex()
			require.Equal(t, first+1, last)

			// The follower's new term is synced with the first entry, so the second one arrives separately.
			for index, previous := first, uint64(1); index <= last; index, previous = index+1, term {
				entries, err := leader.r.rn.storage.Entries(index, index+1, 1<<20)
				require.NoError(t, err)
				follower.step(2, &raftpb.Message{
					Type: raftpb.MsgApp.Enum(), Term: new(term), Index: new(index - 1), LogTerm: new(previous), Entries: entries,
				})
				follower.sync()
				require.Equal(t, index, follower.take(raftpb.MsgAppResp)[0].GetIndex())
			}

			for _, s := range []*harness{leader, follower} {
				s.crash()
				require.Equal(t, c.survives, s.r.log.LastIndex() == last)
			}
		})
	}
}

// newIntervalHarness is like newHarness, with a log that syncs only what it must.
func newIntervalHarness(t *testing.T) *harness {
	s := newHarness(t)
	s.syncPolicy = wal.Interval(time.Hour)
	s.crash()
	return s
}
