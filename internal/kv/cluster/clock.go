package cluster

import (
	"context"
	"time"
)

// MaxLogAhead is how far a partition's time may be ahead of a node's before it counts as wrong. Clocks that agree differ by less.
const MaxLogAhead = 5 * time.Second

// MaxOutsideSkew is how far the time of a cluster may differ from the clock of a machine outside it, before one of them counts as wrong.
const MaxOutsideSkew = time.Minute

// ClockStatus is a node's report about its time. Versions up to 0.4.0 omit it.
type ClockStatus struct {
	// Now is the time that the node uses.
	Now Millis `json:"now"`
	// SkewMillis is how far the system clock is ahead of the other nodes, or of its own time before a step. It is negative if the clock is
	// behind.
	SkewMillis int64 `json:"skewMillis,omitempty"`
	// IsIgnored is set if the node does not use the system clock.
	IsIgnored bool `json:"ignored,omitempty"`
	// LogTime is the latest time in the node's replicas, if that is more than MaxLogAhead in the future.
	LogTime Millis `json:"logTime,omitempty"`
}

// LogAhead returns how far the log is in the future, or 0.
func (s ClockStatus) LogAhead() time.Duration {
	return time.Duration(max(s.LogTime-s.Now, 0)) * time.Millisecond
}

// Lead returns how far the node's time is ahead of another clock's, or 0 if the node does not report it.
func (s ClockStatus) Lead(of time.Time) time.Duration {
	if s.Now == 0 {
		return 0
	}
	return time.UnixMilli(int64(s.Now)).Sub(of)
}

// IgnoresBetterClock reports whether the node ignores a system clock that is closer to now than the time that it uses.
func (s ClockStatus) IgnoresBetterClock(now time.Time) bool {
	return s.IsIgnored && (s.Lead(now)+time.Duration(s.SkewMillis)*time.Millisecond).Abs() < s.Lead(now).Abs()
}

// ResetTime asks the leader of a partition to take the partition's time back from the future. It is idempotent.
type ResetTime struct {
	ClusterID string `json:"clusterID"`
	Partition uint32 `json:"partition"`
}

// TimeAdmin repairs the time of partitions. The errors are as for Admin.
type TimeAdmin interface {
	// ResetTime returns when the reset has been applied.
	ResetTime(ctx context.Context, r ResetTime) error
}
