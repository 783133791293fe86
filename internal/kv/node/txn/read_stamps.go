package txn

import (
	"sync"

	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
)

// stamps holds a recent stamp of each partition. Any stamp that a leader has reported is safe to use, but an older one makes a second
// round more likely. The zero value is ready to use, and is safe for concurrent use.
type stamps struct {
	mu          sync.Mutex
	byPartition []twophase.Stamp
}

func (s *stamps) latest(partition uint32) (stamp twophase.Stamp) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if int(partition) < len(s.byPartition) {
		stamp = s.byPartition[partition]
	}
	return stamp
}

// learn keeps a stamp, unless it has been overtaken while its call waited for other partitions.
func (s *stamps) learn(partition uint32, stamp twophase.Stamp) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if missing := int(partition) + 1 - len(s.byPartition); missing > 0 {
		s.byPartition = append(s.byPartition, make([]twophase.Stamp, missing)...)
	}
	if known := &s.byPartition[partition]; !stamp.Precedes(known.Stamp) {
		*known = stamp
	}
}
