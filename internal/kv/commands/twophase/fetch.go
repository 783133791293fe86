package twophase

import (
	"encoding/binary"
	"maps"
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A coordinator fills its workspace with these reads. They ignore locks, including the coordinator's own, so they cannot
// deadlock. FETCH waits only for transactions that have ended; see LockSet.AfterPredecessors. What they return counts only after
// RINGKV.CHECK has confirmed it.
//
//	RINGKV.FETCH limit gate key [key ...]  the keys' records, without the values of strings longer than limit
//	RINGKV.NODES key version references    tree nodes of a collection, or a null array if the key has changed
//	RINGKV.LIST anchor pattern             like KEYS in a single-partition database
//	RINGKV.COUNT lock database             like DBSIZE; lock is the key that locks the partition
//	RINGKV.UNCHANGED program key [key ...] like RINGKV.EXEC for a program without commands: checks watched keys
//
// FETCH and NODES answer as many of the keys or references as fit into maxFetchReply, and at least one. All numbers in their
// arguments and replies are unsigned varints, apart from limit, gate and version.

const (
	maxFetchReply = 1 << 20
	// bytesPerElement converts a length to the number of elements that take as long to read; see Context.ShouldOffload.
	bytesPerElement = 256
)

var (
	fetchSpec     = newFetchSpec()
	nodesSpec     = fetchingSpec("ringkv.nodes", 4, command.KeySpec{Begin: 1}, runNodes)
	listSpec      = fetchingSpec("ringkv.list", 3, command.KeySpec{Begin: 1}, runList)
	countSpec     = fetchingSpec("ringkv.count", 3, command.KeySpec{Begin: 1}, runCount)
	unchangedSpec = fetchingSpec("ringkv.unchanged", -3, command.KeySpec{Begin: 2, Last: -1}, runUnchanged)
)

func newFetchSpec() *command.Spec {
	spec := fetchingSpec(command.FetchStep, -4, command.KeySpec{Begin: 3, Last: -1}, runFetch)
	spec.WaitsFor = isPredecessor
	return spec
}

func fetchingSpec(name string, arity int, keys command.KeySpec, run func(*command.Context, [][]byte, *command.Reply)) *command.Spec {
	keys.Flags, keys.Step = command.KeyRO, 1
	return &command.Spec{
		Name: name, Arity: arity, Format: formats.Workspaces, Flags: command.ReadOnly | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: []command.KeySpec{keys}, Run: run,
		CrossPartitionHooks: command.CrossPartitionHooks{Step: command.StepFetch},
	}
}

// Request is a command for one partition.
type Request struct {
	Partition uint32
	Spec      *command.Spec
	Args      [][]byte
}

func request(partition uint32, spec *command.Spec, keys [][]byte, args ...[]byte) Request {
	all := append(make([][]byte, 0, 1+len(args)+len(keys)), []byte(spec.Name))
	return Request{partition, spec, append(append(all, args...), keys...)}
}

// Record is the state of a key at its owner. The item may have expired.
type Record struct {
	store.Item
	// Length is the length of the value, which exceeds len(Item.Value) if the value was omitted.
	Length int
	// Seed and Revision come from the owner's store.
	Seed, Revision uint64
}

// IsOmitted reports whether the record lacks the value of a long string.
func (r *Record) IsOmitted() bool { return r.Length > len(r.Value) }

// Fetch returns the request for the records of keys. Pass its reply to ParseRecords.
func Fetch(partition uint32, keys [][]byte, limit int) Request {
	return request(partition, fetchSpec, keys, strconv.AppendInt(nil, int64(limit), 10), nil)
}

// runFetch replies with the seed and the revision, then for each key its version, which is 0 if it is missing, and otherwise
// followed by its kind, its expiry time, the length of its value, and the part of the value that is sent, after its length.
func runFetch(c *command.Context, args [][]byte, r *command.Reply) {
	limit, ok := command.ParseInt(args[1])
	if !ok {
		r.Error(command.ErrMalformedTxn)
		return
	}
	out := appendNumbers(nil, c.Store.Seed(), c.Store.Revision())
	for _, key := range args[3:] {
		it, _ := c.Store.Head(key)
		if it.IsCold() && (it.Kind != store.String || int64(it.Len()) <= limit) {
			it, _ = c.Store.Get(key)
		}
		if out = appendNumbers(out, it.Version); !it.Exists() {
			continue
		}
		sent := it.Value
		if it.Kind == store.String && int64(len(sent)) > limit {
			sent = nil
		}
		if c.ShouldOffload((len(out) + len(sent)) / bytesPerElement) {
			return
		}
		out = appendNumbers(out, uint64(it.Kind), uint64(it.ExpireAt), uint64(it.Len()), uint64(len(sent)))
		if len(out)+len(sent) >= maxFetchReply {
			replyUncharged(r, out, sent...) // a long string is copied only once
			return
		}
		out = append(out, sent...)
	}
	replyUncharged(r, out)
}

// replyUncharged adds a string that is exempt from the memory budget, so that a full node can still serve transactions that free
// memory. The coordinator charges what it receives, and asks for a long string only after it has reserved the memory.
func replyUncharged(r *command.Reply, text []byte, more ...byte) {
	length := len(text) + len(more)
	r.Buf = append(strconv.AppendInt(append(r.Buf, '$'), int64(length), 10), "\r\n"...)
	r.Buf = append(append(append(slices.Grow(r.Buf, length+len("\r\n")), text...), more...), "\r\n"...)
}

// ParseRecords decodes the reply to Fetch. The records alias it. It returns false if the reply is an error.
func ParseRecords(reply []byte) (records []Record, ok bool) {
	text, ok := command.Text(reply)
	d := decoder{rest: text, failed: !ok}
	seed, revision := d.number(), d.number()
	for d.more() {
		r := Record{Item: store.Item{Version: d.number()}, Seed: seed, Revision: revision}
		if r.Exists() {
			r.Kind, r.ExpireAt, r.Length = store.Kind(d.number()), int64(d.number()), int(d.number())
			r.Value = d.bytes()
		}
		records = append(records, r)
	}
	return records, !d.failed && len(records) > 0
}

// FetchNodes returns the request for tree nodes of the given version of a key. Pass its reply to ParseNodes.
func FetchNodes(partition uint32, key []byte, version uint64, refs []store.NodeRef) Request {
	var encoded []byte
	for _, ref := range refs {
		encoded = appendNumbers(encoded, uint64(ref.Tree), uint64(ref.Height), uint64(ref.Rank), uint64(ref.Count))
	}
	return request(partition, nodesSpec, nil, key, strconv.AppendUint(nil, version, 10), encoded)
}

// runNodes replies with the body of each node, after its length.
func runNodes(c *command.Context, args [][]byte, r *command.Reply) {
	it, _ := c.Store.Get(args[1])
	if version, ok := command.ParseInt(args[2]); !ok || uint64(version) != it.Version {
		r.NullArray()
		return
	}
	var out []byte
	for d := (decoder{rest: args[3]}); d.more() && len(out) < maxFetchReply; {
		ref := store.NodeRef{Tree: int(d.number()), Height: uint8(d.number()), Rank: uint32(d.number()), Count: uint32(d.number())}
		body, found := c.Store.NodeAt(it, ref)
		if !found { // the reference came from an earlier leader, whose tree has another shape
			r.NullArray()
			return
		}
		if c.ShouldOffload((len(out) + len(body)) / bytesPerElement) {
			return
		}
		out = append(appendNumbers(out, uint64(len(body))), body...)
	}
	replyUncharged(r, out)
}

// ParseNodes decodes the reply to FetchNodes. The bodies alias it. It returns false if the reply has no nodes.
func ParseNodes(reply []byte) (bodies [][]byte, ok bool) {
	text, ok := command.Text(reply)
	d := decoder{rest: text, failed: !ok}
	for d.more() {
		bodies = append(bodies, d.bytes())
	}
	return bodies, !d.failed && len(bodies) > 0
}

// List returns the request for the keys of a single-partition database that match a stored pattern. Its reply is like the reply to
// command.Table.ListKeys.
func List(r *routing.Router, pattern []byte) Request {
	database, local := ring.ParseStoredKey(pattern)
	anchor := ring.Anchor(database)
	return request(r.Partition(r.Slot(anchor)), listSpec, nil, anchor, local)
}

func runList(c *command.Context, args [][]byte, r *command.Reply) {
	spec, inside := command.InDatabase(ring.Database(args[1]), c.Table.Lookup([]byte("keys")), [][]byte{[]byte("keys"), args[2]})
	spec.Run(c, inside, r)
}

// Count returns the request for the number of keys that a database has in a partition. Its reply is an integer.
func Count(r *routing.Router, partition uint32, database int) Request {
	return request(partition, countSpec, nil, r.PartitionLockKey(partition), strconv.AppendInt(nil, int64(database), 10))
}

func runCount(c *command.Context, args [][]byte, r *command.Reply) {
	if database, ok := command.DatabaseArg(args[2], "", r); ok {
		r.Int(int64(c.Store.Database(database).Keys))
	}
}

// CheckWatched returns the requests that check watched keys. Their results are OK or Changed.
func CheckWatched(r *routing.Router, watched []command.Watched) (requests []Request) {
	groups, keys := map[uint32][]command.Watched{}, map[uint32][][]byte{}
	for _, w := range watched {
		p := r.Partition(r.Slot(w.Key))
		groups[p], keys[p] = append(groups[p], w), append(keys[p], w.Key)
	}
	for _, p := range slices.Sorted(maps.Keys(groups)) {
		requests = append(requests, request(p, unchangedSpec, keys[p], command.EncodeProgram(groups[p], nil)))
	}
	return requests
}

func runUnchanged(c *command.Context, args [][]byte, r *command.Reply) {
	switch p, ok := command.ParseProgram(args); {
	case !ok:
		r.Error(command.ErrMalformedTxn)
	case p.Unchanged(c):
		r.Array(0)
	default:
		r.NullArray()
	}
}

func appendNumbers(b []byte, numbers ...uint64) []byte {
	for _, n := range numbers {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

// decoder reads unsigned varints and length-prefixed strings. After a failure it returns zero values.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) more() bool { return len(d.rest) > 0 && !d.failed }

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if d.failed = d.failed || size <= 0; d.failed {
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) bytes() (b []byte) {
	n := d.number()
	if d.failed = d.failed || n > uint64(len(d.rest)); d.failed {
		return nil
	}
	b, d.rest = d.rest[:n:n], d.rest[n:]
	return b
}
