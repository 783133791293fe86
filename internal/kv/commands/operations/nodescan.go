package operations

import (
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// A cluster client scans each node separately and combines the results. Leadership can move during the scan, so to
// avoid missing keys a node scans every partition that it leads or has led since the scan started. The start time is
// encoded in the cursor:
//
//	52        46 45                32 31 30    27 26         0
//	+-----------+--------------------+--+--------+------------+
//	|   start   |     partition      | F| start  |  position  |
//	+-----------+--------------------+--+--------+------------+
//
// If F is clear, as in all cursors of 0.1.0, only the upper bits hold the start time, in ScanUnits
// since 1970 modulo 128, so a scan may take 21 hours. F is set during the first hour of a scan. Both fields then hold
// the start time in fineUnits, which leaves the client another hour to pause. The finer unit keeps a node from scanning
// partitions that it lost well before the scan started.

// ScanUnit is the resolution of the start time in the cursor of a long scan.
const ScanUnit = 10 * time.Minute

const (
	fineUnit = 4 * time.Second
	fineTime = time.Hour

	startBits     = 7
	startLowBits  = 4
	partitionBits = 14
	positionBits  = 27 // see store.CursorEnd
	fineBit       = 1 << (command.CursorBits - 1)
)

// NodeCursor is the position of a scan over one node.
type NodeCursor struct {
	// Start is the start time of the scan in milliseconds since the Unix epoch, rounded down to the cursor's
	// resolution.
	Start     int64
	Partition uint32
	Position  uint64 // the store cursor; 0 at the start of the partition

	coarse bool // encode without F
}

// ParseNodeCursor parses a node scan cursor at time now, in milliseconds since the Unix epoch. isNew reports whether
// the cursor starts a new scan.
func ParseNodeCursor(arg []byte, now int64) (c NodeCursor, isNew, ok bool) {
	n, ok := command.ParseCursor(arg)
	if !ok || n >= 1<<(command.CursorBits+partitionBits+startBits) {
		return c, false, false
	}
	if n == 0 {
		return NodeCursor{Start: now}, true, true
	}
	c = NodeCursor{Partition: uint32(n>>command.CursorBits) & (1<<partitionBits - 1), Position: n & (1<<positionBits - 1)}
	start, bits, unit := n>>(command.CursorBits+partitionBits), startBits, ScanUnit.Milliseconds()
	if n&fineBit != 0 {
		low := n >> positionBits & (1<<startLowBits - 1)
		start, bits, unit = start<<startLowBits|low, startBits+startLowBits, fineUnit.Milliseconds()
	}
	age := (now/unit - int64(start)) & (1<<bits - 1)
	c.Start = (now/unit - age) * unit
	c.coarse = n&fineBit == 0 || now-c.Start > fineTime.Milliseconds()
	return c, false, true
}

func (c NodeCursor) encode() uint64 {
	pos := uint64(c.Partition)<<command.CursorBits | c.Position
	if c.coarse {
		start := uint64(c.Start/ScanUnit.Milliseconds()) & (1<<startBits - 1)
		return start<<(command.CursorBits+partitionBits) | pos
	}
	start := uint64(c.Start/fineUnit.Milliseconds()) & (1<<(startBits+startLowBits) - 1)
	return start>>startLowBits<<(command.CursorBits+partitionBits) | fineBit | start&(1<<startLowBits-1)<<positionBits | pos
}

// ScanPart returns the call that scans one partition for c, a SCAN positioned at the cursor at. When that call
// completes, so does c, with a cursor that continues in the same partition or, at its end, in the one returned by next.
// The scan ends if next returns false. owner is the partition that has the keys of the cursor's partition.
func ScanPart(c *command.Call, at NodeCursor, owner uint32, next func(after uint32) (uint32, bool)) *command.Call {
	args := append([][]byte(nil), c.Args...)
	args[1] = strconv.AppendUint(nil, uint64(owner)<<command.CursorBits|command.LayoutStamp(c.Layout.Changes)|at.Position, 10)
	part := c.NewPart(args)
	part.OnComplete = func(part *command.Call) {
		c.Out.Reset()
		if part.Out.IsError() {
			c.Out.Buf = append(c.Out.Buf, part.Out.Buf...)
			c.Finish()
			return
		}
		cursor, keys, ok := scanReply(part.Out.Buf)
		if !ok {
			c.Fail("ERR malformed reply to 'scan' from a partition")
			return
		}
		to := at
		to.Position = cursor & (1<<positionBits - 1)
		more := cursor>>command.CursorBits == uint64(owner) && to.Position != 0
		if !more {
			to.Position = 0
			to.Partition, more = next(at.Partition)
		}
		encoded := uint64(0)
		if more {
			encoded = to.encode()
		}
		c.Out.Array(2)
		c.Out.BulkString(strconv.FormatUint(encoded, 10))
		c.Out.Buf = append(c.Out.Buf, keys...)
		c.Finish()
	}
	return part
}

// EmptyScan completes a SCAN on a node that has no partition to scan.
func EmptyScan(c *command.Call) {
	c.Out.Array(2)
	c.Out.BulkString("0")
	c.Out.Array(0)
	c.Finish()
}

// scanReply returns the cursor of a reply and its encoded array of keys.
func scanReply(b []byte) (cursor uint64, keys []byte, ok bool) {
	n, rest, ok := command.ReplyHeader(b, '*')
	if !ok || n != 2 {
		return 0, nil, false
	}
	size, ok := command.ReplySize(rest)
	if !ok {
		return 0, nil, false
	}
	_, digits, _ := command.ReplyHeader(rest[:size], '$')
	cursor, err := strconv.ParseUint(string(digits[:len(digits)-2]), 10, 64)
	return cursor, rest[size:], err == nil
}
