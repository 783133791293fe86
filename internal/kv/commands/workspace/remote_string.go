package workspace

import (
	"bytes"
	"crypto/rand"
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// A long string stays in its partition until a command needs all of it. The store holds a placeholder, which is the index of an immutable
// stringVersion. Renames and rollbacks therefore treat it like any other value.

// placeholder is the prefix of a placeholder. Clients cannot know it.
var placeholder = []byte(rand.Text())

// roundTripBytes is the number of bytes that take about as long to fetch as a round trip.
const roundTripBytes = 64 << 10

// stringVersion is a string in a partition, with the patches that the execution has applied so far.
type stringVersion struct {
	*stringSource
	length   int
	patches  []store.Patch
	previous *stringVersion // nil if the string is unchanged
}

// stringSource is the key that has the string in its partition.
type stringSource struct {
	owner []byte
	cost  int // of the ranges fetched so far, in bytes
}

func (v *stringVersion) isPatched() bool { return v.previous != nil }

// withPatches returns the bytes in [from, to), given those that the source has there.
func (v *stringVersion) withPatches(original []byte, from, to int) []byte {
	if !v.isPatched() {
		return original
	}
	var overlapping []store.Patch
	for ; v != nil; v = v.previous {
		for _, p := range slices.Backward(v.patches) {
			if p.Offset < to && p.Offset+len(p.Bytes) > from {
				overlapping = append(overlapping, p)
			}
		}
	}
	window := make([]byte, to-from)
	copy(window, original)
	for _, p := range slices.Backward(overlapping) {
		copy(window[max(p.Offset-from, 0):], p.Bytes[max(from-p.Offset, 0):])
	}
	return window
}

func (x *execution) newPlaceholder(v *stringVersion) []byte {
	x.strings = append(x.strings, v)
	return binary.LittleEndian.AppendUint32(slices.Clip(placeholder), uint32(len(x.strings)-1))
}

// omittedString returns the string for which a key holds a placeholder, or nil.
func (x *execution) omittedString(key []byte) *stringVersion {
	it, _ := x.store.Get(key)
	index, ok := bytes.CutPrefix(it.Value, placeholder)
	// In a probe, commands such as GET see the placeholder itself, and a script may store anything that it derives from it.
	if !ok || it.Kind != store.String || len(index) != 4 || int(binary.LittleEndian.Uint32(index)) >= len(x.strings) {
		return nil
	}
	return x.strings[binary.LittleEndian.Uint32(index)]
}

// loadStrings replaces the placeholders of keys with their values, as far as a command needs that.
func (x *execution) loadStrings(keys [][]byte, needed need) {
	var omitted, owners [][]byte
	for _, key := range keys {
		if v := x.omittedString(key); v != nil && x.mustLoad(v, needed) {
			omitted, owners = append(omitted, key), append(owners, v.owner)
		}
	}
	x.fetchValues(owners)
	for _, key := range distinct(omitted) {
		v := x.omittedString(key)
		it, _ := x.store.Get(key) // its expiry time may have changed
		if v.isPatched() {
			x.reserve(2 * int64(v.length))
		} else {
			x.reserve(int64(v.length))
		}
		it.Value = v.withPatches(x.Cache.records[string(v.owner)].Value, 0, v.length)
		x.store.Adopt(key, it, x.Cache.records[string(key)].Seed)
	}
}

func (x *execution) mustLoad(v *stringVersion, needed need) bool {
	switch source := x.Cache.records[string(v.owner)]; needed {
	case someBytes:
		return source.Length <= roundTripBytes || !source.IsOmitted()
	case movedValues:
		return source.Length <= x.BlockBytes || v.isPatched()
	default:
		return needed == allValues
	}
}

// fetchRange returns the bytes in [from, to) that a source has. Once the ranges have cost as much as the whole string would,
// it fetches the whole string.
func (x *execution) fetchRange(s *stringSource, from, to int) (window []byte) {
	record := x.Cache.records[string(s.owner)]
	from, to = min(from, record.Length), min(to, record.Length)
	if s.cost += roundTripBytes + to - from; s.cost >= record.Length || !record.IsOmitted() {
		x.fetchValues([][]byte{s.owner})
		return x.Cache.records[string(s.owner)].Value[from:to]
	}
	for x.reserve(2 * int64(to-from)); from < to; {
		piece := store.Piece{Owner: s.owner, Rank: uint32(from), Count: uint32(to - from)}
		r := x.Cluster.Read(twophase.FetchRange(x.partitionOf(s.owner), record.Version, piece, to-from))[0]
		block, _, ok := twophase.ParseRange(store.String, r.Reply)
		x.requireCurrent(s.owner, r, ok)
		window, from = append(window, block...), from+len(block)
	}
	return window
}

// RemoteString implements command.Workspace.
func (x *execution) RemoteString(key []byte) command.RemoteString {
	if v := x.omittedString(key); v != nil {
		return &remoteString{x, key, v}
	}
	return nil
}

// remoteString implements command.RemoteString.
type remoteString struct {
	x       *execution
	key     []byte
	version *stringVersion
}

func (s *remoteString) Len() int { return s.version.length }

func (s *remoteString) Read(from, to int) []byte {
	if s.x.probe != nil {
		s.x.reserve(int64(to - from))
		return make([]byte, to-from)
	}
	return s.version.withPatches(s.x.fetchRange(s.version.stringSource, from, to), from, to)
}

func (s *remoteString) Patch(length int, patches []store.Patch) {
	x, old := s.x, s.version
	next := &stringVersion{stringSource: old.stringSource, length: max(old.length, length), patches: patches, previous: old}
	it, _ := x.store.Get(s.key)
	x.store.Set(s.key, x.newPlaceholder(next), it.ExpireAt)
	x.stringGrowth += int64(next.length - old.length)
}
