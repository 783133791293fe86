package replica

import (
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/wal"
)

// What happens to a replica, in the order in which its host calls: time passes,
// messages come, and a round ends by handing out what is to be stored and sent.

// Tick lets the group's time pass. The host calls it no sooner than Timing.Tick
// after the last call and never twice to catch up, or followers would break the
// promise that leases rest on.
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
		r.renewLease(now) // a single voter has nobody to answer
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

// Step takes a message from another replica, which lives on node from.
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
		// A leader tells of commits only up to what this replica has confirmed.
		if last := r.log.LastIndex(); raftMsg.GetCommit() > last {
			r.refuse(fmt.Errorf("the log ends at entry %d, but entry %d was confirmed: the volume has lost what was on stable storage",
				last, raftMsg.GetCommit()))
			return
		}
		if r.cut != 0 && raftMsg.GetCommit() > r.cut {
			raftMsg.Commit = new(r.cut) // the next heartbeat tells the rest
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
		// To each answer the library sends a follower that is behind what it lacks. One
		// that was busy for a while, starting for example, answers many heartbeats at once.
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

// mayCut notes that the library may drop the end of its log, down to an entry. Until that
// is stored too, it must not hear of commits above: it would end the process.
func (r *Replica) mayCut(index uint64) {
	if r.cut == 0 || index < r.cut {
		r.cut = index
	}
}

// maxSeen bounds what is kept of senders: one that is forgotten is seen again when it speaks.
const maxSeen = 64

// see notes where a replica lives, which may be no member here yet or any more.
func (r *Replica) see(replica uint64, node cluster.NodeID) {
	if len(r.seen) >= maxSeen {
		clear(r.seen)
	}
	r.seen[replica] = node
}

// step feeds the library. Its errors say that a message came too late or was not
// for us, and are part of normal life.
func (r *Replica) step(m *raftpb.Message) {
	if r.alone != nil && m.GetTerm() > r.raftTerm {
		r.wake()
	}
	if err := r.rn.Step(m); err != nil {
		r.logger.Debug("message ignored", "type", m.GetType().String(), "from", m.GetFrom(), "error", err)
	}
}

// PeerUnreachable says that the connection to a node broke: a leader learns that
// messages may be lost, a follower that its leader may be.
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

// maxApplied is after how many bytes of applied entries the other replicas of a host have
// their turn. A start replays the log through here.
const maxApplied = 64 << 10

// Flush ends a round: it proposes what has queued up and hands out what the
// library wants written and sent. If there is a lot to apply it does a part of it, and
// asks to be called again.
func (r *Replica) Flush() {
	r.room.releaseEntries()
	if !r.running() {
		r.refuseQueued()
		return
	}
	r.answered = r.answered[:0]
	r.applyPostponed()
	_ = r.proposeChange() // the coordinator asks again for one that was dropped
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

// handle carries out one Ready. Messages go first, because a snapshot message
// speaks of the state before this Ready's entries are applied.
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

// noteLeadership takes over what the library says about term, role and leader.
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

// announce makes leadership and configuration visible to other goroutines and
// tells the host.
func (r *Replica) announce() {
	r.leader.Store(r.raftLeader)
	r.publish()
	r.account()
	r.host.LeadershipChanged(r)
}

// send gives one message to the transport, unless it can wait.
func (r *Replica) send(m *raftpb.Message) {
	if m.GetType() != raftpb.MsgApp || !r.hold(m) {
		r.deliver(m)
	}
}

// deliver gives one message to the transport, stamped for leases.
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
		return // what a leader was asked as it stepped down goes back to who asked
	}
	r.host.Send(to, r.partition, out)
}

// persist hands what the library wants stored to the log. Its responses are sent,
// or stepped, once that is on stable storage.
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
