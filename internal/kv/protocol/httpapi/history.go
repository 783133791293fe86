package httpapi

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// HistoryBackend is a Backend that supports point-in-time reads from its cluster's backups.
type HistoryBackend interface {
	// At returns the cluster's state at the given time. The error is a *cluster.BackupProblem if no backup covers that
	// time.
	At(ctx context.Context, at cluster.Millis) (HistoricalView, error)
}

// HistoricalView is the state of a cluster at an earlier time.
type HistoricalView interface {
	// SlotMap returns the assignment of slots to partitions at that time.
	SlotMap() *ring.SlotMap
	// Layout reports which databases were single-partition.
	Layout() ring.Layout
	// WithStore calls look with the partition's contents, which may lack the keys whose names in their databases do not begin with prefix.
	// The store is read-only and valid only until look returns.
	WithStore(ctx context.Context, partition uint32, prefix string, look func(*store.Store)) error
}

// historyPath is the prefix for point-in-time reads: /v1/past/2026-12-21T14:03:00Z/keys/{key} returns what
// /v1/keys/{key} held at that time. The caller's current permissions apply.
const historyPath = "/v1/past/"

// serveHistory serves a point-in-time read.
func (h *restHandler) serveHistory(w http.ResponseWriter, r *http.Request) {
	history, ok := h.service.backend.(HistoryBackend)
	timestamp, path, _ := strings.Cut(strings.TrimPrefix(r.URL.EscapedPath(), historyPath), "/")
	timestamp, err := url.PathUnescape(timestamp)
	at, timeErr := time.Parse(time.RFC3339, timestamp)
	path = "/v1/" + path
	unescaped, pathErr := url.PathUnescape(path)
	switch {
	case !ok:
		writeError(w, invalid("historical reads require backups, which this node does not have"))
		return
	case errors.Join(err, timeErr, pathErr) != nil:
		writeError(w, invalid("%s must be followed by a timestamp such as 2026-12-21T14:03:00Z, and then keys or elements", historyPath))
		return
	case path != keysPath && path != functionsResource && path != indexesResource &&
		!strings.HasPrefix(path, keysPath+"/") && !strings.HasPrefix(path, elementsPath+"/"):
		writeError(w, invalid("historical reads support only keys, elements, functions and indexes"))
		return
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		methodNotAllowed(w, r, "GET, HEAD")
		return
	}
	historical := &service{
		backend: &historicalBackend{Backend: h.service.backend, history: history, ctx: r.Context(), at: cluster.MillisOf(at)},
		access:  h.service.access, audit: h.service.audit, stopping: h.service.stopping,
	}
	r = r.Clone(r.Context())
	r.URL.Path, r.URL.RawPath = unescaped, path
	(&restHandler{service: historical}).ServeHTTP(w, r)
}

// historicalBackend executes one request's already authorized reads against historical partitions.
type historicalBackend struct {
	Backend
	history HistoryBackend
	ctx     context.Context
	at      cluster.Millis
}

// Layout implements Backend. If the history is unavailable it returns a default, and Submit reports the error.
func (b *historicalBackend) Layout() ring.Layout {
	past, err := b.history.At(b.ctx, b.at)
	if err != nil {
		return ring.Spread
	}
	return past.Layout()
}

// Submit implements Backend.
func (b *historicalBackend) Submit(calls []*command.Call) {
	go func() {
		for _, c := range calls {
			b.run(c)
		}
	}()
}

func (b *historicalBackend) run(c *command.Call) {
	past, err := b.history.At(b.ctx, b.at)
	if err != nil {
		c.Fail("ERR " + err.Error())
		return
	}
	slotMap := past.SlotMap()
	partitions, owners := len(slotMap.Ranges), ring.Owners(slotMap.Ranges)
	router := routing.Router{
		Partitions: uint32(partitions), Databases: past.Layout(), Slot: ring.Slot,
		Partition: func(slot uint16) uint32 { return uint32(owners[slot]) },
	}
	if slotMap.Partitions() < partitions {
		router.SlotMap = slotMap
	}
	parts := router.Route(nil, c)
	routing.Gather(c, parts)
	for _, part := range parts {
		run := func(s *store.Store) {
			part.Call.Run(&command.Context{
				Store: s, Now: int64(b.at), Partition: part.Partition, Partitions: uint32(partitions), Databases: past.Layout(),
			})
		}
		if prefix := scanPrefix(c); ring.IsSinglePartition(prefix) && router.Partition(ring.Slot(prefix)) != part.Partition {
			empty := store.New(0) // the database is in another partition, so this one need not be downloaded
			empty.Slots.Set(slotMap.Ranges[part.Partition], 0)
			run(empty)
		} else if err := past.WithStore(b.ctx, part.Partition, namePrefix(c), run); err != nil {
			part.Call.Fail("ERR " + err.Error())
			continue
		}
		part.Call.Finish()
	}
}

// namePrefix returns a prefix of the names of all keys that a call can read.
func namePrefix(c *command.Call) string {
	stored := scanPrefix(c)
	keys := c.Spec.KeyArgs(c.Args)
	if c.Spec.Scope == command.Keys && len(keys) == 1 {
		stored = c.Args[keys[0].Index]
	}
	_, name := ring.ParseStoredKey(stored)
	return string(name)
}

// scanPrefix returns the stored prefix of a scan, or nil for another call.
func scanPrefix(c *command.Call) []byte {
	if scan, _ := operations.ScanArgs(0, nil, 0, 0); c.Spec != scan {
		return nil
	}
	return c.Args[2]
}

// now is the time at which reads are executed.
func (s *service) now() time.Time {
	if past, ok := s.backend.(*historicalBackend); ok {
		return time.UnixMilli(int64(past.at))
	}
	return time.Now()
}
