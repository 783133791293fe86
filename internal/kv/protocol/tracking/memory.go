package tracking

import "github.com/ringkv/ringkv/internal/kv/limits/budget"

// Memory used per tracked key, excluding its name, and per reader.
const keyBytes, readerBytes = 160, 48

// ChargeTo charges the table's memory to b, of which it uses at most a quarter. It must be called before the first
// client is added.
func (t *Tracker) ChargeTo(b *budget.Budget) { t.budget = b }

func entryBytes(key string, readers []reader) int64 {
	if len(readers) == 0 {
		return 0
	}
	return int64(keyBytes + len(key) + readerBytes*cap(readers))
}

// charge updates the budget after the readers of a key have changed.
func (t *Tracker) charge(key string, before, after []reader) {
	if change := entryBytes(key, after) - entryBytes(key, before); change != 0 && t.budget != nil {
		t.budget.Add(budget.Tracking, change)
	}
}

// isFull reports whether keys must be evicted.
func (t *Tracker) isFull() bool {
	return t.maxKeys > 0 && t.keys > t.maxKeys || t.budget != nil && t.budget.UsedFor(budget.Tracking) > t.budget.Capacity()/4
}
