package cluster

import "time"

// DiskCondition says how promptly a node's volume responds. A greater value is worse. The values are part of the wire protocol.
type DiskCondition uint8

// The conditions of a disk. Package diskwatch has their thresholds.
const (
	DiskFine DiskCondition = iota
	// DiskRecovering is fast again, but was slow a short while ago.
	DiskRecovering
	// DiskLagging has begun to delay the log, and may be about to become slow.
	DiskLagging
	// DiskSlow has been delaying the log for some time.
	DiskSlow
	// DiskStalled has not finished a write to the log or a read.
	DiskStalled
)

// IsSick reports whether the node should leave leadership to others.
func (c DiskCondition) IsSick() bool { return c >= DiskSlow }

// DiskStatus describes how a node's volume responds. The zero value is fine.
type DiskStatus struct {
	Condition DiskCondition `json:"condition"`
	// SickMillis is how long the disk has been slow or stalled, and StalledMillis how long its oldest operation has waited.
	SickMillis    int64 `json:"sickMillis,omitempty"`
	StalledMillis int64 `json:"stalledMillis,omitempty"`
}

// Condition returns the worse of the conditions of the node's disk and its CPU time.
func (s *NodeStatus) Condition() DiskCondition { return max(s.Disk.Condition, s.CPUCondition) }

// These keep a hiccup, or a burst of writes, from counting as a fault.
const hangGrace, sicknessGrace = 2 * time.Second, 10 * time.Second

// IsHung reports whether the node can store nothing.
func (s DiskStatus) IsHung() bool { return s.StalledMillis >= hangGrace.Milliseconds() }

// StaysSick reports whether the disk has been slow or stalled for longer than a burst of writes.
func (s DiskStatus) StaysSick() bool { return s.SickMillis >= sicknessGrace.Milliseconds() }
