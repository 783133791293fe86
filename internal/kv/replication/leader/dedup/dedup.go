// Package dedup makes a retried write execute at most once.
//
// If a leader fails after a write was forwarded to it, the forwarding node does not know the outcome and resends the
// write to the next leader, which returns the cached reply or executes it. The write runs at most once because:
//
//   - The log records its request ID (batch.AppendRequestIDs), and all replicas cache the replies
//     of such writes for a few seconds.
//   - A leader executes a write only in the term that it was sent for, and a retry goes only to
//     the leader of a later term. Once that leader has applied an entry of its own term, no
//     earlier attempt can commit.
//   - A leader whose cache does not reach back far enough reports an unknown outcome.
//
// The cache is not replicated state. It is lost on restart and when a snapshot is installed.
package dedup

import (
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
)

// Filter recognizes the retries among a partition's writes. It is a replica.Hook.
type Filter struct {
	replica.BaseHook
	leader *replica.Leader
	cache  replyCache
}

// New returns the filter of a replica.
func New(l *replica.Leader) *Filter { return &Filter{leader: l} }

// Deduplicate implements replica.Retries. All entries of earlier terms must be applied.
func (f *Filter) Deduplicate(batch []*replica.Request) []*replica.Request {
	l := f.leader
	return slices.DeleteFunc(batch, func(req *replica.Request) bool {
		s := req.Forwarding
		if s == nil || s.LostTerm == 0 || s.Term != l.Term() {
			return false
		}
		cached, found := f.cache.find(s.ID)
		switch {
		case found && len(cached.reply) > 0:
			req.Call.Out.Buf = append(req.Call.Out.Buf[:0], cached.reply...)
			if req.Call.Observer != nil {
				req.Call.Observer.Executed(l.Partition(), command.Revisions{Before: cached.before, Seen: cached.before, After: cached.after})
			}
			l.Finish(req, replica.Done)
		case found || !s.IsCleared() && f.cache.completeSince() > l.ElectedAt()-s.Age:
			l.Fail(req, fmt.Sprintf(command.UnknownResult+" the leader of partition %d failed, and the new leader has no record of "+
				"the result: the command may or may not have been executed", l.Partition()))
		default:
			s.ClearedTerm = s.Term // the write may wait for capacity for longer than the cache reaches back
			return false
		}
		return true
	})
}

// Record implements replica.Retries.
func (f *Filter) Record(res state.Result) {
	reply := res.Reply.Buf
	if !res.Reply.IsComplete() {
		reply = nil // treated like a reply too long to cache
	}
	f.cache.add(&cachedReply{res.RequestID, res.Revisions.Before, res.Revisions.After, reply}, f.leader.Clock())
}

// Reply returns the cached reply of a request, which is empty if the cache does not have it. It is valid until the next
// entry is applied.
func (f *Filter) Reply(id uint64) []byte {
	cached, _ := f.cache.find(id)
	return cached.reply
}

// Tick implements replica.Hook.
func (f *Filter) Tick(now int64) { f.cache.expire(now) }

// Notify implements replica.Hook.
func (f *Filter) Notify(e replica.Event) {
	if e == replica.StateLoaded {
		f.cache.reset(f.leader.Partitions(), f.leader.Clock().Monotonic())
	}
}
