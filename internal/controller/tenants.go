package controller

import "sync"

// namespaceLimiter limits the workers that can wait on the nodes of one namespace, so that slow nodes cannot starve
// other namespaces.
type tenants struct {
	most int // maximum workers per namespace

	mu   sync.Mutex
	busy map[string]int
}

func newTenants(workers int) *tenants {
	return &tenants{most: max(1, workers/2), busy: map[string]int{}}
}

// tryAcquire reports whether a worker may wait on nodes in the namespace. If it returns true, the caller must call
// release.
func (t *tenants) enter(namespace string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy[namespace] >= t.most {
		return false
	}
	t.busy[namespace]++
	return true
}

func (t *tenants) leave(namespace string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.busy[namespace]--; t.busy[namespace] == 0 {
		delete(t.busy, namespace)
	}
}
