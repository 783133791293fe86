// Package batch encodes and decodes the entries of the log. It knows no command: package command gives them their meaning.
//
// A batch is the payload of one log entry: the commands that a leader proposed together.
//
//	+--------+----------+--------+---------+
//	| format | proposer |  seq   |   now   |   header, 25 bytes, little endian
//	+--------+----------+--------+---------+
//	| argc | len | arg | len | arg | ... |     per command; argc and len are
//	+------+-----+-----+-----+-----+-----+     unsigned varints, argc at least 1
//
// The commands extend to the end of the payload. All formats share this layout, but see Compress. A
// version that does not support a batch's format stops before the batch rather than diverge from the other replicas.
package batch

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

const headerSize = 1 + 8 + 8 + 8

// ErrMalformed is wrapped by errors that report a malformed batch.
var ErrMalformed = errors.New("malformed command batch")

// ErrUnsupportedFormat is wrapped by the error that Decode returns for a batch written by a newer version.
var ErrUnsupportedFormat = errors.New("written by a newer version")

// AppendHeader starts a batch of format 1. proposer and seq identify the batch to the replica that waits for it.
// nowMs is the time at which its commands run, in milliseconds since the Unix epoch.
func AppendHeader(dst []byte, proposer, seq uint64, nowMs int64) []byte {
	dst = append(dst, 1)
	dst = binary.LittleEndian.AppendUint64(dst, proposer)
	dst = binary.LittleEndian.AppendUint64(dst, seq)
	return binary.LittleEndian.AppendUint64(dst, uint64(nowMs))
}

// SetFormat sets the format in the header of a batch.
func SetFormat(batch []byte, format int) { batch[0] = byte(format) }

// AppendCommand appends a command to a batch, copying its arguments. args[0] is the command name.
func AppendCommand(dst []byte, args [][]byte) []byte {
	return AppendArgs(binary.AppendUvarint(dst, uint64(len(args))), args)
}

// AppendArgs appends arguments without their count, for a caller that encodes a command in pieces.
func AppendArgs(dst []byte, args [][]byte) []byte {
	for _, a := range args {
		dst = binary.AppendUvarint(dst, uint64(len(a)))
		dst = append(dst, a...)
	}
	return dst
}

// CommandSize returns an upper bound on the number of bytes that AppendCommand appends.
func CommandSize(args [][]byte) int {
	n := binary.MaxVarintLen32
	for _, a := range args {
		n += binary.MaxVarintLen32 + len(a)
	}
	return n
}

// Batch iterates over the commands of a payload.
type Batch struct {
	Proposer, Seq uint64
	Now           int64
	Micros        int64 // the time of the first script, or 0; see script_time.go
	Format        int
	rest          []byte
}

// Decode validates a payload and returns a Batch that may alias it. Errors wrap ErrMalformed or ErrUnsupportedFormat.
func Decode(payload []byte) (Batch, error) {
	if len(payload) == 0 || (payload[0] <= formats.Latest && len(payload) < headerSize) {
		return Batch{}, fmt.Errorf("%d bytes, but the header needs %d: %w", len(payload), headerSize, ErrMalformed)
	}
	if payload[0] > formats.Latest {
		return Batch{}, fmt.Errorf("batch has format %d, but this version supports up to %d: %w",
			payload[0], formats.Latest, ErrUnsupportedFormat)
	}
	if payload[0] == 0 {
		return Batch{}, fmt.Errorf("format %d: %w", payload[0], ErrMalformed)
	}
	b := Batch{
		Format:   int(payload[0]),
		Proposer: binary.LittleEndian.Uint64(payload[1:]),
		Seq:      binary.LittleEndian.Uint64(payload[9:]),
		Now:      int64(binary.LittleEndian.Uint64(payload[17:])),
		rest:     payload[headerSize:],
	}
	if b.Format >= formats.CompressedBatches && len(b.rest) > 0 && b.rest[0] == compressedMarker {
		var err error
		if b.rest, err = decompressCommands(b.rest[1:]); err != nil {
			return Batch{}, err
		}
	}
	if _, err := Count(b.rest); err != nil {
		return Batch{}, err
	}
	if b.Format >= formats.ScriptMicroseconds {
		b.decodeScriptTime()
	}
	return b, nil
}

// Count validates commands encoded by AppendCommand and returns their number. Errors wrap ErrMalformed.
func Count(rest []byte) (n int, err error) {
	for ; len(rest) > 0; n++ {
		argc, size := binary.Uvarint(rest)
		// Each argument takes at least one byte, which bounds the loop below.
		if size <= 0 || argc == 0 || argc > uint64(len(rest)-size) {
			return n, fmt.Errorf("command %d: argument count: %w", n, ErrMalformed)
		}
		rest = rest[size:]
		for i := uint64(0); i < argc; i++ {
			length, size := binary.Uvarint(rest)
			if size <= 0 || length > uint64(len(rest)-size) {
				return n, fmt.Errorf("command %d, argument %d: length: %w", n, i, ErrMalformed)
			}
			rest = rest[size+int(length):]
		}
	}
	return n, nil
}

// Next appends the arguments of the next command to args[:0]. They alias the
// payload. It returns false at the end.
func (b *Batch) Next(args [][]byte) ([][]byte, bool) {
	args = args[:0]
	if len(b.rest) == 0 {
		return args, false
	}
	argc, size := binary.Uvarint(b.rest)
	rest := b.rest[size:]
	for args = slices.Grow(args, int(argc)); argc > 0; argc-- {
		length, size := binary.Uvarint(rest)
		end := size + int(length)
		args = append(args, rest[size:end:end])
		rest = rest[end:]
	}
	b.rest = rest
	return args, true
}

// argumentLists holds the lists that All reuses.
var argumentLists = sync.Pool{New: func() any { return new([32][]byte) }}

// All returns the commands that Next has yet to return, without consuming them. The list of a command's arguments is valid only during
// its iteration.
func (b *Batch) All() iter.Seq[[][]byte] {
	return func(yield func([][]byte) bool) {
		list, rest := argumentLists.Get().(*[32][]byte), Of(b.rest)
		args, more := rest.Next(list[:])
		for more && yield(args) {
			args, more = rest.Next(args)
		}
		clear(list[:]) // or it would keep the payload in memory
		argumentLists.Put(list)
	}
}

// NextIf consumes the next command and stores it in args, if it has the given name and len(args) arguments, which must be fewer than 128.
func (b *Batch) NextIf(name string, args [][]byte) bool {
	if len(b.rest) == 0 || int(b.rest[0]) != len(args) {
		return false
	}
	before := b.rest
	b.Next(args)
	if string(args[0]) != name {
		b.rest = before
		return false
	}
	return true
}

// Remaining returns the encoded commands that Next has yet to return.
func (b *Batch) Remaining() []byte { return b.rest }

// Of returns a Batch without a header that iterates over encoded commands. They must be well-formed; see Count.
func Of(commands []byte) Batch { return Batch{rest: commands} }

// Body returns what follows the header of a payload without validating or decompressing it. It returns nil if the payload has a
// format below minFormat.
func Body(payload []byte, minFormat int) []byte {
	if len(payload) <= headerSize || int(payload[0]) < minFormat {
		return nil
	}
	return payload[headerSize:]
}

// DecodeCommands returns the commands encoded by AppendCommand, or nil if they are malformed. They alias the input.
func DecodeCommands(encoded []byte) (commands [][][]byte) {
	if _, err := Count(encoded); err != nil {
		return nil
	}
	for b := (Batch{rest: encoded}); ; {
		args, more := b.Next(nil)
		if !more {
			return commands
		}
		commands = append(commands, args)
	}
}
