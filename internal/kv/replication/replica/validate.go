package replica

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"
)

// Raft trusts its peers and panics on inconsistent messages, which would take down every partition on the node.
// Incoming messages are therefore validated first. One that a correct replica cannot have sent is dropped and counted:
// its sender is faulty or incompatible, and the group can do without it.

const (
	// maxTermsAhead bounds how far a message's term may exceed the local one, so that terms cannot overflow. It allows
	// for more than fifty years of elections.
	maxTermsAhead = 1 << 32
	// maxAdvertisedLease bounds the lease duration in a heartbeat.
	maxAdvertisedLease = time.Minute
	// dropLogInterval is the minimum time between log messages about dropped messages.
	dropLogInterval = 30 * time.Second
)

// validator checks incoming messages and counts those that it drops.
type validator struct {
	*member
	reads *reads

	dropped   atomic.Uint64 // written by the owner
	logged    uint64        // the count at the last log message
	nextLogAt int64         // monotonic
}

// Dropped returns the number of invalid messages received from peers. It is safe to call from any goroutine.
func (r *Replica) Dropped() uint64 { return r.validator.dropped.Load() }

// dropIfInvalid reports whether m is invalid, and if so counts and logs it.
func (v *validator) dropIfInvalid(m *Message) bool {
	why := v.validateMessage(m)
	if why == nil {
		return false
	}
	count := v.dropped.Add(1)
	if now := v.clock.Monotonic(); now >= v.nextLogAt {
		v.logger.Warn("dropped an invalid Raft message: the sending node is faulty or runs an incompatible version",
			"from", m.Raft.GetFrom(), "type", m.Raft.GetType().String(), "reason", why, "dropped", count-v.logged)
		v.logged, v.nextLogAt = count, now+dropLogInterval.Nanoseconds()
	}
	return true
}

// validateMessage returns an error if a correct replica cannot have sent m.
func (v *validator) validateMessage(m *Message) error {
	g := m.Raft
	if err := v.validateSender(g.GetFrom(), g.GetTo()); err != nil {
		return err
	}
	typ := g.GetType()
	if typ == msgTailQuery || typ == msgTailResp {
		return nil // not passed to raft
	}
	// A response in the current term can be checked against what this replica sent, but only by a leader or candidate.
	// A restarted leader no longer knows what it sent, and raft ignores responses in other roles.
	term := g.GetTerm()
	current := term == v.raftTerm && (v.raftRole == raft.StateLeader || v.raftRole == raft.StateCandidate)
	switch {
	case term == 0 || term > v.raftTerm+maxTermsAhead:
		return fmt.Errorf("implausible term %d (the current term is %d)", term, v.raftTerm)
	case g.Snapshot != nil || len(g.Responses) > 0 || len(g.Entries) > 0 && typ != raftpb.MsgApp:
		return errors.New("fields that this message type does not allow")
	}
	switch typ {
	case raftpb.MsgApp:
		return validateEntries(g)
	case raftpb.MsgAppResp:
		if last := v.log.LastIndex(); current && g.GetIndex() > last {
			return fmt.Errorf("response for entry %d, but the log ends at %d", g.GetIndex(), last)
		}
	case raftpb.MsgHeartbeat:
		if m.Echo < 0 || m.Echo > maxAdvertisedLease.Nanoseconds() {
			return fmt.Errorf("heartbeat with an invalid lease duration of %v", time.Duration(m.Echo))
		}
		_, err := decodeReadSeq(g.Context)
		return err
	case raftpb.MsgHeartbeatResp:
		answered, err := decodeReadSeq(g.Context)
		if err == nil && current && answered > v.reads.sent {
			return fmt.Errorf("response to read request %d, but only %d were sent", answered, v.reads.sent)
		}
		return err
	case raftpb.MsgVote, raftpb.MsgPreVote:
		if len(g.Context) > 0 && string(g.Context) != campaignTransfer {
			return fmt.Errorf("vote request with %d bytes of context", len(g.Context))
		}
	case raftpb.MsgVoteResp, raftpb.MsgPreVoteResp, raftpb.MsgTimeoutNow:
	default:
		return errors.New("unexpected message type")
	}
	return nil
}

// validateSender returns an error unless a message is from another replica to this one.
func (v *validator) validateSender(from, to uint64) error {
	if from == raft.None || from == v.id || raft.IsLocalMsgTarget(from) || to != v.id {
		return fmt.Errorf("message from replica %d to %d was delivered to %d", from, to, v.id)
	}
	return nil
}

// validateSnapshot returns an error if a correct replica cannot have sent the snapshot. It is safe to call from any
// goroutine.
func (v *validator) validateSnapshot(h *SnapshotHeader, knownTerm uint64) error {
	err := v.validateSender(h.From, h.To)
	if err == nil && (h.Index == 0 || h.Term == 0 || h.Term > h.RaftTerm || h.RaftTerm > knownTerm+maxTermsAhead) {
		err = fmt.Errorf("entry %d of term %d from a leader of term %d", h.Index, h.Term, h.RaftTerm)
	}
	if err == nil {
		_, err = newTracker(&h.Meta.Config)
	}
	if err != nil {
		return fmt.Errorf("partition %d: invalid snapshot: %w", v.partition, err)
	}
	return nil
}

// validateEntries returns an error if the entries of an append are not consecutive, or cannot be in the log of a leader
// of that term.
func validateEntries(m *raftpb.Message) error {
	index, term := m.GetIndex(), m.GetLogTerm()
	if index == 0 || term == 0 || term > m.GetTerm() || len(m.Context) > 0 {
		return fmt.Errorf("append after entry %d of term %d", index, term)
	}
	for _, e := range m.Entries {
		if e.GetIndex() != index+1 || e.GetTerm() < term || e.GetTerm() > m.GetTerm() {
			return fmt.Errorf("entry %d of term %d follows entry %d of term %d", e.GetIndex(), e.GetTerm(), index, term)
		}
		index, term = e.GetIndex(), e.GetTerm()
		switch e.GetType() {
		case raftpb.EntryNormal:
		case raftpb.EntryConfChangeV2:
			if err := proto.Unmarshal(e.GetData(), &raftpb.ConfChangeV2{}); err != nil {
				return fmt.Errorf("entry %d: decode a configuration change: %w", index, err)
			}
		default:
			return fmt.Errorf("entry %d has type %d", index, e.GetType())
		}
	}
	return nil
}

// decodeReadSeq decodes the ReadIndex sequence number in a heartbeat context. Raft numbers the requests in each term
// and omits the context when none is pending.
func decodeReadSeq(context []byte) (uint64, error) {
	switch len(context) {
	case 0:
		return 0, nil
	case 8:
		return binary.LittleEndian.Uint64(context), nil
	}
	return 0, fmt.Errorf("heartbeat with %d bytes of context", len(context))
}
