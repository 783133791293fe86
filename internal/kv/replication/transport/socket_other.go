//go:build !linux

package transport

import (
	"net"
	"time"
)

// tuneStream is a no-op on this platform. Heartbeats detect dead connections.
func tuneStream(net.Conn, time.Duration) {}

// hasHungUp cannot tell on this platform before the last frame has been read.
func hasHungUp(net.Conn) bool { return false }

func countSegments(net.Conn) segmentCounts { return segmentCounts{} }
