package transport

import (
	"sync"
	"time"
)

// logLimiter keeps a persistent condition from flooding the log. It allows the same message again after repeatSame, and
// a different one after repeatOther.
type logLimiter struct {
	mu         sync.Mutex
	last       string
	at         time.Time
	suppressed int // messages suppressed since the last logged one
}

const (
	repeatSame  = 30 * time.Second
	repeatOther = 2 * time.Second
)

// allow reports whether to log a message now, and if so how many were suppressed before it.
func (c *logLimiter) allow(message string) (bool, int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wait := repeatSame
	if message != c.last {
		wait = repeatOther
	}
	if now := time.Now(); c.at.IsZero() || now.Sub(c.at) >= wait {
		suppressed := c.suppressed
		c.last, c.at, c.suppressed = message, now, 0
		return true, suppressed
	}
	c.suppressed++
	return false, 0
}

// reset allows the next message immediately.
func (c *logLimiter) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last, c.at, c.suppressed = "", time.Time{}, 0
}
