package store

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
)

// Export encodes the values of the given keys as a small snapshot, for Distribute or Import. Absent keys are skipped,
// and keys must not contain duplicates. The caller must hold the read lock.
func (s *Store) Export(keys [][]byte) []byte {
	var records []record
	var collections [NumKinds]int
	for _, key := range keys {
		if _, _, r := s.lookup(key); r != nil {
			if s.partial != nil && r.hasTrees() {
				s.ExactSizeOf(r.key(), r.item()) // loads all nodes
			}
			records = append(records, r)
			if r.kind() != String {
				collections[r.kind()]++
			}
		}
	}
	nodes := newFrozenTable(nil, s.nodes.bodies)
	p := &Snapshot{table: nodes, seed: s.seed, revision: s.revision, count: len(records), collections: collections}
	if s.Tiering.tier != nil {
		p.cold = (*tieredNodes)(&s.Tiering)
	}
	var out bytes.Buffer // writes to it cannot fail
	sum := &checksumWriter{w: &out}
	b := bufio.NewWriter(sum)
	b.Write(p.head(snapshotFormat, nil))
	buf := make([]byte, 0, 4<<10)
	for _, r := range records {
		p.writeRecord(b, r, buf)
	}
	b.Write(make([]byte, 8)) // no idempotency records
	b.Write(p.users.encode())
	b.Write(make([]byte, 8)) // no metadata
	_ = b.Flush()
	return binary.LittleEndian.AppendUint32(out.Bytes(), sum.crc)
}

// Import sets the keys encoded by Export to their exported values, each with a new version. It fails only on corrupt
// input, in which case some keys may already have been set. The caller must hold the write lock.
func (s *Store) Import(exported []byte) error {
	in, err := openSnapshot(bytes.NewReader(exported))
	if err != nil {
		return fmt.Errorf("read exported values: %w", err)
	}
	in.dropsSeeds = true
	return in.eachItem(func(it *storedItem) error {
		s.revision++
		it.Version = s.revision
		s.recordChange(ChangeSet, it.Kind, it.key, it.Value, it.ExpireAt)
		return in.putItem(s, it, 0)
	})
}
