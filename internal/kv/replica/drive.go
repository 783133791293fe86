package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// This file contains the entry points through which the host drives a replica: Tick, Step and Flush.

// Tick advances the logical clock. The host must leave at least Timing.Tick between calls and never tick twice to catch
// up; otherwise followers could vote before the leader's lease has expired.
func (r *Replica) Tick() {
	if !r.running() || r.frozen {
		return
	}
	r.ticks++
	now := r.lookAtClocks()
	if r.doubt.open.Load() {
		r.pursueDoubt()
	}
	r.tickLibrary()
	r.succeed()
	r.expireHold()
	r.recollection.forget(now)
	r.endGathering()
	r.expireCalls(now)
	if r.leading {
		r.renewLease(now) // a single voter gets no heartbeat responses
		if r.ticks-r.reads.askedAt >= askReadsAgain {
			r.askQuorum()
		}
	}
	r.collectGarbage()
	r.maybeCompact()
	r.writeOwed()
	r.sendCommits()
	r.statusOld = r.statusOld || r.ticks%uint64(r.timing.HeartbeatTicks) == 0
}

// Step handles a message from a replica on node from.
func (r *Replica) Step(from cluster.NodeID, m Message) {
	if r.object(&m) {
		return
	}
	raftMsg := m.Raft
	switch raftMsg.GetType() {
	case messageHowFar:
		r.answerHowFar(from, raftMsg)
		return
	case messageSoFar:
		r.hearHowFar(raftMsg)
		return
	}
	if !r.running() || r.frozen {
		return
	}
	r.see(raftMsg.GetFrom(), from)
	switch raftMsg.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		if r.abstains(raftMsg) || !r.free(raftMsg) {
			return
		}
		r.yield(raftMsg)
	case raftpb.MsgHeartbeat:
		// A heartbeat's commit index never exceeds what this replica has acknowledged.
		if last := r.log.LastIndex(); raftMsg.GetCommit() > last {
			r.refuse(fmt.Errorf("the log ends at entry %d, but entry %d was confirmed: the volume has lost what was on stable storage",
				last, raftMsg.GetCommit()))
			return
		}
		if r.cut != 0 && raftMsg.GetCommit() > r.cut {
			raftMsg.Commit = new(r.cut) // the next heartbeat advances it further
		}
		if raftMsg.GetTerm() >= r.heardTerm {
			r.heardTerm, r.heardAt, r.counted = raftMsg.GetTerm(), m.SentAt, m.Echo
		}
		r.heardLeader(raftMsg.GetTerm())
	case raftpb.MsgApp:
		if err := r.contradiction(raftMsg); err != nil {
			r.refuse(err)
			return
		}
		if !r.room.acceptEntries(raftMsg.GetEntries()) {
			return
		}
		if n := len(raftMsg.GetEntries()); n > 0 {
			r.mayCut(raftMsg.GetIndex() + uint64(n))
		}
		r.heardLeader(raftMsg.GetTerm())
	case raftpb.MsgHeartbeatResp:
		if r.leading && raftMsg.GetTerm() == r.raftTerm && m.Echo != 0 {
			r.acknowledge(raftMsg.GetFrom(), m.Echo)
		}
		// Raft resends entries to a lagging follower for every response. A follower that was busy, for example starting
		// up, responds to many heartbeats at once, so only one response per round is passed on.
		if from := raftMsg.GetFrom(); raftMsg.GetTerm() == r.raftTerm && len(raftMsg.GetContext()) == 0 {
			if slices.Contains(r.answered, from) {
				return
			}
			r.answered = append(r.answered, from)
		}
	case raftpb.MsgAppResp:
		if r.leading && raftMsg.GetTerm() == r.raftTerm && !raftMsg.GetReject() {
			r.commits.confirmed.note(raftMsg.GetFrom(), raftMsg.GetIndex())
		}
	case raftpb.MsgTimeoutNow:
		if r.abstaining() {
			return
		}
	}
	r.step(raftMsg)
	if raftMsg.GetType() == raftpb.MsgPreVote {
		r.heardCandidate(raftMsg)
	}
}

// recordPendingTruncation records that raft may truncate its log after index. Until the stored log is truncated too, a
// higher commit index would make raft panic.
func (r *Replica) mayCut(index uint64) {
	if r.cut == 0 || index < r.cut {
		r.cut = index
	}
}

// maxSenderNodes bounds senderNodes. An evicted sender is added again with its next message.
const maxSeen = 64

// recordSender remembers the node of a replica, which may not be in the local configuration.
func (r *Replica) see(replica uint64, node cluster.NodeID) {
	if len(r.seen) >= maxSeen {
		clear(r.seen)
	}
	r.seen[replica] = node
}

// step passes m to raft. Errors indicate stale or misdirected messages and are expected.
func (r *Replica) step(m *raftpb.Message) {
	if r.alone != nil && m.GetTerm() > r.raftTerm {
		r.wake()
	}
	if err := r.rn.Step(m); err != nil {
		r.logger.Debug("message ignored", "type", m.GetType().String(), "from", m.GetFrom(), "error", err)
	}
}

// PeerUnreachable reports a broken connection to node. A leader assumes that messages were lost, and a follower that
// its leader may have failed.
func (r *Replica) PeerUnreachable(node cluster.NodeID) {
	if !r.running() {
		return
	}
	if !r.leading {
		r.leaderUnreachable(node)
		return
	}
	for _, set := range [][]cluster.Replica{r.config.Voters, r.config.Outgoing, r.config.Learners} {
		for _, p := range set {
			if p.Node == node {
				r.rn.ReportUnreachable(p.ID)
			}
		}
	}
}

// maxApplyBytes is how many bytes of entries a replica applies before it yields to the host's other replicas. It also
// paces log replay at startup.
const maxApplied = 64 << 10

// Flush ends a round: it proposes the queued writes and processes raft's Ready. If there is a lot to apply, it applies
// a part and asks the host for another round.
func (r *Replica) Flush() {
	r.room.releaseEntries()
	if !r.running() {
		r.refuseQueued()
		return
	}
	r.answered = r.answered[:0]
	r.applyPostponed()
	_ = r.proposeChange() // the coordinator retries a dropped change
	r.proposeQueued()
	r.askReads()
	for before := r.compact.bytes; r.hasReady(); {
		if r.compact.bytes-before >= maxApplied {
			r.host.Wake(r)
			return
		}
		r.handle(r.rn.Ready())
	}
	r.advanceInFlight()
	r.freeze()
	r.cut = 0
	r.dropIncoming()
	if r.statusOld {
		r.publish()
	}
}

// handleReady processes one Ready. Outgoing messages go first, because a snapshot message describes the state before
// this Ready's entries are applied.
func (r *Replica) handle(rd raft.Ready) {
	if rd.SoftState != nil || rd.HardState != nil {
		r.noteLeadership(rd)
	}
	for _, rs := range rd.ReadStates {
		r.reads.confirmed(rs)
	}
	for _, m := range rd.Messages {
		switch m.GetTo() {
		case raft.LocalAppendThread:
			r.persist(m)
		case raft.LocalApplyThread:
			r.applyOrPostpone(m)
		default:
			r.send(m)
		}
	}
	r.serveReads()
}

// updateLeadership reacts to a change of term, role or leader in raft.
func (r *Replica) noteLeadership(rd raft.Ready) {
	b := r.rn.BasicStatus()
	term := b.GetTerm()
	if term == r.raftTerm && b.Lead == r.raftLeader && b.RaftState == r.raftRole {
		return
	}
	if term != r.raftTerm || b.RaftState != raft.StateLeader {
		r.commits = commits{}
		r.lease.revoke()
		r.handedOver, r.inStep = false, false
		clear(r.acked)
	}
	if term != r.raftTerm {
		r.reads.sent = 0
	}
	wasLeading, newTerm := r.leading, term != r.raftTerm
	r.raftTerm, r.raftLeader, r.raftRole = term, b.Lead, b.RaftState
	r.leading = b.RaftState == raft.StateLeader && r.outdated == ""
	switch {
	case wasLeading && !r.leading:
		r.stopLeading()
	case r.leading && !wasLeading:
		r.electedAt, r.leadsSince = r.ticks, r.clock.Monotonic()
		r.beginGathering()
	}
	if wasLeading != r.leading || newTerm {
		r.logger.Info("leadership changed", "term", term, "leader", b.Lead, "leading", r.leading)
	}
	r.announce()
}

// announce publishes leadership and configuration to other goroutines and notifies the host.
func (r *Replica) announce() {
	r.leader.Store(r.raftLeader)
	r.publish()
	r.account()
	r.host.LeadershipChanged(r)
}

// send passes m to the transport unless it can be deferred.
func (r *Replica) send(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgApp || !r.hold(m) {
		r.deliver(m)
	}
}

// deliver adds lease timestamps to m and passes it to the transport.
func (r *Replica) deliver(m *raftpb.Message) {
	to := nodeOf(&r.config, m.GetTo())
	if to == "" {
		if to = r.seen[m.GetTo()]; to == "" {
			return
		}
	}
	out := Message{Raft: m, Spare: r.isSpare(m)}
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		if r.abstaining() {
			return
		}
	case raftpb.MsgHeartbeat:
		out.SentAt, out.Echo = r.clock.Monotonic(), r.timing.promise().Nanoseconds()
		if n, err := questions(m.GetContext()); err == nil {
			r.reads.sent = max(r.reads.sent, n)
		}
	case raftpb.MsgHeartbeatResp:
		if m.GetTerm() == r.heardTerm {
			out.Echo = r.heardAt
		}
	case raftpb.MsgTimeoutNow:
		r.handedOver = true
		r.lease.revoke()
	case raftpb.MsgSnap:
		r.sendSnapshot(to, m)
		return
	case raftpb.MsgReadIndex, raftpb.MsgTransferLeader:
		return // never forwarded; the caller retries with the new leader
	}
	r.host.Send(to, r.partition, out)
}

// persist writes the contents of a storage append message to the log. The attached responses are sent or stepped once
// the write is on stable storage.
func (r *Replica) persist(m *raftpb.Message) {
	w := &wal.Write{Partition: r.partition, Replica: r.id, Entries: walEntries(m.GetEntries())}
	promise := r.hard.note(m)
	responses := m.GetResponses()
	var install *incomingSnapshot
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		if install = r.takeIncoming(s); install == nil {
			r.refuse(fmt.Errorf("snapshot %d was accepted but is not here", s.GetMetadata().GetIndex()))
			return
		}
		w.Snapshot = install.ref
	}
	if promise || r.hard.owed && (len(w.Entries) > 0 || install != nil) {
		w.HardState = r.hard.take()
	} else if len(w.Entries) == 0 && install == nil && len(responses) == 0 {
		return
	}
	w.NoSync = len(responses) == 0 && install == nil
	own := len(m.GetEntries()) > 0 && r.leading
	if own {
		r.proposals.unsynced++
	}
	generation := r.generation
	w.Done = func() {
		r.host.Post(r, func() {
			if !r.running() || r.generation != generation {
				return
			}
			if own {
				r.proposals.unsynced--
			}
			if install != nil {
				r.install(install)
			}
			r.stored(w)
			for _, resp := range responses {
				if resp.GetTo() == r.id {
					r.step(resp)
				} else {
					r.send(resp)
				}
			}
		})
	}
	r.host.Write(w)
}
