package twophase

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// RINGKV.SOURCES lock hash returns a partition's loaded scripts and function libraries, or a null array if they have that hash. Each
// metadata entry is two elements: its namespace followed by its name, and its value. lock is the key that locks the partition.
var sourcesSpec = fetchingSpec("ringkv.sources", 3, command.KeySpec{Begin: 1}, runSources)

var scriptNamespaces = []store.Namespace{store.Scripts, store.Libraries}

func hashScripts(st *store.Store) []byte {
	return binary.LittleEndian.AppendUint64(nil, st.HashNamespaces(scriptNamespaces...))
}

func runSources(c *command.Context, args [][]byte, r *command.Reply) {
	if bytes.Equal(args[2], hashScripts(c.Store)) {
		r.NullArray()
		return
	}
	r.Array(2 * (c.Store.MetadataCount(store.Scripts) + c.Store.MetadataCount(store.Libraries)))
	for _, ns := range scriptNamespaces {
		for name, value := range c.Store.AllMetadata(ns) {
			r.Bulk(append([]byte{byte(ns)}, name...))
			r.Bulk(value)
		}
	}
}

// StoredScripts is an immutable copy of the cluster's loaded scripts and function libraries. A nil pointer is a copy that was never
// fetched.
type StoredScripts struct {
	store *store.Store
	hash  []byte
}

// Refresh returns the request for a newer copy, which every partition has.
func (s *StoredScripts) Refresh(r *routing.Router, partition uint32) Request {
	var hash []byte
	if s != nil {
		hash = s.hash
	}
	return request(partition, sourcesSpec, nil, r.PartitionLockKey(partition), hash)
}

// Updated returns the current copy according to the reply to Refresh, or nil if the request has failed.
func (s *StoredScripts) Updated(reply []byte) *StoredScripts {
	if count, _, ok := command.ReplyHeader(reply, '*'); ok && count < 0 {
		return s
	}
	parts, ok := command.Elements(reply)
	if !ok {
		return nil
	}
	st := store.New(0)
	for ; len(parts) >= 2; parts = parts[2:] {
		key := command.BulkText(parts[0])
		if len(key) == 0 || !slices.Contains(scriptNamespaces, store.Namespace(key[0])) {
			return nil
		}
		st.PutMetadata(store.Namespace(key[0]), string(key[1:]), command.BulkText(parts[1]))
	}
	return &StoredScripts{st, hashScripts(st)}
}

// CopyTo adds the scripts and libraries to a store.
func (s *StoredScripts) CopyTo(to *store.Store) { to.CopyMetadata(s.store, scriptNamespaces...) }
