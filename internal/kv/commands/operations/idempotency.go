package operations

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"hash/crc64"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// MaxOperations limits the number of operations in a write with an idempotency key. That bounds the stored reply, since a result
	// without a requested value holds at most a 20-digit number.
	MaxOperations = 10_000
	// maxIdempotentReplyBytes limits the total size of the values in the stored reply, per partition.
	maxIdempotentReplyBytes = 64 << 10

	// errKeyReused is the error for an idempotency key that was already used for a different write.
	errKeyReused = "KEYREUSED the idempotency key has been used for another write"
	// NoResult starts the error for a retry of a write whose reply has been dropped.
	NoResult    = "NORESULT"
	errNoResult = NoResult + " a write with this idempotency key has been executed, but its result is no longer stored: " +
		"read the key instead of retrying"
	// ErrIdempotentReplyTooLong is the error for a reply that is too long to store.
	ErrIdempotentReplyTooLong = "TOOLONG the requested values exceed 64 KiB in total, the limit for a write with an idempotency " +
		"key: request " +
		"fewer values"
)

// Idempotency identifies a write that must be executed at most once, however often it is sent.
type Idempotency struct {
	id          store.RequestID
	fingerprint store.Fingerprint
}

// NewIdempotency derives the identity of a write from the client's idempotency key and all of its operations. The parts of a
// cross-partition write share one identity.
func NewIdempotency(key string, ops []Op, atomic bool) *Idempotency {
	id := sha256.Sum256([]byte(key))
	fingerprint := sha256.New()
	fingerprint.Write([]byte{modeOf(atomic)})
	for i := range ops {
		o := &ops[i]
		for _, part := range [][]byte{o.Key, o.encode(), o.Value} {
			fingerprint.Write(binary.LittleEndian.AppendUint64(nil, uint64(len(part))))
			fingerprint.Write(part)
		}
	}
	return &Idempotency{id: store.RequestID(id[:]), fingerprint: store.Fingerprint(fingerprint.Sum(nil))}
}

// IdempotencyArgs returns the ID and the fingerprint of a write to one key, which parts describe.
func IdempotencyArgs(idempotencyKey string, parts ...[]byte) [][]byte {
	id, fingerprint := sha256.Sum256([]byte(idempotencyKey)), sha256.New()
	for _, part := range parts {
		fingerprint.Write(binary.LittleEndian.AppendUint64(nil, uint64(len(part))))
		fingerprint.Write(part)
	}
	return [][]byte{id[:len(store.RequestID{})], fingerprint.Sum(nil)[:len(store.Fingerprint{})]}
}

// writeOnce implements RINGKV.WRITEONCE mode id fingerprint (key operation value).... It is like RINGKV.WRITE, except
// that a request that the partition has already executed gets its stored reply.
func writeOnce(c *command.Context, args [][]byte, r *command.Reply) {
	atomic, ops, ok := decodeWrite(args[1], args[4:])
	if !ok || len(ops) > MaxOperations {
		r.Error(command.ErrSyntax)
		return
	}
	deduplicatePart(c, args[2], args[3], partOf(ops), r, func(answer *command.Reply) bool {
		if wantsValues(ops) && resultBytes(c, ops) > maxIdempotentReplyBytes {
			r.Error(ErrIdempotentReplyTooLong)
			return false
		}
		if args[1][0] == modeDryRun {
			dryRun(c, ops, r)
			return false
		}
		execute(c, ops, atomic, answer)
		return true
	})
}

// Deduplicate writes the stored reply for a request to r. If the request is new, it calls do to produce the reply and
// stores it. do returns false if it rejected the request instead.
func Deduplicate(c *command.Context, name, fingerprint []byte, r *command.Reply, do func(answer *command.Reply) bool) {
	deduplicatePart(c, name, fingerprint, 0, r, do)
}

var partTable = crc64.MakeTable(crc64.ECMA)

// partOf identifies the operations that a partition has got of a batch, in any layout.
func partOf(ops []Op) (part uint64) {
	for i := range ops {
		_, name := ring.ParseStoredKey(ops[i].Key)
		part = crc64.Update(part+uint64(len(name)), partTable, name)
	}
	return part
}

// deduplicatePart is Deduplicate for one partition's part of a request. After a split, a merge or a change of layout, a retry is divided
// differently, and a stored reply may belong to other operations. The second half of the stored fingerprint therefore includes the part.
func deduplicatePart(c *command.Context, name, fingerprint []byte, part uint64, r *command.Reply, do func(answer *command.Reply) bool) {
	if len(name) != len(store.RequestID{}) || len(fingerprint) != len(store.Fingerprint{}) {
		r.Error(command.ErrSyntax)
		return
	}
	const half = len(store.Fingerprint{}) / 2
	id, whole, ofPart := store.RequestID(name), store.Fingerprint(fingerprint), store.Fingerprint(fingerprint)
	if c.Allows(formats.RequestsByTime) {
		binary.LittleEndian.PutUint64(ofPart[half:], binary.LittleEndian.Uint64(whole[half:])^part)
	}
	if before, answer, found := c.Store.LookupReply(id, c.Now); found {
		switch {
		case before == ofPart, before == whole:
			r.Buf = append(r.Buf, answer...)
		case bytes.Equal(before[:half], whole[:half]):
			r.Error(errNoResult)
		default:
			r.Error(errKeyReused)
		}
		return
	}
	if c.Store.HasExecuted(id, c.Now) {
		r.Error(errNoResult)
		return
	}
	answer := command.Reply{Buf: c.Scratch()}
	if !do(&answer) {
		return
	}
	if c.Allows(formats.RequestsByTime) {
		c.Store.RecordRequest(id, ofPart, answer.Buf, c.Now)
	} else {
		c.Store.RecordReply(id, whole, answer.Buf, c.Now+store.RequestTTL.Milliseconds(), c.Now)
	}
	r.Buf = append(r.Buf, answer.Buf...)
	c.KeepScratch(answer.Buf)
}
