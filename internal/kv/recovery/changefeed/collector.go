package changefeed

import (
	"bytes"
	"math"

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

	after    uint64            // the last revision that is collected or unwanted
	previous map[uint64][]byte // values before the changes of the current command, by revision
	changes  []Change
}

// start prepares for collecting the changes after a revision.
func (c *collector) start(after uint64) {
	s := c.partition.store
	c.after, c.previous = after, map[uint64][]byte{}
	s.KeepHistory(math.MaxInt)
	s.BeforeChange(c.savePrevious)
}

func (c *collector) savePrevious(kind store.ChangeKind, key []byte) {
	s := c.partition.store
	delete(c.previous, s.Revision()) // from a change that was rolled back
	if kind == store.ChangeClear || s.Revision() <= c.after || !c.filter.matches(kind, key) {
		return
	}
	if it, exists := s.Get(key); exists && it.Kind == store.String && (kind != store.ChangeSet || !it.Expired(int64(c.now))) {
		c.previous[s.Revision()] = append([]byte{}, it.Value...)
	}
}

// Call implements state.Observer.
func (c *collector) Call(int) *command.Call { return nil }

// Executed implements state.Observer. A collection's elements have to be read before the next command changes them again.
func (c *collector) Executed(int, state.Result) {
	if c.previous == nil {
		return
	}
	s := c.partition.store
	s.Changes(max(c.after, s.OldestChange()-1), func(change store.Change) bool {
		if !c.filter.matches(change.Kind, change.Key) || change.LayoutCount() > 0 {
			return true
		}
		if change.Kind == store.ChangeSet && change.Type != store.String {
			change.Value, change.Omitted = operations.AllElementsAt(&command.Context{Store: s, Now: int64(c.now)}, &change, c.maxElements)
		}
		change.Key, change.Value = bytes.Clone(change.Key), bytes.Clone(change.Value)
		c.changes = append(c.changes, Change{change, c.partition.number, c.now, c.previous[change.Revision]})
		return true
	})
	c.after = max(c.after, s.Revision())
	clear(c.previous)
}
