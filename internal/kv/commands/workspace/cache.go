package workspace

import (
	"bytes"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// shortString is the length up to which a string is fetched even if no command is known to need its value.
	shortString = 1 << 10
	// longString is the length above which a string is fetched alone, after its memory has been reserved.
	longString = 64 << 10
	// recordOverhead approximates the memory that a fetched key takes besides its name and value.
	recordOverhead = 256
	// maxNodeCache is the size up to which a Cache takes tree nodes.
	maxNodeCache = 128 << 10
)

// Cluster is a workspace's access to the partitions. Its methods may block.
type Cluster interface {
	// Read sends requests in parallel and returns their results.
	Read(...twophase.Request) []twophase.Result
	// Keys returns the reply to KEYS pattern.
	Keys(pattern []byte) twophase.Result
	// Scan returns the reply to a client's SCAN.
	Scan(args [][]byte) twophase.Result
	// Reserve raises the memory reserved for the workspace to the given total, and reports whether that was possible.
	Reserve(Memory) bool
	// CopyScripts copies the cluster's scripts and functions into a store, or returns a *Failure.
	CopyScripts(*store.Store) error
	// CopySettings copies the cluster's settings into a store.
	CopySettings(*store.Store)
	// Await runs a function that may block.
	Await(func())
}

// Memory is what a workspace needs, in bytes.
type Memory struct {
	// Data covers the fetched keys, the store, and the copies of the writes until they are committed.
	Data int64
	// Script is the estimated working memory of the running script.
	Script int64
	// Growth is what the writes add to the partitions. It is included in Data.
	Growth int64
	// Replicated is what the commit takes on a node that replicates all participants: the copies of the writes, and their growth.
	Replicated int64
}

// Cache holds the records fetched for a transaction. It outlives an execution, so that the next one fetches only what has changed.
// The zero value is empty.
type Cache struct {
	records map[string]*twophase.Record
	nodes   map[string]map[store.NodeRef][]byte // by key; only nodes that were fetched alone
	bytes   int64
	counts  map[int]int64 // of the keys in a database; see Transaction.Exclusive
}

// Check returns the check of those keys that the cache holds, for a transaction that runs at the given time.
func (c *Cache) Check(keys [][]byte, now int64) *twophase.Check {
	check := twophase.NewCheck(now)
	for _, key := range keys {
		if r := c.records[string(key)]; r != nil {
			check.Add(key, r)
		}
	}
	return check
}

// Drop removes keys that have changed.
func (c *Cache) Drop(keys ...[]byte) {
	for _, key := range keys {
		if r := c.records[string(key)]; r != nil {
			c.bytes -= recordBytes(key, r)
			delete(c.records, string(key))
		}
		for _, body := range c.nodes[string(key)] {
			c.bytes -= int64(len(body))
		}
		delete(c.nodes, string(key))
	}
}

func (c *Cache) put(key []byte, r *twophase.Record) {
	if c.Drop(key); c.records == nil {
		c.records, c.nodes = map[string]*twophase.Record{}, map[string]map[store.NodeRef][]byte{}
	}
	c.records[string(key)] = r
	c.bytes += recordBytes(key, r)
}

func (c *Cache) putNode(key []byte, ref store.NodeRef, body []byte) {
	if c.bytes+int64(len(body)) > maxNodeCache {
		return
	}
	if c.nodes[string(key)] == nil {
		c.nodes[string(key)] = map[store.NodeRef][]byte{}
	}
	c.nodes[string(key)][ref] = body
	c.bytes += int64(len(body))
}

func recordBytes(key []byte, r *twophase.Record) int64 {
	return int64(recordOverhead + len(key) + len(r.Value))
}

// ByPartition groups keys by partition, and returns the partitions in ascending order.
func ByPartition(router *routing.Router, keys [][]byte) (partitions []uint32, groups map[uint32][][]byte) {
	groups = map[uint32][][]byte{}
	for _, key := range keys {
		p := router.Partition(router.Slot(key))
		groups[p] = append(groups[p], key)
	}
	return slices.Sorted(maps.Keys(groups)), groups
}

// fetch makes the cache hold the records of keys, with the values of strings up to limit.
func (x *execution) fetch(keys [][]byte, limit int) {
	for {
		var missing [][]byte
		for _, key := range keys {
			if r := x.Cache.records[string(key)]; r == nil || r.IsOmitted() && r.Length <= limit {
				missing = append(missing, key)
			}
		}
		if keys = missing; len(keys) == 0 {
			return
		}
		partitions, groups := ByPartition(x.Router, keys)
		requests := make([]twophase.Request, len(partitions))
		for i, p := range partitions {
			requests[i] = twophase.Fetch(p, groups[p], limit)
		}
		for i, r := range x.Cluster.Read(requests...) {
			records, ok := twophase.ParseRecords(r.Reply)
			if asked := groups[partitions[i]]; ok && len(records) <= len(asked) {
				x.receive(asked, records)
			} else {
				x.fail(r)
			}
		}
		x.reserve(0)
	}
}

func (x *execution) receive(keys [][]byte, records []twophase.Record) {
	for i := range records {
		key, r := keys[i], &records[i]
		if old := x.Cache.records[string(key)]; old != nil && old.Version != r.Version { // only its value was wanted
			x.Cache.Drop(key)
			x.stop(ErrStale)
		}
		r.Value = bytes.Clone(r.Value) // do not retain the whole reply
		x.Cache.put(key, r)
	}
}

// fetchValues makes the cache hold the records of keys with their whole values.
func (x *execution) fetchValues(keys [][]byte) {
	x.fetch(keys, longString)
	for _, key := range keys {
		if r := x.Cache.records[string(key)]; r.IsOmitted() {
			const copies = 3 // the reply, the cache and the store
			x.reserve(copies * int64(r.Length))
			x.fetch([][]byte{key}, r.Length)
		}
	}
}

// fetchNodes implements store.NodeLoader.
func (x *execution) fetchNodes(key []byte, refs []store.NodeRef) [][]byte {
	x.reserve(0)
	if body := x.Cache.nodes[string(key)][refs[0]]; body != nil {
		return [][]byte{body}
	}
	isScan := len(refs) > 1
	if isScan && x.probe != nil && x.probe.speculative {
		x.stop(errProbed)
	}
	version := x.Cache.records[string(key)].Version
	r := x.Cluster.Read(twophase.FetchNodes(x.partitionOf(key), key, version, refs))[0]
	bodies, ok := twophase.ParseNodes(r.Reply)
	x.requireCurrent(key, r, ok && len(bodies) <= len(refs))
	if !isScan {
		x.Cache.putNode(key, refs[0], bodies[0])
	}
	return bodies
}

// requireCurrent stops the execution unless the request for a part of a key has succeeded.
func (x *execution) requireCurrent(key []byte, r twophase.Result, parsed bool) {
	switch {
	case r.Status == twophase.Changed:
		x.Cache.Drop(key)
		x.stop(ErrStale)
	case !parsed:
		x.fail(r)
	}
}

// reserve accounts for the memory in use, plus more bytes.
func (x *execution) reserve(more int64) { x.reserveGrowing(more, 0) }

// reserveGrowing is like reserve before a write is recorded that adds growth bytes.
func (x *execution) reserveGrowing(more, growth int64) {
	inline := x.inlineBytes()
	copies, growth := logCopies*(inline+x.log.blockBytes)+(x.log.bytes-inline)+x.log.stringBytes, x.log.growth+growth
	data := x.Cache.bytes + x.all.nameBytes + x.store.Bytes() + x.messageBytes + copies + more
	if !x.Cluster.Reserve(Memory{Data: data, Script: x.scriptBytes, Growth: growth, Replicated: copies + growth}) {
		x.stop(ErrNoMemory)
	}
	x.reserved = x.store.Bytes() + more
}

func (x *execution) reserveMessages(messages []command.Message) {
	const copies = 4 // in the script, the outcome, the backlog for other nodes and a request to them
	for _, m := range messages {
		x.messageBytes += copies * int64(len(m.Channel)+len(m.Text))
	}
	if len(messages) > 0 {
		x.reserve(0)
	}
}

// ReserveWork implements lua.Budget. Unlike a write in a partition, a script in a workspace can start again when there is memory.
func (x *execution) ReserveWork(more, _ int64) bool {
	x.scriptBytes += more
	x.reserve(0)
	return true
}

func (x *execution) partitionOf(key []byte) uint32 { return x.Router.Partition(x.Router.Slot(key)) }
