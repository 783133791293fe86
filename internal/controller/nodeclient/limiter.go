package nodeclient

import (
	"sync"
)

// namespaceLimiter limits the workers that can wait on the nodes of one namespace, so that slow nodes cannot starve
// other namespaces.
type namespaceLimiter struct {
	limit int // maximum workers per namespace

	mu   sync.Mutex
	busy map[string]int
}

func newNamespaceLimiter(workers int) *namespaceLimiter {
	return &namespaceLimiter{limit: max(1, workers/2), busy: map[string]int{}}
}

// tryAcquire reports whether a worker may wait on nodes in the namespace. If it returns true, the caller must call
// release.
func (l *namespaceLimiter) tryAcquire(namespace string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.busy[namespace] >= l.limit {
		return false
	}
	l.busy[namespace]++
	return true
}

func (l *namespaceLimiter) release(namespace string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.busy[namespace]--; l.busy[namespace] == 0 {
		delete(l.busy, namespace)
	}
}
