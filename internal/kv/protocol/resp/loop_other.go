//go:build !linux

package resp

import (
	"errors"
	"net"
	"time"
)

// loop is only implemented on Linux. Elsewhere each connection has its own goroutine.
type loop struct{}

func newLoop(*Server) (*loop, error) { return nil, errors.ErrUnsupported }

func (*loop) take(*conn, net.Conn) bool { return false }
func (*loop) run()                      {}
func (*loop) stop()                     {}

// hungUp is only implemented on Linux. Elsewhere a disconnect is detected only by a read or a write.
func hungUp(net.Conn) bool { return false }

// silenceOf is only implemented on Linux.
func silenceOf(net.Conn) time.Duration { return 0 }

// writableProbe is only implemented on Linux. Elsewhere any write may block.
func writableProbe(net.Conn) func() bool { return func() bool { return false } }
