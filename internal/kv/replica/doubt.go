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
	"github.com/ringkv/ringkv/internal/kv/wal"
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
// it.
//
// Compare Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018), which uses a separate
// record to prove what was synced. Here each batch proves it for the previous one, so only the last batch is uncertain.

// Message types that extend the raft protocol.
const (
	messageHowFar raftpb.MessageType = 100 // asks where the log ends; the context is the nonce
	messageSoFar  raftpb.MessageType = 101 // the context is a tailResponse
)

// tailQueryTicks is the interval at which unanswered queries are repeated or a new round starts.
const askTicks = 6

// position identifies a log entry.
type position struct{ term, index uint64 }

func (p position) reaches(q position) bool {
	return p.term > q.term || p.term == q.term && p.index >= q.index
}

// tailRecovery is the state of recovering an unverified log tail.
type doubt struct {
	open atomic.Bool // written by the owner

	nonce    uint64 // identifies the query round
	askAt    uint64 // ticks
	answers  map[uint64]howFar
	rounds   int      // rounds to which all voters responded
	durable  position // last entry on local stable storage
	floor    position
	hasFloor bool
}

// tailResponse is the payload of a msgTailResp.
type howFar struct {
	Nonce   uint64         `json:"nonce"`
	Leading bool           `json:"leading,omitempty"`
	Refused bool           `json:"refused,omitempty"`
	Config  cluster.Config `json:"config"`

	end position
}

// TailUnverified reports whether the replica may have lost acknowledged entries. Quarantine does not clear it. It is
// safe to call from any goroutine.
func (r *Replica) Doubtful() bool { return r.doubt.open.Load() }

// beginTailRecovery starts recovery after the log was truncated.
func (r *Replica) beginDoubt() {
	r.logger.Warn("the end of the log was truncated: this replica will not vote until it confirms that no entries were lost")
	last := r.log.LastIndex()
	term, _ := r.log.Term(last) // 0 for an empty log
	r.doubt.durable = position{term, last}
	r.doubt.open.Store(true)
	r.newRound()
}

func (r *Replica) newRound() {
	var b [8]byte
	crand.Read(b[:]) // never fails
	r.doubt.nonce, r.doubt.answers = binary.LittleEndian.Uint64(b[:]), map[uint64]howFar{}
}

// withholdsVote reports whether a vote request must be ignored because of tail recovery.
func (r *Replica) abstains(m *raftpb.Message) bool {
	d := &r.doubt
	if !d.open.Load() {
		return false
	}
	return !d.hasFloor || !position{m.GetLogTerm(), m.GetIndex()}.reaches(d.floor)
}

// sendTailQueries queries the peers that have not responded in this round.
func (r *Replica) pursueDoubt() {
	d := &r.doubt
	if r.ticks < d.askAt {
		return
	}
	d.askAt = r.ticks + askTicks
	if r.countAnswers(); !d.open.Load() {
		return
	}
	ask := others(r.newestConfig(), r.id)
	if r.raftLeader != 0 && !contains(ask, r.raftLeader) {
		ask = append(ask, cluster.Replica{ID: r.raftLeader, Node: r.seen[r.raftLeader]})
	}
	for _, o := range ask {
		if _, known := d.answers[o.ID]; !known && o.Node != "" {
			r.host.Send(o.Node, r.partition, Message{Raft: &raftpb.Message{
				Type: messageHowFar.Enum(), From: new(r.id), To: new(o.ID), Context: binary.BigEndian.AppendUint64(nil, d.nonce),
			}})
		}
	}
}

// otherVoters returns the incoming and outgoing voters of c, except self.
func others(c *cluster.Config, self uint64) []cluster.Replica {
	all := slices.Concat(c.Voters, c.Outgoing)
	return slices.DeleteFunc(all, func(v cluster.Replica) bool { return v.ID == self })
}

// newestConfig returns the newest configuration known locally or from a response.
func (r *Replica) newestConfig() *cluster.Config {
	newest := &r.config
	for _, a := range r.doubt.answers {
		if a.Config.Index > newest.Index {
			newest = &a.Config
		}
	}
	return newest
}

// handleTailQuery tells a recovering replica where the local log ends.
func (r *Replica) answerHowFar(from cluster.NodeID, m *raftpb.Message) {
	if r.frozen || len(m.GetContext()) != 8 {
		return
	}
	a := howFar{Nonce: binary.BigEndian.Uint64(m.GetContext()), Config: r.config}
	out := &raftpb.Message{Type: messageSoFar.Enum(), From: new(r.id), To: new(m.GetFrom())}
	switch {
	case r.state == cluster.ReplicaRefused:
		a.Refused, a.Config = true, cluster.Config{}
	case r.running():
		b := r.rn.BasicStatus()
		a.Leading = b.RaftState == raft.StateLeader
		last := r.log.LastIndex()
		term, err := r.log.Term(last)
		if err != nil && last > 0 {
			return
		}
		out.Term, out.LogTerm, out.Index = new(b.GetTerm()), new(term), new(last)
	default:
		return
	}
	var err error
	if out.Context, err = json.Marshal(a); err == nil {
		r.host.Send(from, r.partition, Message{Raft: out})
	}
}

// handleTailResp records the response to a tail query.
func (r *Replica) hearHowFar(m *raftpb.Message) {
	d := &r.doubt
	var a howFar
	if !r.running() || !d.open.Load() || json.Unmarshal(m.GetContext(), &a) != nil || a.Nonce != d.nonce {
		return
	}
	a.end = position{m.GetLogTerm(), m.GetIndex()}
	if a.Leading {
		// A stale leader is ignored and will be queried again.
		if m.GetTerm() >= r.rn.BasicStatus().GetTerm() {
			r.setFloor(a.end)
		}
		return
	}
	d.answers[m.GetFrom()] = a
	r.countAnswers()
}

// maybeFinishQueryRound completes the round if all voters have responded.
func (r *Replica) countAnswers() {
	d := &r.doubt
	config := r.newestConfig()
	if config.Index == 0 {
		return // an empty replica has no peers; it must wait for a leader
	}
	end := d.durable
	for _, v := range others(config, r.id) {
		a, known := d.answers[v.ID]
		switch {
		case !known && !r.host.Lost(v.Node):
			return
		case a.end.reaches(end):
			end = a.end
		}
	}
	d.rounds++
	r.newRound()
	if d.rounds == 1 && len(others(config, r.id)) > 0 {
		d.askAt = 0 // start the second round immediately
		return
	}
	d.askAt = r.ticks + askTicks
	r.setFloor(end)
}

// setRecoveryTarget lowers the target to p. Every target is safe, so the lowest one is kept.
func (r *Replica) setFloor(p position) {
	d := &r.doubt
	if !d.hasFloor || d.floor.reaches(p) {
		d.floor, d.hasFloor = p, true
	}
	r.settleDoubt()
}

// recordDurableTail advances the durable log position after w was synced.
func (r *Replica) stored(w *wal.Write) {
	if !r.doubt.open.Load() {
		return
	}
	if s := w.Snapshot; s != nil && s.Received {
		r.doubt.durable = position{s.Term, s.Index}
	}
	if n := len(w.Entries); n > 0 {
		r.doubt.durable = position{w.Entries[n-1].Term, w.Entries[n-1].Index}
	}
	r.settleDoubt()
}

// maybeEndTailRecovery ends recovery if the durable log has reached the target.
func (r *Replica) settleDoubt() {
	d := &r.doubt
	if d.hasFloor && d.durable.reaches(d.floor) {
		r.logger.Info("this replica has recovered every entry that it may have acknowledged", "term", d.floor.term, "index", d.floor.index)
		r.endDoubt()
	}
}

func (r *Replica) endDoubt() {
	r.doubt.open.Store(false)
	r.doubt.answers = nil
	r.statusOld = true
}
