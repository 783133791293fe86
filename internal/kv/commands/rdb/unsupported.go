package rdb

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// RDB types of streams, and of values that the store does not support. Unsupported values are identified and skipped.
const (
	typeModule    = 7
	typeStream    = 15
	typeStream2   = 19
	typeStream3   = 21
	typePathHash  = 23 // Valkey
	typeSetTTL    = 24 // Valkey
	typeStream4   = 26
	typeStream5   = 27
	typeArray     = 28 // Redis 8.8
	streamIDBytes = 16

	// The compact hashes of Redis 8.10.
	typeCompactFirst, typeCompactLast = 29, 32
	// firstOpcode is greater than all value types and less than the opcodes that servers have added.
	firstOpcode = 200
)

// Function is the value of Entry.Unsupported for a function library.
const Function = "function"

// Release candidates of Redis 7.4 wrote hashes with expiring fields under these types. They differ from typeHashTTL and
// typeHashTTLListpack only in having no base time, so they decode the same with absoluteTimes as the base.
const (
	typeHashTTLRC         = 22
	typeHashTTLListpackRC = 23
	absoluteTimes         = "\x01\x00\x00\x00\x00\x00\x00\x00"
)

// releasedType maps the type of a release candidate to its successor.
func releasedType(id byte, valkey bool) (released byte, changed bool) {
	switch {
	case id == typeHashTTLRC && !valkey:
		return typeHashTTL, true
	case id == typeHashTTLListpackRC && !valkey:
		return typeHashTTLListpack, true
	}
	return id, false
}

// layoutOf returns the layout of a type. Redis and Valkey assign different meanings to types from 22 on.
func layoutOf(id byte, valkey bool) (layout, bool) {
	f, ok := layouts[id]
	return f, ok && (id < typeHashValkey || valkey == (id == typeHashValkey))
}

// unsupportedName returns the name of a type that the store does not support.
func unsupportedName(id byte, valkey bool) string {
	switch {
	case id == typeModule:
		return "module"
	case id == typeSetTTL && valkey:
		return "expiring-set"
	case id == typePathHash && valkey:
		return "path-hash"
	case id == typeArray && !valkey:
		return "array"
	}
	return "type-" + strconv.Itoa(int(id))
}

// readUnsupported skips a value of an unsupported type and returns an entry that describes it.
func (f *File) readUnsupported(id byte) (*Entry, error) {
	e := &f.entry
	switch e.Unsupported = unsupportedName(id, f.valkey); {
	case id == typeArray && !f.valkey:
		f.skipArray()
	case id == typeModule:
		f.skipModuleValue()
	case id == typeSetTTL && f.valkey:
		for n := f.length(f.byte()); n > 0 && !f.bad; n-- {
			f.skipString()
			f.take(8)
		}
	case id == typePathHash && f.valkey:
		for n := f.length(f.byte()); n > 0 && !f.bad; n-- {
			f.skipString()
			f.skipStrings(2 * f.length(f.byte()))
		}
	default:
		return nil, f.unknownTypeError(id)
	}
	if f.bad {
		return nil, f.fail("the " + e.Unsupported + " is malformed")
	}
	return e, nil
}

// skipArray skips a sparse array: the number of elements, an optional insert position, and for each element its index, a
// tag and its value.
func (r *reader) skipArray() {
	const text, integer, float, shortText = 0, 1, 2, 3
	elements := r.number()
	if r.number() != 0 {
		r.number()
	}
	for ; elements > 0 && !r.bad; elements-- {
		r.number()
		switch r.number() {
		case text, shortText:
			r.skipString()
		case integer, float:
			r.take(8)
		default:
			r.bad = true
		}
	}
}

func (r *reader) skipStrings(n uint64) {
	for ; n > 0 && !r.bad; n-- {
		r.skipString()
	}
}

// skipModuleValue skips a module value, which is a sequence of tagged items. It reports whether any is a string.
func (r *reader) skipModuleValue() (hasString bool) {
	for !r.bad {
		switch r.length(r.byte()) {
		case 0: // end marker
			return hasString
		case 1, 2:
			r.skipLengths(1)
		case 3:
			r.take(4)
		case 4:
			r.take(8)
		case 5:
			r.skipString()
			hasString = true
		default:
			r.bad = true
		}
	}
	return false
}

// skipKeyMeta skips the per-key module metadata of Redis 8.6.
func (r *reader) skipKeyMeta() {
	for n := r.length(r.byte()); n > 0 && !r.bad; n-- {
		r.take(4)
		r.skipModuleValue()
	}
}

// moduleName decodes the name in a module type ID, which consists of nine 6-bit characters followed by a 10-bit
// version.
func moduleName(id uint64) string {
	const characters = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"
	name := make([]byte, 9)
	id >>= 10
	for i := range name {
		name[len(name)-1-i] = characters[id&63]
		id >>= 6
	}
	return string(name)
}

// readStream reads a stream as a single entry, because its groups come last but are needed before its entries can be
// written.
func (f *File) readStream(id byte) (*Entry, error) {
	f.retainFrom = f.at()
	f.entry.MaxStringLen = f.skipStreamPacks()
	f.skipStreamState(id)
	if f.entry.Value, f.retainFrom = f.buf[f.retainFrom:f.at():f.at()], -1; f.bad { // not copied, since it can be large
		return nil, f.fail(fmt.Sprintf("the value of key %q is malformed", f.key))
	}
	return &f.entry, nil
}

// skipStreamPacks skips the entries of a stream and returns the length of the longest listpack.
func (r *reader) skipStreamPacks() (longest uint64) {
	for packs := r.number(); packs > 0 && !r.bad; packs-- {
		r.skipString()
		longest = max(longest, r.skipString())
	}
	return longest
}

// skipStreamState skips the data after a stream's entries: its metadata, its groups with their pending entries and,
// from typeStream4 on, the idempotency IDs of its producers. It reports whether the stream has state that
// typeStream3 cannot represent.
func (r *reader) skipStreamState(id byte) (needsRedis8 bool) {
	r.skipLengths(3) // length, last ID
	if id >= typeStream2 {
		r.skipLengths(5) // first ID, max deleted ID, entries added
	}
	for groups := r.length(r.byte()); groups > 0 && !r.bad; groups-- {
		needsRedis8 = r.skipGroup(id) || needsRedis8
	}
	if id < typeStream4 {
		return false
	}
	x, messages := r.idempotency()
	return needsRedis8 || x != keyspace.DefaultIdempotency || len(messages) > 0
}

// HasRedis8State reports whether the entry is a stream that has used XADD IDMP or has entries that XNACK released.
func (e *Entry) HasRedis8State() bool {
	if e.Kind != store.Stream || e.Type < typeStream4 || e.Value == nil {
		return false
	}
	r := &reader{rest: e.Value, isMeasuring: true}
	r.skipStreamPacks()
	return r.skipStreamState(e.Type)
}

// IsCompactHash reports whether the entry is a hash in an encoding of Redis 8.10 that this package cannot decode.
func (e *Entry) IsCompactHash() bool {
	return e.Unsupported != "" && e.Type >= typeCompactFirst && e.Type <= typeCompactLast
}

func (r *reader) skipGroup(id byte) (hasReleased bool) {
	r.skipString()
	r.skipLengths(2) // the last ID
	if id >= typeStream2 {
		r.skipLengths(1) // entries read
	}
	for n := r.length(r.byte()); n > 0 && !r.bad; n-- {
		r.take(streamIDBytes + 8)
		r.skipLengths(1)
	}
	for consumers := r.length(r.byte()); consumers > 0 && !r.bad; consumers-- {
		r.skipString()
		r.take(8)
		if id >= typeStream3 {
			r.take(8)
		}
		r.skipIDs()
	}
	return id >= typeStream5 && r.skipIDs() > 0
}

func (r *reader) skipIDs() (count uint64) {
	count = r.number()
	for n := count; n > 0 && !r.bad; n-- {
		r.take(streamIDBytes)
	}
	return count
}

// LibraryEntry returns the entry for a function library, taking its name from the first line of code.
func LibraryEntry(code []byte) *Entry {
	e := &Entry{Unsupported: Function, Code: code}
	line, _, _ := bytes.Cut(code, []byte("\n"))
	header, _ := command.SplitWords(nil, line)
	for _, word := range header {
		if option, name, _ := bytes.Cut(word, []byte("=")); command.Is(option, "NAME") {
			e.Key = name
		}
	}
	return e
}

// unknownTypeError returns the error for a type whose encoding is unknown, which makes the rest of the file unreadable.
func (f *File) unknownTypeError(id byte) error {
	writer := cmp.Or(f.aux["valkey-ver"], f.aux["redis-ver"])
	if id >= firstOpcode { // an opcode has no key
		return fmt.Errorf("the file has a record of type %d (%s, written by version %s): %w", id, f.Version(), writer, ErrUnknownType)
	}
	return fmt.Errorf("key %q has a value of type %d (%s, written by version %s): %w", f.key, id, f.Version(), writer, ErrUnknownType)
}

// ErrUnknownType is wrapped by the error for a file with a type from a newer server.
var ErrUnknownType = errors.New("unsupported type: this version reads files up to Redis 8.8 and Valkey 9.1")
