package replica

import (
	"maps"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// commitNotices defers append messages that carry only a new commit index. The next entries carry the index too, so
// under load these messages are never sent, which saves each follower a round and the leader a response per entry. If
// no entries follow, the next tick sends them.
//
// Followers therefore apply up to one tick later, which only stale reads can observe.
type commitNotices struct {
	*member
	deferred map[uint64]*raftpb.Message // by recipient
	// confChangePending is set during a membership change. Nothing is deferred then, because a removed replica learns
	// of its removal only from a message sent before the change is applied.
	confChangePending bool
	// acks determines the voters to which replication can be deferred.
	acks followerAcks
}

// tryDefer keeps an append message without entries for the next tick, and reports whether it did.
func (c *commitNotices) tryDefer(m *raftpb.Message) bool {
	if len(m.GetEntries()) > 0 || !c.isServing() || c.confChangePending || c.config.Joint() {
		delete(c.deferred, m.GetTo()) // m supersedes it
		return false
	}
	if c.deferred == nil {
		c.deferred = map[uint64]*raftpb.Message{}
	}
	c.deferred[m.GetTo()] = m
	return true
}

// flushCommitNotices sends the deferred messages.
func (r *Replica) flushCommitNotices() {
	if len(r.commits.deferred) == 0 {
		return
	}
	for _, to := range slices.Sorted(maps.Keys(r.commits.deferred)) {
		r.deliver(r.commits.deferred[to])
	}
	clear(r.commits.deferred)
}
