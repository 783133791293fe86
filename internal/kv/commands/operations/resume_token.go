package operations

import (
	"encoding/binary"
	"hash/fnv"
	"maps"
	"slices"
)

// ResumeToken is a position in the changes of a cluster. Watches and the change feed accept each other's tokens. It is encoded as
//
//	+--------+---------+-------+-----------+----------+-----+
//	| format | cluster | count | partition | revision | ... |   little endian
//	+--------+---------+-------+-----------+----------+-----+
//	    1        8                  per partition
//
// count, partition (a delta from the previous one) and revision are unsigned varints.
type ResumeToken struct {
	// Cluster is the ClusterHash of the cluster's ID.
	Cluster uint64
	// Revisions holds the last revision that the client has seen of each partition that it follows.
	Revisions map[uint32]uint64
}

const (
	tokenFormat = 1
	tokenHeader = 9
)

// ClusterHash returns the FNV-1a hash of a cluster ID.
func ClusterHash(clusterID string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(clusterID))
	return h.Sum64()
}

// Encode returns the token in the form that clients see.
func (t ResumeToken) Encode() []byte {
	b := binary.LittleEndian.AppendUint64([]byte{tokenFormat}, t.Cluster)
	b = binary.AppendUvarint(b, uint64(len(t.Revisions)))
	last := uint32(0)
	for _, p := range slices.Sorted(maps.Keys(t.Revisions)) {
		b = binary.AppendUvarint(b, uint64(p-last))
		b = binary.AppendUvarint(b, t.Revisions[p])
		last = p
	}
	return b
}

// DecodeResumeToken decodes the result of Encode. It returns false if b is malformed.
func DecodeResumeToken(b []byte) (t ResumeToken, ok bool) {
	if len(b) < tokenHeader || b[0] != tokenFormat {
		return t, false
	}
	t = ResumeToken{Cluster: binary.LittleEndian.Uint64(b[1:]), Revisions: map[uint32]uint64{}}
	rest := b[tokenHeader:]
	next := func() (uint64, bool) {
		v, size := binary.Uvarint(rest)
		if size <= 0 {
			return 0, false
		}
		rest = rest[size:]
		return v, true
	}
	count, ok := next()
	partition := uint64(0)
	for range count {
		distance, hasPartition := next()
		revision, hasRevision := next()
		if partition += distance; !hasPartition || !hasRevision || distance > 1<<16 {
			return t, false
		}
		t.Revisions[uint32(partition)] = revision
	}
	return t, ok && len(rest) == 0
}
