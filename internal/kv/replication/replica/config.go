package replica

import (
	"encoding/json"
	"fmt"
	"sort"

	"go.etcd.io/raft/v3/confchange"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// changeContext is stored as JSON in a configuration change entry. Every replica checks it before applying the change,
// so that all accept or reject the change alike.
type changeContext struct {
	// Expected is the index of the configuration that the change was proposed against.
	Expected uint64 `json:"expected"`
	// Nodes lists the added replicas with their nodes.
	Nodes []cluster.Replica `json:"nodes,omitempty"`
}

// confChange validates req against c and converts it to a raft configuration change. Errors wrap cluster.ErrConflict or
// cluster.ErrInvalid.
func confChange(c *cluster.Config, req *cluster.ChangeConfig) (*raftpb.ConfChangeV2, error) {
	if req.ExpectedIndex != c.Index {
		return nil, fmt.Errorf("partition %d: configuration is at index %d, not %d: %w",
			req.Partition, c.Index, req.ExpectedIndex, cluster.ErrConflict)
	}
	if c.Joint() {
		return nil, fmt.Errorf("partition %d: another configuration change is in progress: %w", req.Partition, cluster.ErrConflict)
	}
	cc := &raftpb.ConfChangeV2{}
	add := func(t raftpb.ConfChangeType, id uint64) {
		cc.Changes = append(cc.Changes, &raftpb.ConfChangeSingle{Type: t.Enum(), NodeId: new(id)})
	}
	next := c.NextReplicaID
	for _, l := range req.AddLearners {
		if l.ID < next || l.Node == "" {
			return nil, fmt.Errorf("partition %d: replica ID %d was already used (next is %d): %w",
				req.Partition, l.ID, next, cluster.ErrConflict)
		}
		if hasReplicaOn(c, l.Node) {
			return nil, fmt.Errorf("partition %d: node %s already has a replica: %w",
				req.Partition, l.Node.Short(), cluster.ErrInvalid)
		}
		if l.ID > cluster.MaxReplicaID {
			return nil, fmt.Errorf("partition %d: replica ID %d is above %d: %w",
				req.Partition, l.ID, uint64(cluster.MaxReplicaID), cluster.ErrInvalid)
		}
		next = l.ID + 1
		add(raftpb.ConfChangeAddLearnerNode, l.ID)
	}
	voters := len(c.Voters)
	for _, id := range req.Promote {
		if !contains(c.Learners, id) {
			return nil, fmt.Errorf("partition %d: replica %d is not a learner: %w", req.Partition, id, cluster.ErrInvalid)
		}
		voters++
		add(raftpb.ConfChangeAddNode, id)
	}
	for _, id := range req.Remove {
		switch {
		case contains(c.Voters, id):
			voters--
		case !contains(c.Learners, id):
			return nil, fmt.Errorf("partition %d: replica %d is not a member: %w", req.Partition, id, cluster.ErrInvalid)
		}
		add(raftpb.ConfChangeRemoveNode, id)
	}
	if len(cc.Changes) == 0 {
		return nil, fmt.Errorf("partition %d: the change is empty: %w", req.Partition, cluster.ErrInvalid)
	}
	if voters < 1 {
		return nil, fmt.Errorf("partition %d: the change would remove every voter: %w", req.Partition, cluster.ErrInvalid)
	}
	if err := checkChange(c, cc); err != nil {
		return nil, fmt.Errorf("partition %d: %w: %w", req.Partition, err, cluster.ErrInvalid)
	}
	ctx, err := json.Marshal(changeContext{Expected: req.ExpectedIndex, Nodes: req.AddLearners})
	if err != nil {
		return nil, err
	}
	cc.Context = ctx
	return cc, nil
}

// checkCommittedChange returns an error if a committed change cannot be applied to c. The result depends only on the
// log, so all replicas agree. The empty change, with which raft leaves a joint configuration, needs no context.
func checkCommittedChange(c *cluster.Config, cc *raftpb.ConfChangeV2) (changeContext, error) {
	var ctx changeContext
	if cc.LeaveJoint() {
		if !c.Joint() {
			return ctx, fmt.Errorf("no joint configuration to leave: %w", cluster.ErrConflict)
		}
		return ctx, nil
	}
	if err := json.Unmarshal(cc.GetContext(), &ctx); err != nil {
		return ctx, fmt.Errorf("decode the context of a configuration change: %w", err)
	}
	if ctx.Expected != c.Index || c.Joint() {
		return ctx, fmt.Errorf("the change is based on configuration %d, but the current one is %d: %w",
			ctx.Expected, c.Index, cluster.ErrConflict)
	}
	return ctx, checkChange(c, cc)
}

// newTracker converts c to a raft progress tracker. It returns an error for a configuration that would make raft panic.
func newTracker(c *cluster.Config) (tracker.ProgressTracker, error) {
	t, state := tracker.MakeProgressTracker(1, 0), confState(c)
	config, progress, err := confchange.Restore(confchange.Changer{Tracker: t, LastIndex: 1}, state)
	if err != nil {
		return t, fmt.Errorf("invalid configuration %v: %w", state, err)
	}
	t.Config, t.Progress = config, progress
	if err := state.Equivalent(t.ConfState()); err != nil {
		return t, fmt.Errorf("invalid configuration: %w", err)
	}
	return t, nil
}

// checkChange returns an error for a change that would make raft panic.
func checkChange(c *cluster.Config, cc *raftpb.ConfChangeV2) error {
	t, err := newTracker(c)
	if err != nil {
		return err
	}
	changer := confchange.Changer{Tracker: t, LastIndex: 1}
	if autoLeave, joint := cc.EnterJoint(); joint {
		_, _, err = changer.EnterJoint(autoLeave, cc.Changes...)
	} else {
		_, _, err = changer.Simple(cc.Changes...)
	}
	return err
}

// configOf converts a raft ConfState. It looks up nodes in the previous configuration and among the added replicas.
func configOf(cs *raftpb.ConfState, index uint64, prev *cluster.Config, added []cluster.Replica) cluster.Config {
	nodes := map[uint64]cluster.NodeID{}
	for _, set := range [][]cluster.Replica{prev.Voters, prev.Outgoing, prev.Learners, added} {
		for _, r := range set {
			nodes[r.ID] = r.Node
		}
	}
	list := func(sets ...[]uint64) []cluster.Replica {
		var out []cluster.Replica
		for _, ids := range sets {
			for _, id := range ids {
				out = append(out, cluster.Replica{ID: id, Node: nodes[id]})
			}
		}
		sort.Slice(out, func(i, j int) bool { return out[i].ID < out[j].ID })
		return out
	}
	c := cluster.Config{
		Index:         index,
		Voters:        list(cs.GetVoters()),
		Outgoing:      list(cs.GetVotersOutgoing()),
		Learners:      list(cs.GetLearners(), cs.GetLearnersNext()),
		NextReplicaID: prev.NextReplicaID,
	}
	for _, r := range added {
		c.NextReplicaID = max(c.NextReplicaID, r.ID+1)
	}
	return c
}

// confState converts c to a raft ConfState.
func confState(c *cluster.Config) *raftpb.ConfState {
	ids := func(rs []cluster.Replica) []uint64 {
		var out []uint64
		for _, r := range rs {
			out = append(out, r.ID)
		}
		return out
	}
	cs := &raftpb.ConfState{
		Voters:         ids(c.Voters),
		VotersOutgoing: ids(c.Outgoing),
		AutoLeave:      new(c.Joint()),
	}
	for _, l := range c.Learners {
		if contains(c.Outgoing, l.ID) { // a voter that is being demoted
			cs.LearnersNext = append(cs.LearnersNext, l.ID)
		} else {
			cs.Learners = append(cs.Learners, l.ID)
		}
	}
	return cs
}

// InitialConfig returns the configuration that a partition starts with.
func InitialConfig(voters []cluster.Replica) cluster.Config {
	c := cluster.Config{Index: initialIndex, Voters: append([]cluster.Replica(nil), voters...), NextReplicaID: 1}
	for _, v := range voters {
		c.NextReplicaID = max(c.NextReplicaID, v.ID+1)
	}
	return c
}

// A partition starts as if entry 1 of term 1 had been compacted into an empty state, so its initial replicas agree
// without communicating.
const (
	initialIndex = 1
	initialTerm  = 1
)

func contains(rs []cluster.Replica, id uint64) bool {
	for _, r := range rs {
		if r.ID == id {
			return true
		}
	}
	return false
}

func hasReplicaOn(c *cluster.Config, n cluster.NodeID) bool {
	for _, set := range [][]cluster.Replica{c.Voters, c.Outgoing, c.Learners} {
		for _, r := range set {
			if r.Node == n {
				return true
			}
		}
	}
	return false
}

// nodeOf returns the node of a member, or "".
func nodeOf(c *cluster.Config, id uint64) cluster.NodeID {
	for _, set := range [][]cluster.Replica{c.Voters, c.Outgoing, c.Learners} {
		for _, r := range set {
			if r.ID == id {
				return r.Node
			}
		}
	}
	return ""
}
