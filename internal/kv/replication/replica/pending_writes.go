package replica

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// maxPendingWrites is far above what a leader has in flight to one follower. It also sends messages without entries, which would pile up
// for as long as the follower's disk hangs.
const maxPendingWrites = 1024

// pendingWrites tracks the log writes that raft has requested and that are not on stable storage yet. With a slow disk, that lasts long
// enough to matter in two ways.
//
// Raft applies a committed entry only once it has been told that the entry is stored locally. A leader whose followers have committed a
// write could thus not reply to it. But the log serves entries from memory, so each tick tells raft of those that wait for the disk.
// That acknowledges nothing: a replica counts toward a quorum only through its append response, which still waits for the sync.
//
// Raft lets a candidate win with the votes of others, before its own vote is stored. After a crash, it could win the same term again and
// propose different entries. So the votes of others wait for its own.
type pendingWrites struct {
	count int
	// barriers counts the writes that must be stored before later entries are applied: snapshots, and the entries of needsSync.
	barriers int
	// appended tells raft that the entries of all those writes are in the log. It is nil once raft knows.
	appended *raftpb.Message
	// terms counts the writes with a new term or vote, and votes holds the vote responses that wait for them.
	terms int
	votes []*raftpb.Message
}

// pendingWrite describes one of those writes.
type pendingWrite struct{ isBarrier, hasTerm bool }

// begin records a write, whose completion will deliver the responses.
func (p *pendingWrites) begin(w pendingWrite, responses []*raftpb.Message) {
	p.count++
	if w.isBarrier {
		p.barriers++
	}
	if w.hasTerm {
		p.terms++
		p.votes = nil // for an earlier campaign
	}
	i := slices.IndexFunc(responses, func(m *raftpb.Message) bool { return m.GetType() == raftpb.MsgStorageAppendResp })
	if i >= 0 && !w.isBarrier {
		p.appended = responses[i]
	}
}

// end records that a write is on stable storage, and returns the vote responses that no longer have to wait.
func (p *pendingWrites) end(w pendingWrite) (votes []*raftpb.Message) {
	p.count--
	if p.count == 0 {
		p.appended = nil
	}
	if w.isBarrier {
		p.barriers--
	}
	if w.hasTerm {
		p.terms--
	}
	if p.terms == 0 {
		votes, p.votes = p.votes, nil
	}
	return votes
}

// takeAppended returns the message that lets raft apply the committed entries among the pending ones, or nil. The host must have passed
// their writes to the log, so it is not for use during Flush.
func (p *pendingWrites) takeAppended() (m *raftpb.Message) {
	if p.barriers == 0 {
		m, p.appended = p.appended, nil
	}
	return m
}

// holdsVote keeps a vote response if the replica's own vote is not stored yet, and reports whether it did.
func (p *pendingWrites) holdsVote(response *raftpb.Message) bool {
	if p.terms == 0 {
		return false
	}
	p.votes = slices.DeleteFunc(p.votes, func(m *raftpb.Message) bool { return m.GetFrom() == response.GetFrom() })
	p.votes = append(p.votes, response)
	return true
}

func (p *pendingWrites) isFull() bool { return p.count >= maxPendingWrites }
