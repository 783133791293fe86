package tracking

import "github.com/ringkv/ringkv/internal/kv/budget"

// What the table takes for a key besides its name, and for each reader.
const keyBytes, readerBytes = 160, 48

// ChargeTo has the table charged to a budget, of which it takes at most a quarter. It is called before the first client joins.
func (t *Tracker) ChargeTo(b *budget.Budget) { t.budget = b }

func entryBytes(key string, readers []reader) int64 {
	if len(readers) == 0 {
		return 0
	}
	return int64(keyBytes + len(key) + readerBytes*cap(readers))
}

// charge accounts for a change of the readers of a key.
func (t *Tracker) charge(key string, before, after []reader) {
	if change := entryBytes(key, after) - entryBytes(key, before); change != 0 && t.budget != nil {
		t.budget.Add(budget.Tracking, change)
	}
}

// isFull tells whether keys have to be forgotten.
func (t *Tracker) isFull() bool {
	return t.most > 0 && t.keys > t.most || t.budget != nil && t.budget.UsedFor(budget.Tracking) > t.budget.Capacity()/4
}
