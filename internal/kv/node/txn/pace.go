package txn

import (
	"sync"
	"time"
)

const (
	// minStall and maxStall bound how long a step of an epoch holds back other epochs.
	minStall = 300 * time.Millisecond
	maxStall = time.Second
	// stallFactor is how many times as long as the recent ones a step takes before it counts as stalled.
	stallFactor = 4
	// A slow step counts for a paceDecay-th less after each further step.
	paceDecay = 8
)

// pace tells a step that is stalled from one that is merely as slow as the others, for example on a node that lacks CPU time. An epoch
// that overtakes a slow one finds its keys locked, and so only adds to the work of that node. It is safe for concurrent use.
type pace struct {
	mu      sync.Mutex
	slowest time.Duration // of the recent steps
}

// observe records a step that has succeeded without waiting for a lock.
func (p *pace) observe(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.slowest = max(min(took, maxStall), p.slowest-p.slowest/paceDecay)
}

func (p *pace) stalledAfter() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return min(max(stallFactor*p.slowest, minStall), maxStall)
}
