package transport

import (
	"sync"
	"time"
)

// logLimiter keeps a persistent condition from flooding the log. It allows the same message again after repeatSame, and
// a different one after repeatOther.
type complaints struct {
	mu    sync.Mutex
	last  string
	at    time.Time
	since int // messages suppressed since the last logged one
}

const (
	repeatSame  = 30 * time.Second
	repeatOther = 2 * time.Second
)

// allow reports whether to log a message now, and if so how many were suppressed before it.
func (c *complaints) due(words string) (bool, int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wait := repeatSame
	if words != c.last {
		wait = repeatOther
	}
	if now := time.Now(); c.at.IsZero() || now.Sub(c.at) >= wait {
		held := c.since
		c.last, c.at, c.since = words, now, 0
		return true, held
	}
	c.since++
	return false, 0
}

// reset allows the next message immediately.
func (c *complaints) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last, c.at, c.since = "", time.Time{}, 0
}
