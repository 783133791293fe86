package httpapi

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
)

// scanPosition is the position of a scan. Nodes can resume only at cursors, which may be several hundred keys apart. To
// continue a page that ended between two cursors, the scan fetches the same keys again, orders them by hash, and skips
// those already sent. The zero value means the start or, when returned with a page, the end.
type scanPosition struct {
	cursor uint64
	// within is true if the position is between cursor and until. An until of 0 is the end of the keyspace.
	within bool
	until  uint64
	after  uint64 // hash of the last key that was sent
	stamp  uint64 // the command.LayoutStamp of the cursors, which do not contain it
}

// A page token encodes a scanPosition and the prefix that it belongs to:
//
//	+--------+--------+--------+-------+-------+
//	| format | prefix | cursor | until | after |   little endian
//	+--------+--------+--------+-------+-------+
//	    1        4        8        8       8      the last two only in format 2
//
// prefix is the FNV-1a hash of the prefix. Format 1 is a position at a cursor, and is supported by all versions.
const (
	cursorFormat = 1
	withinFormat = 2
	cursorBytes  = 13
	withinBytes  = 29
)

func pageToken(prefix []byte, p scanPosition) []byte {
	if p == (scanPosition{stamp: p.stamp}) {
		return nil
	}
	format := byte(cursorFormat)
	if p.within {
		format = withinFormat
	}
	b := binary.LittleEndian.AppendUint32([]byte{format}, prefixHash(prefix))
	b = binary.LittleEndian.AppendUint64(b, p.cursor|p.stamp)
	if p.within {
		b = binary.LittleEndian.AppendUint64(b, p.until)
		b = binary.LittleEndian.AppendUint64(b, p.after)
	}
	return b
}

func readPageToken(token, prefix []byte) (p scanPosition, err *connect.Error) {
	switch {
	case len(token) == 0:
		return p, nil
	case !(len(token) == cursorBytes && token[0] == cursorFormat || len(token) == withinBytes && token[0] == withinFormat):
		return p, invalid("invalid page_token: pass it unchanged, or omit it to start over")
	case !slices.Contains([]uint32{prefixHash(ring.Spread.Convert(prefix)), prefixHash(ring.Whole.Convert(prefix))},
		binary.LittleEndian.Uint32(token[1:])):
		return p, invalid("page_token belongs to another prefix")
	}
	p.cursor = binary.LittleEndian.Uint64(token[5:])
	p.cursor, p.stamp = p.cursor&^command.LayoutStampMask, p.cursor&command.LayoutStampMask
	if token[0] == withinFormat {
		p.within, p.until, p.after = true, binary.LittleEndian.Uint64(token[13:]), binary.LittleEndian.Uint64(token[21:])
		if !cursorBefore(p.cursor, p.until) {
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

// keyHash orders the keys between two cursors.
func keyHash(k operations.ScannedKey) uint64 {
	h := fnv.New64a()
	h.Write(k.Key)
	return h.Sum64()
}

func compareKeyHashes(a, b operations.ScannedKey) int { return cmp.Compare(keyHash(a), keyHash(b)) }

// cursorBefore reports whether cursor precedes end. An end of 0 is the end of the keyspace.
func cursorBefore(cursor, end uint64) bool { return end == 0 || cursor < end }

// scanner fetches keys from partitions for a scan.
type scanner struct {
	service    *service
	ctx        context.Context
	request    scanRequest
	options    scanOptions
	prefix     []byte // as a storage key
	valueBytes int
}

// fetch returns about count keys starting at cursor, and the next cursor.
func (s *scanner) fetch(cursor uint64, count, valueBytes int) ([]operations.ScannedKey, uint64, *connect.Error) {
	spec, args := operations.ScanArgs(cursor, s.prefix, count, valueBytes)
	reply, err := s.service.readPage(s.ctx, spec, args, s.request.GetConsistency()).wait()
	if err != nil {
		return nil, 0, err
	}
	next, keys, derr := operations.DecodeScan(reply)
	if derr != nil {
		return nil, 0, malformedResponse(derr)
	}
	return keys, next, nil
}

// page fetches up to limit keys that the caller may see, starting at the given position. It also returns the next
// position.
func (s *scanner) page(at scanPosition, limit uint64) ([]operations.ScannedKey, scanPosition, *connect.Error) {
	keys, until, err := s.fetch(at.cursor, int(min(limit, scanKeys)), s.valueBytes)
	if err != nil {
		return nil, scanPosition{}, err
	}
	if at.within {
		if keys, err = s.alignTo(at.until, keys, until); err != nil {
			return nil, scanPosition{}, err
		}
		if s.startsOver(at) {
			return s.page(scanPosition{}, limit)
		}
		until = at.until
		keys = slices.DeleteFunc(keys, func(k operations.ScannedKey) bool { return keyHash(k) <= at.after })
	}
	keys = slices.DeleteFunc(keys, s.options.excludes)
	filter, err := s.service.keyFilterFor(s.ctx, s.request.GetDatabase(), s.valueBytes > 0)
	if err != nil {
		return nil, scanPosition{}, err
	}
	keys = slices.DeleteFunc(keys, func(k operations.ScannedKey) bool { return !filter.allows(k.Key, k.Item.Type) })
	if uint64(len(keys)) <= limit {
		return keys, scanPosition{cursor: until}, nil
	}
	slices.SortFunc(keys, compareKeyHashes)
	last := keyHash(keys[limit-1])
	for limit < uint64(len(keys)) && keyHash(keys[limit]) == last {
		limit++ // keys with equal hashes must be on the same page
	}
	if limit == uint64(len(keys)) {
		return keys, scanPosition{cursor: until}, nil
	}
	return keys[:limit], scanPosition{cursor: at.cursor, within: true, until: until, after: last}, nil
}

// startsOver reports whether partitions have merged since a position was issued. Historical reads see no merges.
func (s *scanner) startsOver(at scanPosition) bool {
	if _, historical := s.service.backend.(*historicalBackend); historical {
		return false
	}
	t, ok := s.service.backend.Placement()
	return ok && command.IsStaleCursor(max(at.cursor, at.until), t.SlotMap.Merges())
}

// alignTo extends or trims a fetch that stopped at the cursor ended, so that it stops at until. Where a fetch stops
// depends on how many keys the node has at the time.
func (s *scanner) alignTo(until uint64, keys []operations.ScannedKey, ended uint64) ([]operations.ScannedKey, *connect.Error) {
	for ended != 0 && cursorBefore(ended, until) {
		more, next, err := s.fetch(ended, 1, s.valueBytes)
		if err != nil {
			return nil, err
		}
		keys, ended = append(keys, more...), next
	}
	beyond := map[string]bool{}
	for from := until; from != 0 && cursorBefore(from, ended); {
		more, next, err := s.fetch(from, 1, 0)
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
