package tiering

import (
	"fmt"
	"syscall"

	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// reliefSteps bounds the batches that a store spills each time it has grown a little, because it may have nothing to spill.
const reliefSteps = 4

// Load implements replica.Tiering. The store's memory is held in the ledger meanwhile, so the other stores make room for it. With
// tiering switched off, the store still spills what does not fit: the data may be many times the size of the memory.
func (s *Service) Load(st *store.Store, isCold bool, fill func() error) error {
	var t store.Transfer
	holds := map[*store.Store]func(){}
	hold := func(growing *store.Store) {
		release := holds[growing]
		if holds[growing] = s.config.Ledger.Hold(growing.MemoryBytes()); release != nil {
			release()
		}
	}
	isOver := func() bool {
		m := s.config.Ledger.Spill()
		return m.Limit > 0 && m.Used > m.Target
	}
	st.Tiering.SetRelief(func(growing *store.Store) {
		if isCold && s.config.Enabled { // its values would otherwise fill the memory, and then displace the values that other stores use
			s.spillUnshared(growing, &t)
		}
		if hold(growing); !isOver() {
			return
		}
		s.spillUnshared(growing, &t)
		hold(growing)
		for i := 0; i < reliefSteps && isOver() && s.spillOthers(); i++ {
		}
	})
	defer func() {
		st.Tiering.SetRelief(nil)
		for _, release := range holds {
			release()
		}
	}()
	return fill()
}

func (s *Service) spillOthers() (more bool) {
	if !s.config.Runtime.IsSimulated() {
		s.mu.Lock()
	} else if !s.mu.TryLock() { // a step waits for a hung disk, and waiting here would stop the whole simulation
		return false
	}
	defer s.mu.Unlock()
	return !s.closed && s.config.Enabled && s.spiller.step()
}

// spillUnshared spills values of a store that no other goroutine uses. If the volume is full they stay in memory, as without tiering.
func (s *Service) spillUnshared(st *store.Store, t *store.Transfer) {
	for i, complete := 0, false; i < reliefSteps && !complete && s.files.Bytes() < s.limit.Load(); i++ {
		if complete = st.Tiering.CollectUnused(t, true); t.Write() != nil {
			return
		}
		s.metrics.spilled.Add(uint64(t.Bytes()))
		st.Tiering.Install(t)
	}
}

// NewSpillingStore returns an empty store that spills all its values while it is filled from a backup. s may be nil.
func (s *Service) NewSpillingStore() *store.Store {
	st := store.New(0)
	if s == nil {
		return st
	}
	if s.Attach(st); s.config.Enabled {
		st.Tiering.SetRelief(func(growing *store.Store) {
			var t store.Transfer
			s.spillUnshared(growing, &t)
		})
	}
	return st
}

// IsEnabled reports whether the node spills values. s may be nil.
func (s *Service) IsEnabled() bool { return s != nil && s.config.Enabled }

// besideShare is the part of the memory limit that the keys of a replica may take while a snapshot is loaded beside them.
const besideShare = 8

// MayLoadBeside implements replica.Tiering.
func (s *Service) MayLoadBeside(old *state.Store) (may bool) {
	limit := s.config.Ledger.Usage().Limit
	old.View(func(st *store.Store) {
		may = (s.config.Enabled || st.Tiering.HasCold()) && (limit == 0 || st.Tiering.Usage().KeyBytes <= limit/besideShare)
	})
	return may
}

// CheckSpace implements replica.Tiering.
func (s *Service) CheckSpace() error {
	if s.files.Bytes() < s.limit.Load() {
		return nil
	}
	if m := s.config.Ledger.Spill(); m.Limit > 0 && m.Used > m.Limit+m.Limit/besideShare {
		return fmt.Errorf("the value files and the memory are full: %w", syscall.ENOSPC)
	}
	return nil
}

// Problem describes why the node cannot spill, or returns "". s may be nil.
func (s *Service) Problem() string {
	if !s.IsEnabled() || !s.isFull.Load() {
		return ""
	}
	return fmt.Sprintf("its value files have %d MiB, and there is space for %d MiB: delete data, or enlarge the volume or --tiering-limit",
		s.files.Bytes()>>20, s.limit.Load()>>20)
}
