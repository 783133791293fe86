package rpc

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"

	"connectrpc.com/connect"

	"github.com/ringkv/ringkv/internal/kv/ring"
)

// position is how far a watch has got: a revision for each partition that it follows.
// As a token it is
//
//	+--------+---------+-------+-----------+----------+-----+
//	| format | cluster | count | partition | revision | ... |   little endian
//	+--------+---------+-------+-----------+----------+-----+
//	    1        8                  per partition
//
// cluster is the FNV-1a hash of the cluster's ID; count, partition (the distance from
// the one before) and revision are unsigned varints.
type position struct {
	cluster   string
	revisions map[uint32]uint64
}

const positionFormat = 1

func (p *position) clusterHash() uint64 {
	h := fnv.New64a()
	h.Write([]byte(p.cluster))
	return h.Sum64()
}

func (p *position) token() []byte {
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

// resume sets the revisions to those of a token. It must be of the same partitions, or of those that they were split from
// since: then their changes tell of the others.
func (p *position) resume(token []byte, d *ring.Division) *connect.Error {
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
	partition, told := uint64(0), map[uint32]uint64{}
	for range count {
		distance, ok1 := next()
		revision, ok2 := next()
		if partition += distance; !ok1 || !ok2 || distance > 1<<16 {
			return badToken()
		}
		told[uint32(partition)] = revision
	}
	if !ok || len(rest) > 0 {
		return badToken()
	}
	if !covers(told, p.revisions, d) {
		return invalid("resume_token belongs to another key or prefix")
	}
	p.revisions = told
	return nil
}

// covers tells whether those who follow some partitions, told, follow just what others are about: each of either is, or
// comes from, one of the other.
func covers(told, wanted map[uint32]uint64, d *ring.Division) bool {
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
		if !within(p, told) {
			return false
		}
		for ok := true; ok; p, ok = d.Parent(p) {
			used[p] = true
		}
	}
	for p := range told {
		if !used[p] && !within(p, wanted) {
			return false
		}
	}
	return true
}

func badToken() *connect.Error {
	return invalid("invalid resume_token: pass it unchanged")
}
