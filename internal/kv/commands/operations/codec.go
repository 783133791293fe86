package operations

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// OpKind is the type of an operation.
type OpKind uint8

// The operations.
const (
	OpGet OpKind = iota + 1
	OpPut
	OpDelete
	OpIncrement
)

// Op is one operation of RINGKV.WRITE. Its key and value are separate arguments. The other fields are encoded in the
// operation argument:
//
//	+------+-------+-----------+--------+
//	| kind | flags | ifVersion | number |   18 bytes, little endian
//	+------+-------+-----------+--------+
//
// number is the TTL of a Put in milliseconds (0 for none) or the delta of an Increment.
type Op struct {
	Kind       OpKind
	Key, Value []byte
	// IfVersion is the version that the key must have, if HasVersion is set.
	IfVersion  uint64
	HasVersion bool
	IfAbsent   bool // the key must not exist
	KeepTTL    bool
	Previous   bool // return the previous value in the result
	TTL        int64
	Delta      int64
}

// wantsValue reports whether the result includes the key's value.
func (o *Op) wantsValue() bool { return o.Previous || o.Kind == OpGet }

const opBytes = 18

const (
	opHasVersion = 1 << iota
	opIfAbsent
	opKeepTTL
	opPrevious
)

func (o *Op) encode() []byte {
	flags := byte(0)
	for _, f := range []struct {
		set  bool
		flag byte
	}{{o.HasVersion, opHasVersion}, {o.IfAbsent, opIfAbsent}, {o.KeepTTL, opKeepTTL}, {o.Previous, opPrevious}} {
		if f.set {
			flags |= f.flag
		}
	}
	number := o.TTL
	if o.Kind == OpIncrement {
		number = o.Delta
	}
	b := append(make([]byte, 0, opBytes), byte(o.Kind), flags)
	b = binary.LittleEndian.AppendUint64(b, o.IfVersion)
	return binary.LittleEndian.AppendUint64(b, uint64(number))
}

// decodeOp decodes the three arguments of an operation. It returns false if they are malformed.
func decodeOp(key, op, value []byte) (o Op, ok bool) {
	if len(op) != opBytes || OpKind(op[0]) < OpGet || OpKind(op[0]) > OpIncrement || op[1] >= opPrevious<<1 {
		return Op{}, false
	}
	flags, number := op[1], int64(binary.LittleEndian.Uint64(op[10:]))
	o = Op{
		Kind: OpKind(op[0]), Key: key, Value: value, IfVersion: binary.LittleEndian.Uint64(op[2:]),
		HasVersion: flags&opHasVersion != 0, IfAbsent: flags&opIfAbsent != 0, KeepTTL: flags&opKeepTTL != 0, Previous: flags&opPrevious != 0,
	}
	if o.Kind == OpIncrement {
		o.Delta = number
	} else {
		o.TTL = number
	}
	return o, o.TTL >= 0
}

// Modes of RINGKV.WRITE.
const (
	modeEach   = 'e' // operations succeed or fail independently
	modeAtomic = 'a' // all or none
	modeDryRun = 'q' // only check whether all operations would succeed
)

func modeOf(atomic bool) byte {
	if atomic {
		return modeAtomic
	}
	return modeEach
}

// WriteArgs returns the command that executes ops on the keys of one partition. If atomic is set, nothing is written
// unless every operation succeeds. If once is non-nil, nothing is written if the partition has already executed this
// write.
func WriteArgs(ops []Op, atomic bool, once *Idempotency) (*command.Spec, [][]byte) {
	spec, growing := deleteSpec, writeSpec
	args := append(make([][]byte, 0, 4+3*len(ops)), nil, []byte{modeOf(atomic)})
	if once != nil {
		spec, growing = deleteOnceSpec, writeOnceSpec
		args = append(args, once.id[:], once.fingerprint[:])
	}
	for i := range ops {
		o := &ops[i]
		if o.Kind == OpPut || o.Kind == OpIncrement {
			spec = growing
		}
		args = append(args, o.Key, o.encode(), o.Value)
	}
	args[0] = []byte(spec.Name)
	return spec, args
}

// decodeWrite decodes the mode and operations encoded by WriteArgs. It returns false if they are malformed.
func decodeWrite(mode []byte, args [][]byte) (atomic bool, ops []Op, ok bool) {
	if len(mode) != 1 || mode[0] != modeEach && mode[0] != modeAtomic && mode[0] != modeDryRun || len(args)%3 != 0 {
		return false, nil, false
	}
	ops = make([]Op, len(args)/3)
	for i := range ops {
		if ops[i], ok = decodeOp(args[3*i], args[3*i+1], args[3*i+2]); !ok {
			return false, nil, false
		}
	}
	return mode[0] != modeEach, ops, true
}

// OpStatus is the outcome of an operation.
type OpStatus uint8

// The statuses.
const (
	OpDone OpStatus = iota
	// OpConditionNotMet means that the key has a different version, which is in the result.
	OpConditionNotMet
	OpNotInteger
	OpOverflow
	// OpSkipped means that another operation of an atomic write failed.
	OpSkipped
	// OpWrongType means that the key has a different type, which is in the result.
	OpWrongType
	// OpIndexOutOfRange means that a list index is out of range.
	OpIndexOutOfRange
	// OpTooManyElements means that the collection would have too many elements.
	OpTooManyElements
	// OpReady means that the operation passed a dry run.
	OpReady
	// OpNoPath means that a path has no match in a document or, for a write, no parent.
	OpNoPath
)

// OpResult is the result of an operation. It is encoded as follows, with integers in little-endian order:
//
//	+--------+--------------+---------+-------------+----------+-------+
//	| status | type * 2     | version | itemVersion | expireAt | value |
//	|        |     + found  |         |             |          |       |
//	+--------+--------------+---------+-------------+----------+-------+
//	    1           1            8           8            8        rest
type OpResult struct {
	Status OpStatus
	// Found reports whether the key existed before the operation.
	Found bool
	// Type is the type of the key's value before the operation.
	Type store.Kind
	// Version is the new version after a Put or an Increment. If a condition failed, it is the key's current version,
	// or 0.
	Version uint64
	// Value, ItemVersion and ExpireAt describe the value that a Get read, the value that an Increment produced, or the
	// previous value if it was requested. For a collection, Value is encoded for DecodeElements, and for a document it is the text.
	Value       []byte
	ItemVersion uint64
	ExpireAt    int64
}

const opResultHeader = 26

var errBadResult = errors.New("malformed operation result")

func (o *OpResult) append(r *command.Reply) {
	head := o.head()
	r.BulkOf(head[:], o.Value)
}

// Reply adds an array of only this result.
func (o *OpResult) Reply(r *command.Reply) {
	head := o.head()
	r.Array(1)
	r.BulkOf(head[:], o.Value)
}

// ReplyFrom is like Reply for a value that continues with n bytes from write; see command.Reply.BulkFrom.
func (o *OpResult) ReplyFrom(r *command.Reply, n int, write func(dst []byte) []byte) {
	head := o.head()
	r.Array(1)
	r.BulkFrom(len(head)+len(o.Value)+n, func(dst []byte) []byte {
		dst = append(dst, head[:]...)
		return write(append(dst, o.Value...))
	})
}

// head encodes everything but the value.
func (o *OpResult) head() (head [opResultHeader]byte) {
	head[0], head[1] = byte(o.Status), byte(o.Type)<<1
	if o.Found {
		head[1] |= 1
	}
	binary.LittleEndian.PutUint64(head[2:], o.Version)
	binary.LittleEndian.PutUint64(head[10:], o.ItemVersion)
	binary.LittleEndian.PutUint64(head[18:], uint64(o.ExpireAt))
	return head
}

func decodeResult(b []byte) (OpResult, error) {
	if len(b) < opResultHeader || b[0] > byte(OpNoPath) || b[1]>>1 >= store.NumKinds {
		return OpResult{}, errBadResult
	}
	return OpResult{
		Status: OpStatus(b[0]), Found: b[1]&1 != 0, Type: store.Kind(b[1] >> 1),
		Version:     binary.LittleEndian.Uint64(b[2:]),
		ItemVersion: binary.LittleEndian.Uint64(b[10:]),
		ExpireAt:    int64(binary.LittleEndian.Uint64(b[18:])),
		Value:       b[opResultHeader:],
	}, nil
}

// DecodeResults decodes a successful reply to RINGKV.READ or RINGKV.WRITE. The values alias reply.
func DecodeResults(reply []byte) ([]OpResult, error) {
	elements, err := decodeStrings(reply)
	if err != nil {
		return nil, err
	}
	out := make([]OpResult, len(elements))
	for i, e := range elements {
		if out[i], err = decodeResult(e); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// decodeStrings decodes an array of bulk strings, which alias reply.
func decodeStrings(reply []byte) ([][]byte, error) {
	n, rest, ok := command.ReplyHeader(reply, '*')
	if !ok || n < 0 || n > int64(len(rest)) {
		return nil, fmt.Errorf("expected an array: %w", errBadResult)
	}
	out := make([][]byte, 0, n)
	for range n {
		length, body, ok := command.ReplyHeader(rest, '$')
		if !ok || length < 0 || length > int64(len(body))-2 {
			return nil, fmt.Errorf("element %d of %d: %w", len(out), n, errBadResult)
		}
		out = append(out, body[:length:length])
		rest = body[length+2:]
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%d unexpected bytes after the array: %w", len(rest), errBadResult)
	}
	return out, nil
}

// DecodeInt decodes an integer reply.
func DecodeInt(reply []byte) (int64, error) {
	n, rest, ok := command.ReplyHeader(reply, ':')
	if !ok || len(rest) > 0 {
		return 0, fmt.Errorf("expected an integer: %w", errBadResult)
	}
	return n, nil
}
