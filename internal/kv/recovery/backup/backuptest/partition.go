package backuptest

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Partition applies log entries as a replica does. It shares no code with package restore, whose results tests compare with it.
type Partition struct {
	Store *store.Store
	Slots ring.Range
	Child *store.Store // what the last split has moved out

	machine *state.Machine
	state   *state.Store
	call    command.Call
}

// NewPartition returns an empty partition of a Cluster.
func NewPartition(id int) *Partition { return PartitionOf(store.New(uint64(id)), id, 2) }

// PartitionOf returns a partition with the content s, in a cluster with the given number of partitions.
func PartitionOf(s *store.Store, id int, partitions uint32) *Partition {
	machine := state.New(state.Config{Commands: catalog.Commands, Partition: uint32(id), Partitions: partitions})
	return &Partition{Store: s, Slots: s.Slots.Range(), machine: machine, state: state.NewStore(s)}
}

// Apply applies an encoded batch. nil stands for an entry without commands.
func (p *Partition) Apply(payload []byte) error {
	if payload == nil {
		return nil
	}
	decoded, err := batch.Decode(payload)
	if err != nil {
		return err
	}
	return p.ApplyDecoded(decoded)
}

// ApplyDecoded applies a batch.
func (p *Partition) ApplyDecoded(decoded batch.Batch) error {
	effects, err := p.machine.Apply(p.state, state.Entry{Batch: decoded}, p)
	if err != nil {
		return err
	}
	if effects.Split != nil {
		p.Child, p.Slots, _ = p.state.Split(p.Slots, effects.Split)
	}
	if effects.Merge == nil || effects.Merge.Step != command.MergeAbsorb {
		return nil
	}
	child, err := p.state.Absorb()
	p.Slots.End = child.Slots().End
	return err
}

// Call implements state.Observer.
func (p *Partition) Call(int) *command.Call { return &p.call }

// Executed implements state.Observer.
func (p *Partition) Executed(int, state.Result) {}
