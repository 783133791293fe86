package httpapi

import (
	"cmp"
	"context"
	"math"
	"slices"

	"connectrpc.com/connect"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/node/topology"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/prefixes"
)

// The capacity of each partition's prefix counter is its share of usageCapacity, within these bounds.
const (
	usageCapacity    = 16 << 10
	minUsageCapacity = 64
	maxUsageCapacity = 1024
)

// usageScan adds up the memory of a database's keys by prefix. Partitions are scanned in hash order, so the start of a scan is a
// uniform sample. The scan advances all partitions evenly, and can therefore be stopped at any time for an estimate.
type usageScan struct {
	scanner    scanner
	query      *usageQuery
	partitions []*partitionUsage
	merges     int // as of partitions
}

// partitionUsage holds the sums for the scanned part of one partition.
type partitionUsage struct {
	number      uint32
	position    uint64 // the store's cursor, or store.CursorEnd when the partition is complete
	keys, bytes uint64
	prefixes    *prefixes.Counter // without the query's prefix
}

// scale extrapolates a sum to the whole partition.
func (p *partitionUsage) scale(sum uint64) uint64 {
	return uint64(math.Round(float64(sum) * store.CursorEnd / float64(max(p.position, 1))))
}

// newUsageScan authorizes a query and prepares its scan.
func (s *service) newUsageScan(ctx context.Context, q *usageQuery) (*usageScan, *connect.Error) {
	t, ok := s.backend.Placement()
	if !ok {
		return nil, noCluster()
	}
	filter, err := s.keyFilterFor(ctx, q.database, false)
	if err == nil {
		err = s.permissionError(ctx, checkCommandAnyKey(filter.user, q.database, "memory", "usage"))
	}
	if err != nil {
		return nil, err
	}
	prefix, err := s.storagePrefix(q.database, q.prefix)
	if err != nil {
		return nil, err
	}
	u := &usageScan{query: q, scanner: scanner{service: s, ctx: ctx, request: &kvv1.ScanRequest{Database: q.database}, prefix: prefix}}
	if keys, err := s.databaseSize(ctx, q.database); err != nil || keys == 0 {
		return u, err // an empty database may share its partition with many keys, which need not be scanned
	}
	u.start(t)
	return u, nil
}

// start positions the scan at the beginning of every partition.
func (u *usageScan) start(t *topology.Placement) {
	u.partitions, u.merges = nil, t.SlotMap.Merges()
	numbers := t.SlotMap.InOrder()
	if prefix := u.scanner.prefix; ring.IsSinglePartition(prefix) {
		numbers = []uint32{t.Partition(prefix)}
	}
	capacity := min(max(usageCapacity/len(numbers), minUsageCapacity), maxUsageCapacity)
	for _, n := range numbers {
		u.partitions = append(u.partitions, &partitionUsage{number: n, prefixes: prefixes.NewCounter(capacity)})
	}
}

// slowest returns the partition that has advanced the least, or nil if the scan is complete.
func (u *usageScan) slowest() *partitionUsage {
	if len(u.partitions) > 0 {
		p := slices.MinFunc(u.partitions, func(a, b *partitionUsage) int { return cmp.Compare(a.position, b.position) })
		if p.position < store.CursorEnd {
			return p
		}
	}
	return nil
}

// advance measures the next page of a partition. It omits the keys that the user may not list or measure.
func (u *usageScan) advance(p *partitionUsage) *connect.Error {
	s, ctx, q := u.scanner.service, u.scanner.ctx, u.query
	first := uint64(p.number) << command.CursorBits
	keys, next, err := u.scanner.page(scanPosition{cursor: command.StampCursor(first|p.position, u.merges)}, math.MaxUint64)
	if err != nil {
		return err
	}
	if t, ok := s.backend.Placement(); ok && t.SlotMap.Merges() != u.merges {
		u.start(t)
		return nil
	}
	stored := make([][]byte, len(keys))
	for i := range keys {
		stored[i] = keys[i].Key
	}
	sizes, err := s.sizesOf(ctx, stored)
	if err != nil {
		return err
	}
	for i, size := range sizes {
		if size != nil {
			p.keys, p.bytes = p.keys+1, p.bytes+uint64(*size)
			p.prefixes.Add(prefixes.Of(userKey(stored[i])[len(q.prefix):], q.separator, q.depth), 1, uint64(*size))
		}
	}
	p.position = store.CursorEnd
	if at := command.WithoutStamp(next.cursor); at > first && at < first+store.CursorEnd {
		p.position = at - first
	}
	return nil
}

// progress returns the totals so far, without prefixes.
func (u *usageScan) progress() UsageJSON {
	var line UsageJSON
	var left uint64
	for _, p := range u.partitions {
		line.Keys, line.Bytes, left = line.Keys+p.scale(p.keys), line.Bytes+p.scale(p.bytes), left+store.CursorEnd-p.position
	}
	line.Scanned = 1 - float64(left)/store.CursorEnd/float64(max(len(u.partitions), 1))
	return line
}

// result returns the totals and the largest prefixes.
func (u *usageScan) result() UsageJSON {
	line, all := u.progress(), prefixes.NewCounter(usageCapacity)
	line.Done = true
	for _, p := range u.partitions {
		line.Truncated = line.Truncated || !p.prefixes.IsExact()
		for _, e := range p.prefixes.Top(math.MaxInt) {
			all.Add([]byte(e.Prefix), p.scale(e.Count), p.scale(e.Weight))
		}
	}
	line.Truncated = line.Truncated || !all.IsExact()
	top := all.Top(u.query.limit + 1)
	line.Omitted = line.Truncated || len(top) > u.query.limit
	for _, e := range top[:min(len(top), u.query.limit)] {
		entry := PrefixUsageJSON{Keys: e.Count, Bytes: e.Weight}
		entry.Prefix, entry.PrefixBase64 = textOrBase64(slices.Concat(u.query.prefix, []byte(e.Prefix)))
		line.Prefixes = append(line.Prefixes, entry)
	}
	return line
}

// sizesOf returns the MEMORY USAGE of storage keys. A size is nil if the key does not exist or the user may not measure it.
func (s *service) sizesOf(ctx context.Context, keys [][]byte) ([]*int64, *connect.Error) {
	user, err := s.currentUser(ctx)
	if err != nil {
		return nil, err
	}
	calls := map[int]pendingCall{}
	for i, key := range keys {
		if database, name := splitKey(key); checkCommand(user, database, "memory", "usage", name) == nil {
			spec, args := redisCommand("memory", "usage", string(key))
			call := newCall(ctx, spec, args, 0)
			call.NoTouch = true // measuring a key must not protect it from eviction
			calls[i] = s.send(ctx, call)
		}
	}
	sizes := make([]*int64, len(keys))
	for i, call := range calls {
		reply, failed := call.wait()
		if failed != nil {
			err = failed
		} else if size, missing := operations.DecodeInt(reply); missing == nil {
			sizes[i] = &size
		}
	}
	return sizes, err
}
