package cluster

import "cmp"

// StrandedLocks counts the keys of a partition that stay locked because another one does not say whether their transactions have committed.
type StrandedLocks struct {
	Partition uint32 `json:"partition"`
	WaitsFor  uint32 `json:"waitsFor"`
	Keys      int    `json:"keys"`
	// IsWhole is set if a lock covers entire databases, as for FLUSHALL.
	IsWhole bool `json:"whole,omitempty"`
}

// Compare orders by partition, and then by the partition that is waited for.
func (a StrandedLocks) Compare(b StrandedLocks) int {
	return cmp.Or(cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.WaitsFor, b.WaitsFor))
}
