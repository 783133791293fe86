package controller

import "sync"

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
func (t *namespaceLimiter) tryAcquire(namespace string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy[namespace] >= t.limit {
		return false
	}
	t.busy[namespace]++
	return true
}

func (t *namespaceLimiter) release(namespace string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy[namespace]--; t.busy[namespace] == 0 {
		delete(t.busy, namespace)
	}
}
