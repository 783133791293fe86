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
func (l *logLimiter) allow(message string) (bool, int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wait := repeatSame
	if message != l.last {
		wait = repeatOther
	}
	if now := time.Now(); l.at.IsZero() || now.Sub(l.at) >= wait {
		suppressed := l.suppressed
		l.last, l.at, l.suppressed = message, now, 0
		return true, suppressed
	}
	l.suppressed++
	return false, 0
}

// reset allows the next message immediately.
func (l *logLimiter) reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last, l.at, l.suppressed = "", time.Time{}, 0
}
