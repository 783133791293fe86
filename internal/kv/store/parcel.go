package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"

	"github.com/ringkv/ringkv/internal/kv/wyhash"
)

// Pack returns what some keys hold, as a small snapshot: for Distribute or Unpack. Those that are not
// there are left out, and none may come twice. It needs the lock for reading.
func (s *Store) Pack(keys [][]byte) []byte {
	p := &Snapshot{nodes: s.nodes.bodies, seed: s.seed, revision: s.revision}
	var records []record
	for _, key := range keys {
		if _, _, r := s.find(key, wyhash.Sum64(key, s.seed)); r != nil {
			records = append(records, r)
		}
	}
	p.count = len(records)
	var out bytes.Buffer // its writes do not fail
	sum := &summingWriter{w: &out}
	b := bufio.NewWriter(sum)
	b.Write(p.head(snapshotFormat, nil))
	room := make([]byte, 0, 4<<10)
	for _, r := range records {
		p.writeRecord(b, r, room)
	}
	b.Write(make([]byte, 8)) // no answers
	b.Write(p.users.encode())
	b.Write(p.annex.encode())
	_ = b.Flush()
	return binary.LittleEndian.AppendUint32(out.Bytes(), sum.crc)
}

// Unpack makes the keys of a parcel hold what it has for them, each with a new version. It needs the
// lock for writing. After an error, which only a damaged parcel gives, some of them do.
func (s *Store) Unpack(parcel []byte) error {
	in, err := openSnapshot(bytes.NewReader(parcel))
	if err != nil {
		return fmt.Errorf("read exported values: %w", err)
	}
	return in.eachItem(func(it *storedItem) error {
		s.revision++
		it.Version = s.revision
		s.noteItem(it.key, it.Item, it.ExpireAt)
		return s.place(in, it, 0)
	})
}
