package strings

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"

	"github.com/zeebo/xxh3"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// condition is a test of a key's value, as in SET and DELEX. The zero value means that there is none.
type condition uint8

const (
	ifEqual condition = 1 + iota
	ifNotEqual
	ifDigestEqual
	ifDigestNotEqual
)

func conditionOf(option []byte) condition {
	switch {
	case command.Is(option, "IFEQ"):
		return ifEqual
	case command.Is(option, "IFNE"):
		return ifNotEqual
	case command.Is(option, "IFDEQ"):
		return ifDigestEqual
	case command.Is(option, "IFDNE"):
		return ifDigestNotEqual
	}
	return 0
}

// holds compares a string, which may be missing, with the condition's operand. On failure it writes an error reply.
func (c condition) holds(ctx *command.Context, it store.Item, operand []byte, r *command.Reply) (holds, ok bool) {
	equal := false
	switch {
	case !it.Exists():
	case c == ifEqual || c == ifNotEqual:
		equal = bytes.Equal(it.Value, operand)
	case len(operand) != digestLength:
		r.Error("ERR must be exactly 16 hexadecimal characters")
		return false, false
	default:
		if ctx.Allows(formats.BoundedWork) {
			ctx.SearchSteps += int64(len(it.Value)) / hashedBytesPerStep
		}
		equal = bytes.EqualFold(digestOf(it.Value), operand)
	}
	return equal == (c == ifEqual || c == ifDigestEqual), true
}

const digestLength = 16

// hashedBytesPerStep converts the work of a digest to command.Context.SearchSteps.
const hashedBytesPerStep = 8

// digestOf returns the 64-bit XXH3 hash of a value in hexadecimal.
func digestOf(value []byte) []byte {
	return hex.AppendEncode(nil, binary.BigEndian.AppendUint64(nil, xxh3.Hash(value)))
}

// DIGEST key
func digest(c *command.Context, args [][]byte, r *command.Reply) {
	switch it, ok := c.String(args[1], r); {
	case !ok || c.ShouldOffload(len(it.Value)>>10):
	case it.Exists():
		c.CountScan(int64(len(it.Value)))
		r.Bulk(digestOf(it.Value))
	default:
		r.Null()
	}
}

// DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]
func delEx(c *command.Context, args [][]byte, r *command.Reply) {
	if len(args) != 2 && len(args) != 4 {
		r.Error(command.ArityError("delex"))
		return
	}
	it := c.Item(args[1])
	deletes := it.Exists()
	if deletes && len(args) > 2 {
		c.CountLookup(true)
	}
	switch {
	case len(args) == 2 || !it.Exists():
	case it.Kind != store.String:
		r.Error("ERR Key should be of string type if conditions are specified")
		return
	case conditionOf(args[2]) == 0:
		r.Error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE")
		return
	default:
		var ok bool
		if deletes, ok = conditionOf(args[2]).holds(c, it, args[3], r); !ok {
			return
		}
	}
	if !deletes {
		r.Int(0)
		return
	}
	c.Store.Delete(args[1])
	r.Int(1)
}
