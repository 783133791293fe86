package nodetest

import (
	"sync/atomic"
	"time"
)

// Clock is a node's clock whose wall time a test can set. The zero value is the system's clock.
type Clock struct{ skew atomic.Int64 }

var clockBase = time.Now()

// SetSkew makes the wall time differ from the system's by d.
func (c *Clock) SetSkew(d time.Duration) { c.skew.Store(int64(d)) }

// Monotonic implements replica.Clock.
func (*Clock) Monotonic() int64 { return int64(time.Since(clockBase)) }

// WallMillis implements replica.Clock.
func (c *Clock) WallMillis() int64 { return time.Now().Add(time.Duration(c.skew.Load())).UnixMilli() }

// Both implements replica.DualClock.
func (c *Clock) Both() (monotonic, wall int64) {
	now := time.Now()
	return int64(now.Sub(clockBase)), now.UnixNano() + c.skew.Load()
}
