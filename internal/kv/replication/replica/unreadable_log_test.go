package replica

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
)

func (hs *harness) makeLogUnreadable() {
	hs.log.EvictCache()
	hs.fs.FailAll(crashfs.OpRead, "", syscall.EIO)
	hs.allowQuarantine, hs.sent = true, nil
}

// appendUncommitted gives a follower an entry, and returns the heartbeat that commits it.
func (hs *harness) appendUncommitted() (commit *raftpb.Message) {
	m := appendMsg(5, initialIndex, initialTerm, encodeBatch(2, 1, 1000, "INCR", "n"))
	m.Commit = new(uint64(initialIndex))
	hs.step(2, m)
	hs.sync()
	return &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), Term: new(uint64(5)), Commit: new(uint64(initialIndex + 1))}
}

// beforeApplying leaves a follower with a committed entry that it has not read yet, in an unreadable log.
func (hs *harness) beforeApplying() {
	commit := hs.appendUncommitted()
	hs.makeLogUnreadable()
	commit.From, commit.To = new(uint64(2)), new(uint64(1))
	hs.r.Step("b", Message{Raft: commit})
}

// Raft panics if it cannot read entries, which would stop the node's other replicas too.
func TestUnreadableLogQuarantinesOnlyItsReplica(t *testing.T) {
	for name, readLog := range map[string]func(*harness){
		"to send entries": func(s *harness) {
			term := s.lead()
			s.submit("INCR", "n")
			s.sync()
			s.makeLogUnreadable()
			s.step(3, &raftpb.Message{Type: raftpb.MsgHeartbeatResp.Enum(), Term: new(term)})
		},
		"to apply entries": (*harness).beforeApplying,
		"after an election timeout": func(s *harness) {
			s.beforeApplying()
			for range 2 * s.r.timing.ElectionTicks {
				s.r.Tick()
			}
		},
		"for a fast failover": func(s *harness) {
			s.beforeApplying()
			require.NoError(t, s.r.rn.Campaign())
		},
		"for a leadership transfer": func(s *harness) {
			s.beforeApplying()
			s.step(2, &raftpb.Message{Type: raftpb.MsgTimeoutNow.Enum(), Term: new(uint64(5))})
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newHarness(t)
			readLog(s)
			s.sync()
			require.Equal(t, cluster.ReplicaQuarantined, s.r.state)
			require.Contains(t, s.r.reason, "read the log")
			require.Empty(t, s.sent)
		})
	}
}
