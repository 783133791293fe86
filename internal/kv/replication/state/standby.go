package state

import (
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// replayPrimary implements command.Context.ReplayPrimary. The primary has already served the clients, so most effects do not matter.
func (m *Machine) replayPrimary(b batch.Batch) error {
	ctx := &m.context
	if m.primary == nil {
		m.primary = New(Config{Commands: m.commands, Partition: ctx.Partition, Databases: ctx.Databases})
		m.primary.context.ReplayPrimary = nil
	}
	m.primary.SetPartitions(m.partitions)
	m.primary.loads = m.loads // it takes part in the attempt, if there is one
	defer func() { m.primary.loads = nil }()
	// The caller holds the lock of the store.
	effects, err := m.primary.Apply(NewStore(ctx.Store), Entry{Batch: b}, unobserved{})
	if m.childErr = err; err != nil {
		return err
	}
	if effects.TimeReset {
		ctx.ResetTo = b.Now
	}
	ctx.SetStore(ctx.Store, m.partitions) // the layout may have changed
	return nil
}

// PrimaryTime returns the timestamp of the last batch of a primary cluster that was applied, in Unix milliseconds, or 0.
func (m *Machine) PrimaryTime() int64 {
	if m.primary == nil {
		return 0
	}
	return m.primary.Now()
}

// Access returns what clients may do.
func (s *Store) Access() (access store.Access) {
	s.View(func(st *store.Store) { access = st.Access() })
	return access
}
