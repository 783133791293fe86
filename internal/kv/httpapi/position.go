package httpapi

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/ring"
)

// watchPosition is the progress of a watch: one revision for each partition that it follows. Its token is encoded as
//
//	+--------+---------+-------+-----------+----------+-----+
//	| format | cluster | count | partition | revision | ... |   little endian
//	+--------+---------+-------+-----------+----------+-----+
//	    1        8                  per partition
//
// cluster is the FNV-1a hash of the cluster ID. count, partition (a delta from the previous one) and revision are
// unsigned varints.
type watchPosition struct {
	cluster   string
	revisions map[uint32]uint64
}

const positionFormat = 1

func (p *watchPosition) clusterHash() uint64 {
	h := fnv.New64a()
	h.Write([]byte(p.cluster))
	return h.Sum64()
}

func (p *watchPosition) token() []byte {
	b := binary.LittleEndian.AppendUint64([]byte{positionFormat}, p.clusterHash())
	partitions := slices.Sorted(maps.Keys(p.revisions))
	b = binary.AppendUvarint(b, uint64(len(partitions)))
	last := uint32(0)
	for _, q := range partitions {
		b = binary.AppendUvarint(b, uint64(q-last))
		b = binary.AppendUvarint(b, p.revisions[q])
		last = q
	}
	return b
}

// resume sets the revisions from a token. The token must name the same partitions or their ancestors, whose changes
// include the splits that lead to the current ones.
func (p *watchPosition) resume(token []byte, d *ring.SlotMap) *connect.Error {
	if len(token) < 9 || token[0] != positionFormat {
		return badToken()
	}
	if binary.LittleEndian.Uint64(token[1:]) != p.clusterHash() {
		return invalid("resume_token belongs to another cluster")
	}
	rest := token[9:]
	next := func() (uint64, bool) {
		v, size := binary.Uvarint(rest)
		if size <= 0 {
			return 0, false
		}
		rest = rest[size:]
		return v, true
	}
	count, ok := next()
	partition, revisions := uint64(0), map[uint32]uint64{}
	for range count {
		distance, ok1 := next()
		revision, ok2 := next()
		if partition += distance; !ok1 || !ok2 || distance > 1<<16 {
			return badToken()
		}
		revisions[uint32(partition)] = revision
	}
	if !ok || len(rest) > 0 {
		return badToken()
	}
	if !covers(revisions, p.revisions, d) {
		return invalid("resume_token belongs to another key or prefix")
	}
	p.revisions = revisions
	return nil
}

// covers reports whether the partitions in a token correspond to the wanted ones: every wanted partition is in the
// token or descends from one that is, and every partition in the token is a wanted one, its ancestor or its descendant.
func covers(fromToken, wanted map[uint32]uint64, d *ring.SlotMap) bool {
	within := func(partition uint32, of map[uint32]uint64) bool {
		for ok := int(partition) < len(d.Ranges); ok; partition, ok = d.Parent(partition) {
			if _, there := of[partition]; there {
				return true
			}
		}
		return false
	}
	used := map[uint32]bool{}
	for p := range wanted {
		if !within(p, fromToken) {
			return false
		}
		for ok := true; ok; p, ok = d.Parent(p) {
			used[p] = true
		}
	}
	for p := range fromToken {
		if !used[p] && !within(p, wanted) {
			return false
		}
	}
	return true
}

func badToken() *connect.Error {
	return invalid("invalid resume_token: pass it unchanged")
}
