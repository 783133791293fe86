package twophase

import (
	"slices"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A large value travels to its partition in blocks, between the locks and the commit:
//
//	RINGKV.RANGE key version range     reads a block of elements or bytes, or the size of the value; a null array if the key has changed
//	RINGKV.STAGE part key block        in the program of a LOCK of the key: adds the block to a staged value; see store.Staging
//	RINGKV.UNSTAGE header key events   like RINGKV.STORE: assigns the staged value to the key
//
// Unlocking a key discards what is still staged for it. Because each block is a LOCK, it is refused while a backup or a split waits,
// and point-in-time recovery includes the commit only if it includes all blocks.
var (
	rangeSpec = fetchingSpec("ringkv.range", 4, command.KeySpec{Begin: 1}, runRange)
	stageSpec = &command.Spec{
		Name: "ringkv.stage", Arity: 4, Format: formats.Workspaces, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: command.KeyAt(2, command.KeyRO), Run: runStage,
	}
	unstageSpec = &command.Spec{
		Name: "ringkv.unstage", Arity: 4, Format: formats.Workspaces, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.Key, KeySpecs: command.KeyAt(2, command.KeyOW|command.KeyUpdate), Run: runUnstage,
	}
)

// FetchRange returns the request for the first elements of a piece, up to about limit bytes. Pass its reply to ParseRange.
func FetchRange(partition uint32, version uint64, p store.Piece, limit int) Request {
	encoded := appendNumbers(nil, uint64(p.Tree), uint64(p.Rank), uint64(p.Count), uint64(limit))
	return request(partition, rangeSpec, nil, p.Owner, strconv.AppendUint(nil, version, 10), encoded)
}

// ParseRange decodes the reply to FetchRange. The block aliases it. It returns false if the reply has no elements.
func ParseRange(kind store.Kind, reply []byte) (block []byte, elements uint32, ok bool) {
	block, ok = command.Text(reply)
	if elements = uint32(len(block)); kind != store.String {
		elements = store.CountElements(block)
	}
	return block, elements, ok && elements > 0
}

// FetchSize returns the request for the approximate size of the given version of a key. Its reply is an integer.
func FetchSize(partition uint32, key []byte, version uint64) Request {
	return request(partition, rangeSpec, nil, key, strconv.AppendUint(nil, version, 10), nil)
}

func runRange(c *command.Context, args [][]byte, r *command.Reply) {
	it, _ := c.Store.Get(args[1])
	if version, ok := command.ParseInt(args[2]); !ok || uint64(version) != it.Version || !it.Exists() {
		r.NullArray()
		return
	}
	if len(args[3]) == 0 {
		r.Int(c.Store.SizeOf(args[1], it))
		return
	}
	d := decoder{rest: args[3]}
	n, rank, count, limit := int(d.number()), uint32(d.number()), uint32(d.number()), int(min(d.number(), maxFetchReply))
	if c.ShouldOffload(limit / bytesPerElement) {
		return
	}
	if block, ok := c.Store.AppendRange(nil, it, n, rank, count, limit); ok && !d.failed {
		replyUncharged(r, block)
	} else {
		r.Error(command.ErrMalformedTxn)
	}
}

// Stage returns the request that adds a block to a value for a locked key. Pass its reply to IsStaged. If it fails, the transaction
// must not commit, and it must not be sent again.
func (s *LockSet) Stage(partition uint32, key []byte, part store.StagedPart, block []byte) Request {
	if !s.Has(key) { // the lock on the partition covers it, but the value is staged under its own
		s.has[string(key)], s.keys[partition] = struct{}{}, append(s.keys[partition], key)
	}
	encoded := appendNumbers(nil, uint64(part.Value), uint64(part.Kind), uint64(part.Tree))
	return s.relock(partition, AppendCommand(nil, [][]byte{[]byte(stageSpec.Name), encoded, key, block}), key)
}

// IsStaged reports whether the result of Stage is a success.
func IsStaged(r Result) bool { return string(CheckReply(r.Reply)) == "+OK\r\n" }

// Renew returns requests for the participants that get none of the others. They do nothing, but fail if a participant waits for the
// transaction to end.
func (s *LockSet) Renew(others []Request) (requests []Request) {
	for _, partition := range s.partitions() {
		if !slices.ContainsFunc(others, func(r Request) bool { return r.Partition == partition }) {
			requests = append(requests, s.relock(partition, nil))
		}
	}
	return requests
}

// relock returns a LOCK of keys that the transaction has already locked.
func (s *LockSet) relock(partition uint32, commands []byte, keys ...[]byte) Request {
	s.lock.WaitDie = true
	return request(partition, stepSpecs[command.StepLock][0], append(s.keys[partition][:1:1], keys...),
		s.lock.ID, s.lock.Info(), command.EncodeProgram(nil, commands))
}

func runStage(c *command.Context, args [][]byte, r *command.Reply) {
	d := decoder{rest: args[1]}
	part := store.StagedPart{Value: uint32(d.number()), Kind: store.Kind(d.number()), Tree: uint8(d.number())}
	if d.failed || c.Store.Staging.Stage([]byte(command.LockName(args[2])), part, args[3]) != nil {
		r.Error(command.ErrMalformedTxn)
		return
	}
	r.OK()
}

// Unstage returns the command that assigns a staged value to key, and emits events.
func Unstage(key []byte, number uint32, value *store.Outgoing, events []byte) [][]byte {
	header := append(appendNumbers(nil, uint64(number), uint64(value.Kind), uint64(value.ExpireAt)), value.Header...)
	return [][]byte{[]byte(unstageSpec.Name), header, key, events}
}

func runUnstage(c *command.Context, args [][]byte, r *command.Reply) {
	if !unstage(c.Store, args[2], args) {
		r.Error(command.ErrMalformedTxn)
		return
	}
	r.OK()
}

// unstage executes a RINGKV.UNSTAGE whose value was staged under the given lock name.
func unstage(st *store.Store, staged []byte, args [][]byte) bool {
	d := decoder{rest: args[1]}
	number, kind, expireAt := uint32(d.number()), store.Kind(d.number()), int64(d.number())
	return !d.failed && st.Staging.Unstage(staged, args[2], number, kind, d.rest, expireAt) == nil
}
