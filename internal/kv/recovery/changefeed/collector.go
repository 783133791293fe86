package changefeed

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// collector gathers the selected changes of one log entry. It implements state.Observer, and collects nothing before start.
type collector struct {
	partition   *partition
	filter      *Filter
	now         cluster.Millis
	maxElements int

	after   uint64 // the last revision that is unwanted
	events  *store.EventQueue
	changes []Change
}

// start prepares for collecting the changes after a revision, until stop is called.
func (c *collector) start(after uint64) (stop func()) {
	c.after, c.events = after, c.partition.store.Feed.Open(func(key []byte) bool { return c.filter.matches(store.ChangeSet, key) })
	return c.events.Close
}

// Call implements state.Observer.
func (c *collector) Call(int) *command.Call { return nil }

// Executed implements state.Observer. A collection's elements have to be read before the next command changes them again.
func (c *collector) Executed(int, state.Result) {
	if c.events == nil {
		return
	}
	for _, e := range c.events.Take() {
		if e.Revision <= c.after || !c.filter.matches(e.Kind, e.Key) {
			continue
		}
		change := Change{Change: e.Change, Partition: c.partition.number, Time: c.now}
		if e.Kind == store.ChangeSet && e.Type != store.String {
			ctx := &command.Context{Store: c.partition.store, Now: int64(c.now)}
			change.Value, change.Omitted = operations.AllElementsAt(ctx, &e.Change, c.maxElements)
		}
		if e.Before.Kind == store.String && (e.Kind != store.ChangeSet || !e.Before.Expired(int64(c.now))) {
			change.Previous = e.Before.Value
		}
		c.changes = append(c.changes, change)
	}
}
