package coordinator

import (
	"context"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/units"
)

// Step is one idempotent call to one node. Exactly one of the requests is set.
type Step struct {
	MemberSlot string // the node to call
	Note       string // human-readable reason

	Map       *cluster.Map
	Create    *cluster.CreateReplica
	Change    *cluster.ChangeConfig
	Leader    *cluster.TransferLeader
	Remove    *cluster.RemoveReplica
	Sole      *cluster.SoleVoter
	Split     *cluster.SplitPartition
	Layout    *cluster.ChangeLayout
	Addresses *cluster.HintAddresses

	// Proof justifies a Remove or Sole request.
	Proof []Check
	// Balance marks a Leader step whose only purpose is to balance leadership.
	Balance bool
}

// Do sends the step's request to node.
func (s Step) Do(ctx context.Context, node cluster.Admin) error {
	switch {
	case s.Map != nil:
		return node.PublishMap(ctx, s.Map)
	case s.Create != nil:
		return node.CreateReplica(ctx, *s.Create)
	case s.Change != nil:
		return node.ChangeConfig(ctx, *s.Change)
	case s.Leader != nil:
		return node.TransferLeader(ctx, *s.Leader)
	case s.Remove != nil:
		return node.RemoveReplica(ctx, *s.Remove)
	case s.Sole != nil:
		return node.ForceSoleVoter(ctx, *s.Sole)
	case s.Layout != nil:
		return node.ChangeLayout(ctx, *s.Layout)
	case s.Split != nil:
		return node.SplitPartition(ctx, *s.Split)
	case s.Addresses != nil:
		return node.HintAddresses(ctx, *s.Addresses)
	}
	return fmt.Errorf("empty step: %w", cluster.ErrInvalid)
}

// String describes the step without its reason, as in "demo-0: partition 3: promote 4, remove 1".
func (s Step) String() string {
	switch {
	case s.Map != nil:
		return fmt.Sprintf("%s: apply map revision %d, epoch %d", s.MemberSlot, s.Map.Revision, s.Map.Epoch)
	case s.Create != nil:
		return fmt.Sprintf("%s: partition %d: create replica %d", s.MemberSlot, s.Create.Partition, s.Create.ID)
	case s.Change != nil:
		var parts []string
		for _, r := range s.Change.AddLearners {
			parts = append(parts, fmt.Sprintf("add learner %d", r.ID))
		}
		for _, id := range s.Change.Promote {
			parts = append(parts, fmt.Sprintf("promote %d", id))
		}
		for _, id := range s.Change.Remove {
			parts = append(parts, fmt.Sprintf("remove %d", id))
		}
		return fmt.Sprintf("%s: partition %d: %s", s.MemberSlot, s.Change.Partition, strings.Join(parts, ", "))
	case s.Leader != nil:
		return fmt.Sprintf("%s: partition %d: transfer leadership to %d", s.MemberSlot, s.Leader.Partition, s.Leader.To)
	case s.Remove != nil:
		return fmt.Sprintf("%s: partition %d: delete replica %d", s.MemberSlot, s.Remove.Partition, s.Remove.ID)
	case s.Sole != nil:
		return fmt.Sprintf("%s: partition %d: make %d the only voter", s.MemberSlot, s.Sole.Partition, s.Sole.ID)
	case s.Layout != nil:
		return fmt.Sprintf("%s: change the database layout to %s", s.MemberSlot, s.Layout.Databases)
	case s.Split != nil:
		return fmt.Sprintf("%s: partition %d: split into partition %d", s.MemberSlot, s.Split.Partition, s.Split.Into)
	case s.Addresses != nil:
		return fmt.Sprintf("%s: dial %s by IP address", s.MemberSlot, units.Plural(len(s.Addresses.Peers), "peer"))
	}
	return s.MemberSlot + ": nothing"
}
