package merges

import (
	"slices"
	"sync"
)

// windowBytes is how much of their copies a node's merges may be ahead of a standby.
const windowBytes = 16 << 20

// window paces the copies while maxLoss is set. A primary can copy faster than its standby follows, and would then have to refuse
// writes. It is safe for concurrent use.
type window struct {
	// confirmed returns the monotonic time up to which the standby has the log, or false if writes do not depend on that.
	confirmed func() (at int64, ok bool)

	mu   sync.Mutex
	sent []sentBytes // since that time; guarded by mu
}

type sentBytes struct {
	at    int64
	bytes int
}

// add records a request at a monotonic time.
func (w *window) add(now int64, bytes int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent = append(w.sent, sentBytes{now, bytes})
}

// isFull reports whether the copies must wait for the standby.
func (w *window) isFull() bool {
	confirmed, limited := w.confirmed()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent = slices.DeleteFunc(w.sent, func(s sentBytes) bool { return !limited || s.at < confirmed })
	total := 0
	for _, s := range w.sent {
		total += s.bytes
	}
	return total >= windowBytes
}
