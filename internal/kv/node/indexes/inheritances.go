package indexes

import (
	"maps"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/search/index"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// inheritances passes the indexes of a partition that has split to the replica of its child, which starts a moment later.
type inheritances struct {
	mu      sync.Mutex
	waiting map[heir]inheritance
}

type heir struct {
	partition  uint32
	definition string
}

type inheritance struct {
	*index.Inheritance
	leftAt int64 // monotonic
}

func (hs *inheritances) leave(child uint32, d *schema.Definition, h *index.Inheritance, now int64) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	if hs.waiting == nil {
		hs.waiting = map[heir]inheritance{}
	}
	hs.waiting[heir{child, d.Encoded()}] = inheritance{h, now}
}

// take returns nil if nothing was left for the partition.
func (hs *inheritances) take(partition uint32, d *schema.Definition) *index.Inheritance {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	to := heir{partition, d.Encoded()}
	defer delete(hs.waiting, to)
	return hs.waiting[to].Inheritance
}

// dropOlder frees those that were left before a time.
func (hs *inheritances) dropOlder(than int64) {
	hs.mu.Lock()
	defer hs.mu.Unlock()
	maps.DeleteFunc(hs.waiting, func(_ heir, h inheritance) bool { return h.leftAt < than })
}
