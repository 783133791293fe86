package state

import (
	"errors"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Freeze makes the store of a child partition reject all calls for its keys.
func (s *Store) Freeze(slots ring.Range) {
	s.Update(func(st *store.Store) { st.Slots.Set(slots, store.Frozen) })
}

// CopyStatus returns the progress of the copy of a child partition.
func (s *Store) CopyStatus() (status store.CopyStatus) {
	s.View(func(st *store.Store) { status = st.Incoming.Status() })
	return status
}

// Absorb adds the content and the slots of a child partition, and returns the status of its copy; see store.Store.Absorb.
func (s *Store) Absorb() (child store.CopyStatus, err error) {
	s.Update(func(st *store.Store) {
		child = st.Incoming.Status()
		err = st.Absorb()
	})
	return child, err
}

// replayChild implements command.Context.ReplayChild. The child's replicas have already served the clients, so the effects of its
// entries do not matter.
func (m *Machine) replayChild(entries [][]byte) error {
	ctx := &m.context
	child, number := NewStore(ctx.Store.Incoming.Copy()), ctx.Store.Incoming.Status().Child
	machine := New(Config{Commands: m.commands, Partition: number, Partitions: ctx.Partitions, Databases: ctx.Databases})
	for _, entry := range entries {
		var effects Effects
		b, err := batch.Decode(entry)
		if err == nil {
			effects, err = machine.Apply(child, Entry{Batch: b}, unobserved{})
		}
		switch {
		case err != nil:
			m.childErr = err // other replicas may run a version that can apply it
			return err
		case effects.Split != nil, effects.Merge != nil && effects.Merge.Step == command.MergeAbsorb:
			return errors.New("its slots have changed")
		}
	}
	child.FreeDeleted()
	return nil
}

type unobserved struct{}

func (unobserved) Call(int) *command.Call { return nil }
func (unobserved) Executed(int, Result)   {}
