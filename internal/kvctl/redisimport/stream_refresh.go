package redisimport

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
)

// Redis does not tell its replicas when a consumer reads its pending entries again, which changes their delivery counts and times, nor
// about every new consumer. A cutover therefore copies the streams with consumer groups once more while the source is paused.

// The cost of copying a stream is its size in bytes plus the following amounts. refreshBudget keeps the pause short.
const (
	refreshBudget     = 16 << 20
	costPerStream     = 2 << 10
	costPerPending    = 200
	costOfChunkedCopy = 128 << 10
)

// groupStream is a stream with consumer groups.
type groupStream struct {
	server *followedServer
	cost   uint64
}

// trackStream keeps track of the streams with consumer groups during a cutover. e is the current value of any key.
func (f *Follower) trackStream(s *followedServer, e *rdb.Entry) {
	if f.claim.state != cuttingOver {
		return
	}
	key := keyRef{e.DB, string(e.Key)}
	delete(f.groupStreams, key)
	if !e.Exists() || e.Kind != store.Stream || s.rules.classify(e, time.Now()) != importable {
		return
	}
	stream, ok := rdb.DecodeStream(e.Type, e.Value)
	if !ok || len(stream.Groups) == 0 {
		return
	}
	cost := costPerStream + max(stream.Bytes, uint64(len(e.Value)))
	for _, g := range stream.Groups {
		cost += costPerPending * uint64(len(g.Pending)+len(g.Consumers))
	}
	if !fitsRestore(e, stream) {
		cost += costOfChunkedCopy
	}
	f.groupStreams[key] = groupStream{s, cost}
}

// findStreams notes the streams of a database for a cutover. Streams that get a group later are noted when that change is copied.
func (r *Reconciliation) findStreams(ctx context.Context, s *followedServer, scanner *reader, db int) error {
	f := r.follower
	if f.claim.state != cuttingOver || s.rules.SkipTypes["stream"] {
		return nil
	}
	note := func(e *rdb.Entry) error {
		f.trackStream(s, e)
		return nil
	}
	err := scanner.scan(ctx, db, func(keys [][]byte) error {
		if err := r.keepUp(ctx); err != nil {
			return err
		}
		return f.readers.fetch(ctx, s.origin, db, keys, note, func() error { return nil })
	}, "TYPE", "stream")
	if errors.Is(err, respclient.ServerError("ERR syntax error")) { // older than Redis 6, which CutOver explains
		return nil
	}
	return err
}

// refreshStreams copies the noted streams, the cheapest first, and adds those that exceed the budget to StaleStreams.
func (f *Follower) refreshStreams(ctx context.Context) error {
	chosen, total := map[*followedServer]map[keyRef]struct{}{}, uint64(0)
	byCost := func(a, b keyRef) int { return cmp.Compare(f.groupStreams[a].cost, f.groupStreams[b].cost) }
	for _, key := range slices.SortedFunc(maps.Keys(f.groupStreams), byCost) {
		stream := f.groupStreams[key]
		if total += stream.cost; total > refreshBudget {
			f.StaleStreams.add(func() string { return describe(key.db, []byte(key.key)) })
			continue
		}
		if chosen[stream.server] == nil {
			chosen[stream.server] = map[keyRef]struct{}{}
		}
		chosen[stream.server][key] = struct{}{}
	}
	for s, keys := range chosen {
		if err := f.copyKeys(ctx, s, keys); err != nil {
			return err
		}
	}
	return f.flush()
}
