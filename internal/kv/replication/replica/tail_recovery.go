package replica

import (
	crand "crypto/rand"
	"encoding/binary"
	"encoding/json"
	"slices"
	"sync/atomic"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/wal"
)

// Tail recovery. If the end of the log was truncated at startup, the replica's tail is unverified: the lost bytes were
// either an incomplete write or, on a corrupt disk, entries that it had acknowledged. Helping to elect a leader that
// lacks those entries would lose them even though all other replicas are healthy. The replica therefore asks its peers
// where their logs end and derives a recovery target. Until its own log reaches the target, it
//
//   - does not campaign, and
//   - votes only for candidates that reach the target, and for none while it is unknown.
//
// It still follows a leader, because acknowledging an entry that it has is always safe. Its term and vote are never
// lost (see package wal), so any lost entry was acknowledged to the leader of its latest term, T.
//
// Either of these is a valid target:
//
//   - The last entry of a leader of term T or later. That leader has everything committed
//     before its term and everything acknowledged to it since.
//   - The most up-to-date log among all voters, once each has responded in two consecutive
//     rounds and none as leader of T or an earlier term. The leader of T has then stepped
//     down, its commits precede the second responses, and a voter that acknowledged them
//     reports them, provided that at most a minority loses data. (This is the election
//     restriction of Ongaro 3.6.1, with all voters instead of a majority.)
//
// A replica that is quarantined, or whose volume is known to be lost, counts as having responded with an empty log; it
// is then part of that minority. If a replica is merely unreachable and there is no leader, the others must wait for
// it. A voter that has never existed has an empty log too, and its node responds for it: a node that skips a split by
// installing a snapshot of the parent does not create its replica of the child.
//
// Compare Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018), which uses a separate
// record to prove what was synced. Here each batch proves it for the previous one, so only the last batch is uncertain.

// Message types that extend the raft protocol.
const (
	msgTailQuery raftpb.MessageType = 100 // asks where the log ends; the context is the nonce
	msgTailResp  raftpb.MessageType = 101 // the context is a tailResponse
)

// tailQueryTicks is the interval at which unanswered queries are repeated or a new round starts.
const tailQueryTicks = 6

// tailRecovery is the state of recovering an unverified log tail.
type tailRecovery struct {
	*member
	active atomic.Bool // written by the owner
	onEnd  func()

	nonce       uint64 // identifies the query round
	nextQueryAt uint64 // ticks
	responses   map[uint64]tailResponse
	rounds      int      // rounds to which all voters responded
	durable     position // last entry on local stable storage
	target      position
	hasTarget   bool
}

// tailResponse is the payload of a msgTailResp.
type tailResponse struct {
	Nonce   uint64         `json:"nonce"`
	Leading bool           `json:"leading,omitempty"`
	Refused bool           `json:"refused,omitempty"`
	Config  cluster.Config `json:"config"`

	end position
}

// TailUnverified reports whether the replica may have lost acknowledged entries. Quarantine does not clear it. It is
// safe to call from any goroutine.
func (r *Replica) TailUnverified() bool { return r.recovery.active.Load() }

// begin starts recovery after the log was truncated.
func (tr *tailRecovery) begin() {
	tr.logger.Warn("the end of the log was truncated: this replica will not vote until it confirms that no entries were lost")
	last := tr.log.LastIndex()
	term, _ := tr.log.Term(last) // 0 for an empty log
	tr.durable = position{term, last}
	tr.active.Store(true)
	tr.newRound()
}

func (tr *tailRecovery) newRound() {
	var b [8]byte
	crand.Read(b[:]) // never fails
	tr.nonce, tr.responses = binary.LittleEndian.Uint64(b[:]), map[uint64]tailResponse{}
}

// withholdsVote reports whether a vote request must be ignored because of tail recovery.
func (tr *tailRecovery) withholdsVote(m *raftpb.Message) bool {
	if !tr.active.Load() {
		return false
	}
	return !tr.hasTarget || !position{m.GetLogTerm(), m.GetIndex()}.atLeast(tr.target)
}

// sendQueries queries the peers that have not responded in this round.
func (tr *tailRecovery) sendQueries() {
	if tr.ticks < tr.nextQueryAt {
		return
	}
	tr.nextQueryAt = tr.ticks + tailQueryTicks
	if tr.maybeFinishQueryRound(); !tr.active.Load() {
		return
	}
	voters := otherVoters(tr.newestConfig(), tr.id)
	if tr.raftLeader != 0 && !contains(voters, tr.raftLeader) {
		voters = append(voters, cluster.Replica{ID: tr.raftLeader, Node: tr.senders[tr.raftLeader]})
	}
	for _, o := range voters {
		if _, known := tr.responses[o.ID]; !known && o.Node != "" {
			tr.host.Send(o.Node, tr.partition, Message{Raft: &raftpb.Message{
				Type: msgTailQuery.Enum(), From: new(tr.id), To: new(o.ID), Context: binary.BigEndian.AppendUint64(nil, tr.nonce),
			}})
		}
	}
}

// otherVoters returns the incoming and outgoing voters of c, except self.
func otherVoters(c *cluster.Config, self uint64) []cluster.Replica {
	all := slices.Concat(c.Voters, c.Outgoing)
	return slices.DeleteFunc(all, func(v cluster.Replica) bool { return v.ID == self })
}

// newestConfig returns the newest configuration known locally or from a response.
func (tr *tailRecovery) newestConfig() *cluster.Config {
	newest := &tr.config
	for _, a := range tr.responses {
		if a.Config.Index > newest.Index {
			newest = &a.Config
		}
	}
	return newest
}

// handleQuery tells a recovering replica where the local log ends.
func (tr *tailRecovery) handleQuery(from cluster.NodeID, m *raftpb.Message) {
	if len(m.GetContext()) != 8 {
		return
	}
	a := tailResponse{Nonce: binary.BigEndian.Uint64(m.GetContext()), Config: tr.config}
	out := &raftpb.Message{Type: msgTailResp.Enum(), From: new(tr.id), To: new(m.GetFrom())}
	switch {
	case tr.state == cluster.ReplicaQuarantined:
		a.Refused, a.Config = true, cluster.Config{}
	case tr.running():
		b := tr.rn.BasicStatus()
		a.Leading = b.RaftState == raft.StateLeader
		last := tr.log.LastIndex()
		term, err := tr.log.Term(last)
		if err != nil && last > 0 {
			return
		}
		out.Term, out.LogTerm, out.Index = new(b.GetTerm()), new(term), new(last)
	default:
		return
	}
	var err error
	if out.Context, err = json.Marshal(a); err == nil {
		tr.host.Send(from, tr.partition, Message{Raft: out})
	}
}

// AnswerWithoutLog returns the response to m from a replica that has never existed, or nil if m needs none.
func AnswerWithoutLog(m *raftpb.Message) *raftpb.Message {
	if m.GetType() != msgTailQuery || len(m.GetContext()) != 8 {
		return nil
	}
	payload, err := json.Marshal(tailResponse{Nonce: binary.BigEndian.Uint64(m.GetContext()), Refused: true})
	if err != nil {
		return nil
	}
	return &raftpb.Message{Type: msgTailResp.Enum(), From: new(m.GetTo()), To: new(m.GetFrom()), Context: payload}
}

// handleResponse records the response to a tail query.
func (tr *tailRecovery) handleResponse(m *raftpb.Message) {
	var a tailResponse
	if !tr.running() || !tr.active.Load() || json.Unmarshal(m.GetContext(), &a) != nil || a.Nonce != tr.nonce {
		return
	}
	a.end = position{m.GetLogTerm(), m.GetIndex()}
	if a.Leading {
		// A stale leader is ignored and will be queried again.
		if m.GetTerm() >= tr.rn.BasicStatus().GetTerm() {
			tr.setTarget(a.end)
		}
		return
	}
	tr.responses[m.GetFrom()] = a
	tr.maybeFinishQueryRound()
}

// maybeFinishQueryRound completes the round if all voters have responded.
func (tr *tailRecovery) maybeFinishQueryRound() {
	config := tr.newestConfig()
	if config.Index == 0 {
		return // an empty replica has no peers; it must wait for a leader
	}
	end := tr.durable
	for _, v := range otherVoters(config, tr.id) {
		a, known := tr.responses[v.ID]
		switch {
		case !known && !tr.host.Lost(v.Node):
			return
		case a.end.atLeast(end):
			end = a.end
		}
	}
	tr.rounds++
	tr.newRound()
	if tr.rounds == 1 && len(otherVoters(config, tr.id)) > 0 {
		tr.nextQueryAt = 0 // start the second round immediately
		return
	}
	tr.nextQueryAt = tr.ticks + tailQueryTicks
	tr.setTarget(end)
}

// setTarget lowers the target to p. Every target is safe, so the lowest one is kept.
func (tr *tailRecovery) setTarget(p position) {
	if !tr.hasTarget || tr.target.atLeast(p) {
		tr.target, tr.hasTarget = p, true
	}
	tr.maybeEnd()
}

// recordDurable advances the durable log position after w was synced.
func (tr *tailRecovery) recordDurable(w *wal.Write) {
	if !tr.active.Load() {
		return
	}
	if s := w.Snapshot; s != nil && s.Received {
		tr.durable = position{s.Term, s.Index}
	}
	if n := len(w.Entries); n > 0 {
		tr.durable = position{w.Entries[n-1].Term, w.Entries[n-1].Index}
	}
	tr.maybeEnd()
}

// maybeEnd ends recovery if the durable log has reached the target.
func (tr *tailRecovery) maybeEnd() {
	if tr.hasTarget && tr.durable.atLeast(tr.target) {
		tr.logger.Info("this replica has recovered every entry that it may have acknowledged", "term", tr.target.term, "index", tr.target.index)
		tr.end()
	}
}

func (tr *tailRecovery) end() {
	tr.active.Store(false)
	tr.responses = nil
	tr.onEnd()
}
