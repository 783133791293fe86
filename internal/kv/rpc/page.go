package rpc

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"connectrpc.com/connect"
	"github.com/ringkv/ringkv/internal/kv/operations"
)

// place is where a scan is. Nodes can go on only at cursors, and there are up to some
// hundred keys between two. A page that ends between them is continued by looking at the
// same keys again, in the order of their hashes, and leaving out those up to the last that
// was sent. The zero value is the beginning, and after a page the end.
type place struct {
	cursor uint64
	// Set within the keys between cursor and until; until 0 is the end of the cluster.
	within bool
	until  uint64
	after  uint64 // hash of the last key that was sent
}

// A page token names a place, and the prefix that it belongs to:
//
//	+--------+--------+--------+-------+-------+
//	| format | prefix | cursor | until | after |   little endian
//	+--------+--------+--------+-------+-------+
//	    1        4        8        8       8      the last two only in format 2
//
// prefix is the FNV-1a hash of the prefix. Format 1 is a place at a cursor: all builds
// know it.
const (
	cursorFormat = 1
	withinFormat = 2
	cursorBytes  = 13
	withinBytes  = 29
)

func pageToken(prefix []byte, p place) []byte {
	if p == (place{}) {
		return nil
	}
	format := byte(cursorFormat)
	if p.within {
		format = withinFormat
	}
	b := binary.LittleEndian.AppendUint32([]byte{format}, prefixHash(prefix))
	b = binary.LittleEndian.AppendUint64(b, p.cursor)
	if p.within {
		b = binary.LittleEndian.AppendUint64(b, p.until)
		b = binary.LittleEndian.AppendUint64(b, p.after)
	}
	return b
}

func readPageToken(token, prefix []byte) (p place, err *connect.Error) {
	switch {
	case len(token) == 0:
		return p, nil
	case !(len(token) == cursorBytes && token[0] == cursorFormat || len(token) == withinBytes && token[0] == withinFormat):
		return p, invalid("invalid page_token: pass it unchanged, or omit it to start over")
	case binary.LittleEndian.Uint32(token[1:]) != prefixHash(prefix):
		return p, invalid("page_token belongs to another prefix")
	}
	p.cursor = binary.LittleEndian.Uint64(token[5:])
	if token[0] == withinFormat {
		p.within, p.until, p.after = true, binary.LittleEndian.Uint64(token[13:]), binary.LittleEndian.Uint64(token[21:])
		if !before(p.cursor, p.until) {
			return p, invalid("invalid page_token: pass it unchanged, or omit it to start over")
		}
	}
	return p, nil
}

func prefixHash(prefix []byte) uint32 {
	h := fnv.New32a()
	h.Write(prefix)
	return h.Sum32()
}

// order is where a key comes among those between two cursors.
func order(k operations.ScannedKey) uint64 {
	h := fnv.New64a()
	h.Write(k.Key)
	return h.Sum64()
}

func byOrder(a, b operations.ScannedKey) int { return cmp.Compare(order(a), order(b)) }

// before compares a cursor with the end of a range, which is 0 at the end of the cluster.
func before(cursor, end uint64) bool { return end == 0 || cursor < end }

// looker looks into partitions for a scan.
type looker struct {
	service    *service
	ctx        context.Context
	request    scanRequest
	options    scanOptions
	prefix     []byte // stored
	valueBytes int
}

// look returns about scanKeys keys from a cursor on, and the cursor after them.
func (l *looker) look(cursor uint64, count, valueBytes int) ([]operations.ScannedKey, uint64, *connect.Error) {
	spec, args := operations.ScanArgs(cursor, l.prefix, count, valueBytes)
	reply, err := l.service.readPage(l.ctx, spec, args, l.request.GetConsistency()).wait()
	if err != nil {
		return nil, 0, err
	}
	next, keys, derr := operations.DecodeScan(reply)
	if derr != nil {
		return nil, 0, unreadable(derr)
	}
	return keys, next, nil
}

// page returns the keys of one look from a place on that the caller may be shown, but no more
// than most, and the place after them.
func (l *looker) page(at place, most uint64) ([]operations.ScannedKey, place, *connect.Error) {
	keys, until, err := l.look(at.cursor, int(min(most, scanKeys)), l.valueBytes)
	if err != nil {
		return nil, place{}, err
	}
	if at.within {
		if keys, err = l.upTo(at.until, keys, until); err != nil {
			return nil, place{}, err
		}
		until = at.until
		keys = slices.DeleteFunc(keys, func(k operations.ScannedKey) bool { return order(k) <= at.after })
	}
	keys = slices.DeleteFunc(keys, l.options.excludes)
	may, err := l.service.shownTo(l.ctx, l.valueBytes > 0)
	if err != nil {
		return nil, place{}, err
	}
	keys = slices.DeleteFunc(keys, func(k operations.ScannedKey) bool { return !may.has(k.Key, k.Item.Type) })
	if uint64(len(keys)) <= most {
		return keys, place{cursor: until}, nil
	}
	slices.SortFunc(keys, byOrder)
	last := order(keys[most-1])
	for most < uint64(len(keys)) && order(keys[most]) == last {
		most++ // two keys of one hash are not told apart later
	}
	if most == uint64(len(keys)) {
		return keys, place{cursor: until}, nil
	}
	return keys[:most], place{cursor: at.cursor, within: true, until: until, after: last}, nil
}

// upTo makes a look that ended at a cursor one that ends at until: where a node ends depends
// on how many keys it has by now.
func (l *looker) upTo(until uint64, keys []operations.ScannedKey, ended uint64) ([]operations.ScannedKey, *connect.Error) {
	for ended != 0 && before(ended, until) {
		more, next, err := l.look(ended, 1, l.valueBytes)
		if err != nil {
			return nil, err
		}
		keys, ended = append(keys, more...), next
	}
	beyond := map[string]bool{}
	for from := until; from != 0 && before(from, ended); {
		more, next, err := l.look(from, 1, 0)
		if err != nil {
			return nil, err
		}
		for _, k := range more {
			beyond[string(k.Key)] = true
		}
		from = next
	}
	return slices.DeleteFunc(keys, func(k operations.ScannedKey) bool { return beyond[string(k.Key)] }), nil
}
