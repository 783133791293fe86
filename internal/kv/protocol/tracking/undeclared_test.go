package tracking

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// onePartition is a source whose changes the test feeds to the tracker itself.
type onePartition struct{ Source }

func (onePartition) SlotMap() *ring.SlotMap { return nil }

func TestUndeclaredKeysAreInvalidatedWhenTheyChange(t *testing.T) {
	many := make([]string, maxRecentChanges+1)
	for i := range many {
		many[i] = strconv.Itoa(i)
	}
	for name, test := range map[string]struct {
		before, during []string // keys that change before the script's read, and between it and the reply
		unknown        bool
		atReply        []string
	}{
		"changed later":             {before: []string{"k"}, during: []string{"other"}},
		"changed before the reply":  {during: []string{"k", "other"}, atReply: []string{"k"}},
		"change history overflowed": {during: append([]string{"k"}, many...), atReply: []string{"k"}},
		"keys not reported":         {unknown: true, atReply: []string{"everything"}},
	} {
		t.Run(name, func(t *testing.T) {
			tracker := New(onePartition{})
			p := &partition{keys: map[string][]reader{}, started: true, startRevision: 1, position: 1}
			tracker.partitions[0] = p
			var invalidated []string
			client := &Client{tracker: tracker, Options: Options{Invalidate: func(keys []string) {
				if keys == nil {
					keys = []string{"everything"}
				}
				invalidated = append(invalidated, keys...)
			}}}
			write := func(keys ...string) {
				for _, key := range keys {
					next := p.position + 1
					tracker.applyChanges(p, &operations.Changes{Revision: next, Changes: []store.Change{{Key: []byte(key), Revision: next}}}, 0)
				}
			}
			call := client.Begin(nil, false)
			call.MayReadUndeclared()
			write(test.before...)
			call.Executed(0, command.Revisions{Before: p.position, Seen: p.position, After: p.position})
			call.ReadSet().Known, call.ReadSet().Keys = !test.unknown, map[string]struct{}{"k": {}}
			write(test.during...)
			call.End(false)
			require.Equal(t, test.atReply, invalidated)
			if write("other", "k", "k"); test.atReply == nil {
				require.Equal(t, []string{"k"}, invalidated)
			}
			require.Len(t, invalidated, 1)
			require.Zero(t, tracker.Counts().Keys)
		})
	}
}
