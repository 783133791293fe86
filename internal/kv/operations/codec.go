package operations

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/store"
)

// OpKind is what an operation does.
type OpKind uint8

// The operations.
const (
	OpGet OpKind = iota + 1
	OpPut
	OpDelete
	OpIncrement
)

// Op is one operation of RINGKV.WRITE. Its key and value are arguments of their own;
// the rest is the operation argument:
//
//	+------+-------+-----------+--------+
//	| kind | flags | ifVersion | number |   18 bytes, little endian
//	+------+-------+-----------+--------+
//
// number is the time to live of a Put in milliseconds (0: for ever) or what an
// Increment adds.
type Op struct {
	Kind       OpKind
	Key, Value []byte
	// IfVersion is the version that the key must have, if HasVersion is set.
	IfVersion  uint64
	HasVersion bool
	IfAbsent   bool // the key must not be there
	KeepTTL    bool
	Previous   bool // the result tells what the key held before
	TTL        int64
	Delta      int64
}

// wantsValue tells whether the result holds the key's value.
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

// decodeOp reads the three arguments of an operation. It returns false for what
// encode does not make.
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
	modeEach   = 'e' // every operation for itself
	modeAtomic = 'a' // all or none
	modeAsk    = 'q' // none: whether all could be
)

func modeOf(atomic bool) byte {
	if atomic {
		return modeAtomic
	}
	return modeEach
}

// WriteArgs makes the arguments of a write of ops on keys of one partition. If atomic
// is set nothing is written unless every operation can be. If once is not nil nothing is
// written either if the partition remembers that write.
func WriteArgs(ops []Op, atomic bool, once *Once) (*command.Spec, [][]byte) {
	spec, growing := deleteSpec, writeSpec
	args := append(make([][]byte, 0, 4+3*len(ops)), nil, []byte{modeOf(atomic)})
	if once != nil {
		spec, growing = deleteOnceSpec, writeOnceSpec
		args = append(args, once.id[:], once.asked[:])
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

// decodeWrite reads the mode and the operations of a write. It returns false for what
// WriteArgs does not make.
func decodeWrite(mode []byte, args [][]byte) (atomic bool, ops []Op, ok bool) {
	if len(mode) != 1 || mode[0] != modeEach && mode[0] != modeAtomic && mode[0] != modeAsk || len(args)%3 != 0 {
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

// OpStatus says how an operation ended.
type OpStatus uint8

// The statuses.
const (
	OpDone OpStatus = iota
	// OpConditionNotMet: the key has another version, which the result tells.
	OpConditionNotMet
	OpNotInteger
	OpOverflow
	// OpSkipped: another operation of an atomic write failed.
	OpSkipped
	// OpWrongType: the key holds something else than the operation is for, which the result tells.
	OpWrongType
	// OpNoSuchPlace: the list is not that long.
	OpNoSuchPlace
	// OpNoRoom: the key would have too many elements.
	OpNoRoom
	// OpReady: it was only asked whether the operation could be executed.
	OpReady
)

// OpResult is what an operation gives:
//
//	+--------+--------------+---------+-------------+----------+-------+
//	| status | type * 2     | version | itemVersion | expireAt | value |
//	|        |     + found  |         |             |          |       |
//	+--------+--------------+---------+-------------+----------+-------+
//	    1           1            8           8            8        rest
//
// little endian.
type OpResult struct {
	Status OpStatus
	// Found tells whether the key was there: before the operation, for writes.
	Found bool
	// Type is that of what the key holds, or held before a write.
	Type store.Kind
	// Version is the new version after a Put or an Increment, and the one that the
	// key has, or 0, when a condition was not met.
	Version uint64
	// Value, ItemVersion and ExpireAt are what a Get found, what an Increment made,
	// or what the key held before, if that was asked for. Elements are in Value as
	// DecodeElements reads them.
	Value       []byte
	ItemVersion uint64
	ExpireAt    int64
}

const opResultHeader = 26

var errBadResult = errors.New("malformed operation result")

func (o *OpResult) append(r *command.Reply) {
	var head [opResultHeader]byte
	head[0], head[1] = byte(o.Status), byte(o.Type)<<1
	if o.Found {
		head[1] |= 1
	}
	binary.LittleEndian.PutUint64(head[2:], o.Version)
	binary.LittleEndian.PutUint64(head[10:], o.ItemVersion)
	binary.LittleEndian.PutUint64(head[18:], uint64(o.ExpireAt))
	r.BulkOf(head[:], o.Value)
}

func decodeResult(b []byte) (OpResult, error) {
	if len(b) < opResultHeader || b[0] > byte(OpReady) || b[1]>>1 > byte(store.Stream) {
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

// DecodeResults reads the reply of RINGKV.READ or RINGKV.WRITE, which is no error.
// The values alias it.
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

// decodeStrings reads an array of strings, which alias it.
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

// DecodeInt reads a reply that is one integer.
func DecodeInt(reply []byte) (int64, error) {
	n, rest, ok := command.ReplyHeader(reply, ':')
	if !ok || len(rest) > 0 {
		return 0, fmt.Errorf("expected an integer: %w", errBadResult)
	}
	return n, nil
}
