package command

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// A batch is the payload of one log entry: the commands that a leader proposed together.
//
//	+--------+----------+--------+---------+
//	| format | proposer |  seq   |   now   |   header, 25 bytes, little endian
//	+--------+----------+--------+---------+
//	| argc | len | arg | len | arg | ... |     per command; argc and len are
//	+------+-----+-----+-----+-----+-----+     unsigned varints, argc at least 1
//
// The commands extend to the end of the payload. All formats share this layout, but see CompressBatch. A
// version that does not support a batch's format stops before the batch rather than diverge from the other replicas.
const batchHeader = 1 + 8 + 8 + 8

// ErrBadBatch is wrapped by errors that report a malformed batch.
var ErrBadBatch = errors.New("malformed command batch")

// ErrUnsupportedFormat is wrapped by the error that DecodeBatch returns for a batch written by a newer version.
var ErrUnsupportedFormat = errors.New("written by a newer version")

// AppendBatchHeader starts a batch of format 1. proposer and seq identify the batch to the replica that waits for it.
// nowMs is the time at which its commands run, in milliseconds since the Unix epoch.
func AppendBatchHeader(dst []byte, proposer, seq uint64, nowMs int64) []byte {
	dst = append(dst, 1)
	dst = binary.LittleEndian.AppendUint64(dst, proposer)
	dst = binary.LittleEndian.AppendUint64(dst, seq)
	return binary.LittleEndian.AppendUint64(dst, uint64(nowMs))
}

// SetFormat sets the format in the header of a batch.
func SetFormat(batch []byte, format int) { batch[0] = byte(format) }

// NeededFormat returns the lowest batch format, at least 1, that may contain the command with these arguments. For a
// read, it determines which versions can serve it. The arity must have been checked.
func (s *Spec) NeededFormat(args [][]byte) int { return s.LoggedFormat(args, formats.Latest) }

// LoggedFormat is NeededFormat for a leader whose cluster map allows the given format. An older node forwards options that it does not
// know. They must not raise the format of their batch, which that node could then not read. In the allowed format, every replica treats
// them as the older version does; see Context.Allows.
func (s *Spec) LoggedFormat(args [][]byte, allowed int) int {
	needed := max(s.Format, formats.Base)
	if s.OptionFormat != nil {
		option := s.OptionFormat(args)
		if option >= formats.CheckedOptions && !s.NodeChoosesOptions {
			option = min(option, allowed)
		}
		needed = max(needed, option)
	}
	if s.Program != nil && needed < formats.Latest {
		s.forEachCommand(args, func(s *Spec, args [][]byte) { needed = max(needed, s.LoggedFormat(args, allowed)) })
	}
	return needed
}

// Allows reports whether the running command may use an option that a batch format introduced. The log also contains calls that
// an older version rejected for that option, and they must fail in the same way when they are replayed. A nil context allows
// everything.
func (c *Context) Allows(format int) bool { return c == nil || c.Format == 0 || c.Format >= format }

// AppendCommand appends a command to a batch, copying its arguments. args[0] is the command name.
func AppendCommand(dst []byte, args [][]byte) []byte {
	return appendArgs(binary.AppendUvarint(dst, uint64(len(args))), args)
}

func appendArgs(dst []byte, args [][]byte) []byte {
	for _, a := range args {
		dst = binary.AppendUvarint(dst, uint64(len(a)))
		dst = append(dst, a...)
	}
	return dst
}

// CommandSize returns an upper bound on the number of bytes that AppendCommand appends.
func CommandSize(args [][]byte) int { //nolint:revive // the size of a command, where Size would be anything's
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

// DecodeBatch validates a payload and returns a Batch that may alias it. Errors wrap ErrBadBatch or ErrUnsupportedFormat.
func DecodeBatch(payload []byte) (Batch, error) {
	if len(payload) == 0 || payload[0] <= formats.Latest && len(payload) < batchHeader {
		return Batch{}, fmt.Errorf("%d bytes, but the header needs %d: %w", len(payload), batchHeader, ErrBadBatch)
	}
	if payload[0] > formats.Latest {
		return Batch{}, fmt.Errorf("batch has format %d, but this version supports up to %d: %w",
			payload[0], formats.Latest, ErrUnsupportedFormat)
	}
	if payload[0] == 0 {
		return Batch{}, fmt.Errorf("format %d: %w", payload[0], ErrBadBatch)
	}
	b := Batch{
		Format:   int(payload[0]),
		Proposer: binary.LittleEndian.Uint64(payload[1:]),
		Seq:      binary.LittleEndian.Uint64(payload[9:]),
		Now:      int64(binary.LittleEndian.Uint64(payload[17:])),
		rest:     payload[batchHeader:],
	}
	if b.Format >= formats.CompressedBatches && len(b.rest) > 0 && b.rest[0] == compressedMarker {
		var err error
		if b.rest, err = decompressCommands(b.rest[1:]); err != nil {
			return Batch{}, err
		}
	}
	if _, err := countCommands(b.rest); err != nil {
		return Batch{}, err
	}
	if b.Format >= formats.ScriptMicroseconds {
		b.decodeScriptTime()
	}
	return b, nil
}

// countCommands validates commands encoded by AppendCommand and returns their number. Errors wrap ErrBadBatch.
func countCommands(rest []byte) (n int, err error) {
	for ; len(rest) > 0; n++ {
		argc, size := binary.Uvarint(rest)
		// Each argument takes at least one byte, which bounds the loop below.
		if size <= 0 || argc == 0 || argc > uint64(len(rest)-size) {
			return n, fmt.Errorf("command %d: argument count: %w", n, ErrBadBatch)
		}
		rest = rest[size:]
		for i := uint64(0); i < argc; i++ {
			length, size := binary.Uvarint(rest)
			if size <= 0 || length > uint64(len(rest)-size) {
				return n, fmt.Errorf("command %d, argument %d: length: %w", n, i, ErrBadBatch)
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

// DecodeCommands returns the commands encoded by AppendCommand, or nil if they are malformed. They alias the input.
func DecodeCommands(encoded []byte) (commands [][][]byte) {
	if _, err := countCommands(encoded); err != nil {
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
