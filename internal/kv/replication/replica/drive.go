package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// This file contains the entry points through which the host drives a replica: Tick, Step and Flush.

// Tick advances the logical clock. The host must leave at least Timing.Tick between calls and never tick twice to catch
// up; otherwise followers could vote before the leader's lease has expired.
func (r *Replica) Tick() {
	if !r.running() || r.halted || r.hasLostValue() {
		return
	}
	r.ticks++
	now := r.lease.checkClocks()
	if r.recovery.active.Load() {
		r.recovery.sendQueries()
	}
	r.tickRaft()
	r.failover.maybeCampaign()
	appended := r.writes.takeAppended()
	if appended != nil {
		r.step(appended)
	}
	if r.succession.shouldResign(r.progress) && !r.IsTransferringLeadership() {
		r.TransferToBestVoter()
	}
	r.expirePause()
	for _, h := range r.hooks.All {
		h.Tick(now)
	}
	r.expireCalls(now)
	r.returnStalledProposals()
	if r.leading {
		r.lease.renew(now) // a single voter gets no heartbeat responses
		if r.ticks-r.reads.requestedAt >= readIndexRetryTicks {
			r.reads.requestReadIndex()
		}
	}
	r.collectGarbage()
	r.tickCatchUp()
	r.continueReload()
	r.maybeCompact()
	r.flushCommitIndex()
	r.flushCommitNotices()
	r.statusStale = r.statusStale || r.ticks%uint64(r.timing.HeartbeatTicks) == 0
}

// tickRaft ticks raft, except while voters take turns: its election timeout could start a second campaign and split the
// vote.
func (r *Replica) tickRaft() {
	if r.failover.isTakingTurns() {
		return
	}
	if r.raftRole == raft.StateLeader && !r.heartbeatsAligned {
		r.heartbeatsAligned = r.ticks%uint64(r.timing.HeartbeatTicks) == 0
		return
	}
	r.rn.Tick()
}

// Step handles a message from a replica on node from.
func (r *Replica) Step(from cluster.NodeID, m Message) {
	if r.validator.dropIfInvalid(&m) {
		return
	}
	raftMsg := m.Raft
	switch raftMsg.GetType() {
	case msgTailQuery:
		if !r.halted {
			r.recovery.handleQuery(from, raftMsg)
		}
		return
	case msgTailResp:
		r.recovery.handleResponse(raftMsg)
		return
	}
	if !r.running() || r.halted {
		return
	}
	r.senders.record(raftMsg.GetFrom(), from)
	switch raftMsg.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		if r.recovery.withholdsVote(raftMsg) || !r.voter.mayVote(raftMsg) {
			return
		}
		r.voter.favorSoleVoter(raftMsg)
	case raftpb.MsgVoteResp:
		if r.writes.holdsVote(raftMsg) {
			return
		}
	case raftpb.MsgHeartbeat:
		// A heartbeat's commit index never exceeds what this replica has acknowledged.
		if last := r.log.LastIndex(); raftMsg.GetCommit() > last {
			r.quarantine(fmt.Errorf("the log ends at entry %d, but entry %d was acknowledged: the volume has lost synced data",
				last, raftMsg.GetCommit()))
			return
		}
		if r.truncatedTo != 0 && raftMsg.GetCommit() > r.truncatedTo {
			raftMsg.Commit = new(r.truncatedTo) // the next heartbeat advances it further
		}
		r.voter.recordHeartbeat(&m)
		r.onLeaderMessage(raftMsg.GetTerm())
	case raftpb.MsgApp:
		committed := committedLog{r.log, r.hard.newest.Commit}
		if err := committed.checkAppend(raftMsg, r.raftTerm); err != nil {
			r.quarantine(err)
			return
		}
		r.replay.leaderCommit = raftMsg.GetCommit()
		if r.writes.isFull() || !r.limits.acceptEntries(raftMsg.GetEntries()) {
			return
		}
		if n := len(raftMsg.GetEntries()); n > 0 {
			r.recordPendingTruncation(raftMsg.GetIndex() + uint64(n))
		}
		r.onLeaderMessage(raftMsg.GetTerm())
	case raftpb.MsgHeartbeatResp:
		if r.leading && raftMsg.GetTerm() == r.raftTerm && m.Echo != 0 {
			r.lease.acknowledge(raftMsg.GetFrom(), m.Echo)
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
			r.commits.acks.record(raftMsg.GetFrom(), raftMsg.GetIndex())
		}
	case raftpb.MsgTimeoutNow:
		if r.cannotCampaign() {
			return
		}
	}
	r.step(raftMsg)
	if raftMsg.GetType() == raftpb.MsgPreVote {
		r.failover.onVoteRequest(raftMsg)
	}
}

// onLeaderMessage records a message from the leader of the current or a later term.
func (r *Replica) onLeaderMessage(term uint64) {
	if term >= r.raftTerm {
		r.voter.grantLease(term)
		r.failover.cancel()
	}
}

// recordPendingTruncation records that raft may truncate its log after index. Until the stored log is truncated too, a
// higher commit index would make raft panic.
func (r *Replica) recordPendingTruncation(index uint64) {
	if r.truncatedTo == 0 || index < r.truncatedTo {
		r.truncatedTo = index
	}
}

// step passes m to raft. Errors indicate stale or misdirected messages and are expected.
func (r *Replica) step(m *raftpb.Message) {
	if r.fastPath != nil && m.GetTerm() > r.raftTerm {
		r.leaveFastPath()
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
		r.failover.onUnreachable(node)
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
const maxApplyBytes = 64 << 10

// Flush ends a round: it proposes the queued writes and processes raft's Ready. If there is a lot to apply, it applies
// a part and asks the host for another round.
func (r *Replica) Flush() {
	defer r.updateReplay()
	r.limits.releaseEntries()
	if !r.running() {
		r.finishWithdrawn()
		r.rejectQueued()
		return
	}
	r.answered = r.answered[:0]
	r.applyPostponed()
	_ = r.proposeChange()                 // the coordinator retries a dropped change
	if !r.leading || r.time.isChecked() { // otherwise a later tick continues
		r.proposeQueued()
		r.startReads()
	}
	for before := r.compact.bytes; r.hasReady(); {
		if r.compact.bytes-before >= maxApplyBytes {
			if r.host.Wake(r); r.statusStale {
				r.publish()
			}
			return
		}
		r.handleReady(r.rn.Ready())
	}
	r.advanceInFlight()
	r.advancePause()
	r.truncatedTo = 0
	r.receiver.dropIgnored()
	if r.statusStale {
		r.publish()
	}
}

// handleReady processes one Ready. Outgoing messages go first, because a snapshot message describes the state before
// this Ready's entries are applied.
func (r *Replica) handleReady(rd raft.Ready) {
	if rd.SoftState != nil || rd.HardState != nil {
		r.updateLeadership()
	}
	for _, rs := range rd.ReadStates {
		r.reads.confirm(rs)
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
func (r *Replica) updateLeadership() {
	b := r.rn.BasicStatus()
	term := b.GetTerm()
	if term == r.raftTerm && b.Lead == r.raftLeader && b.RaftState == r.raftRole {
		return
	}
	if term != r.raftTerm || b.RaftState != raft.StateLeader {
		r.commits = commitNotices{member: &r.member}
		r.lease.reset()
		r.heartbeatsAligned = false
	}
	if term != r.raftTerm {
		r.reads.sent = 0
	}
	wasLeading, newTerm := r.leading, term != r.raftTerm
	r.raftTerm, r.raftLeader, r.raftRole = term, b.Lead, b.RaftState
	r.leading = b.RaftState == raft.StateLeader && r.unsupported == ""
	switch {
	case wasLeading && !r.leading:
		r.stopLeading()
	case r.leading && !wasLeading:
		r.electedAt, r.leaderSince, r.lastTransferee = r.ticks, r.clock.Monotonic(), 0
		r.hooks.notify(Elected)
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
	r.reportUsage()
	r.host.LeadershipChanged(r)
}

// send passes m to the transport unless it can be deferred.
func (r *Replica) send(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgApp || !r.commits.tryDefer(m) {
		r.deliver(m)
	}
}

// deliver adds lease timestamps to m and passes it to the transport.
func (r *Replica) deliver(m *raftpb.Message) {
	to := nodeOf(&r.config, m.GetTo())
	if to == "" {
		if to = r.senders[m.GetTo()]; to == "" {
			return
		}
	}
	out := Message{Raft: m, Deferrable: r.isDeferrable(m)}
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgPreVote:
		if r.cannotCampaign() || (m.GetType() == raftpb.MsgPreVote && r.succession.defersCampaign()) {
			return
		}
	case raftpb.MsgHeartbeat:
		out.SentAt, out.Echo = r.clock.Monotonic(), r.timing.leaseDuration().Nanoseconds()
		if n, err := decodeReadSeq(m.GetContext()); err == nil {
			r.reads.sent = max(r.reads.sent, n)
		}
	case raftpb.MsgHeartbeatResp:
		out.Echo = r.voter.echo(m.GetTerm())
	case raftpb.MsgTimeoutNow:
		r.lease.relinquish()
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
	mustSync := r.hard.update(m)
	responses := m.GetResponses()
	var install *incomingSnapshot
	if s := m.GetSnapshot(); !raft.IsEmptySnap(s) {
		if install = r.receiver.takeAccepted(s); install == nil {
			r.quarantine(fmt.Errorf("snapshot %d was accepted but is missing", s.GetMetadata().GetIndex()))
			return
		}
		w.Snapshot = install.ref
	}
	if mustSync || r.hard.dirty && (len(w.Entries) > 0 || install != nil) {
		w.HardState = r.hard.take()
	} else if len(w.Entries) == 0 && install == nil && len(responses) == 0 {
		return
	}
	w.NoSync = len(responses) == 0 && install == nil
	w.ForceSync = needsSync(w.Entries) || install != nil && r.tier.Tiering != nil // the old value files are then deleted
	own := len(m.GetEntries()) > 0 && r.leading
	if own {
		r.proposals.unsynced++
	}
	pending := pendingWrite{isBarrier: w.ForceSync || install != nil, hasTerm: mustSync}
	r.writes.begin(pending, responses)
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
			r.recovery.recordDurable(w)
			for _, resp := range responses {
				if resp.GetTo() == r.id {
					r.step(resp)
				} else {
					r.send(resp)
				}
			}
			for _, vote := range r.writes.end(pending) {
				r.step(vote)
			}
		})
	}
	r.host.Write(w)
}
