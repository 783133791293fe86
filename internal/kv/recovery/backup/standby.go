package backup

import (
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

// This file has what the replication to a standby cluster needs of backups; see package standby.

// LogSize returns the stored size of the log that was archived after the newest backup. It must be called after List.
func (c *Catalog) LogSize() int64 { return c.logSize }

// Encode writes the object, for LogReader.Add.
func (lb *LogBuilder) Encode() ([]byte, error) {
	head, err := encodeIndex(LogIndex{Parts: lb.parts})
	return append(head, lb.compressed.Bytes()...), err
}

// Add adds an object that does not come from the archive.
func (r *LogReader) Add(object []byte) error {
	o, err := parseObject(object)
	if err != nil {
		return err
	}
	parts, _, err := o.receive(r.spool)
	if err != nil {
		return err
	}
	return r.addParts(parts)
}

// UseSpool keeps the compressed entries in a spool, and limits each Read to half of its memory. It must precede Read and Add.
func (r *LogReader) UseSpool(s *spool.Spool) {
	r.spool, r.readBytes = s, min(int64(s.Memory()/2), readBytes)
}

// SkipBefore makes Read ignore the objects that were archived before a time, which the caller expects to have no new entries. 0
// restores the default, which allows for nodes with wrong clocks.
func (r *LogReader) SkipBefore(t cluster.Millis) {
	r.listing.floor, r.listing.newest = t, max(r.listing.newest, t)
}

// ExpectAfter lets the next Read at the end of the archive look only for objects that were archived after a recent time, which takes fewer
// requests. It may then miss others, which a later Read finds.
func (r *LogReader) ExpectAfter(t cluster.Millis) { r.listing.expected = t }

// LastReadBytes returns the stored size of the objects of the last successful Read.
func (r *LogReader) LastReadBytes() int64 { return r.listing.lastBytes }

// End returns the entry at which the contiguous log of a partition ends.
func (r *LogReader) End(partition uint32) EntryID {
	q := r.queue(partition)
	if q == nil {
		return EntryID{}
	}
	return q.end.lastEntry()
}

// HasReturned reports whether all entries up to the positions in m have been consumed.
func (r *LogReader) HasReturned(m *Manifest) bool {
	for partition, p := range m.Partitions {
		if p.Index == 0 {
			continue // it has no slots
		}
		if q := r.queue(uint32(partition)); q != nil {
			if next, ok := q.nextIndex(); q.end.Last < p.Index || ok && next <= p.Index {
				return false
			}
		}
	}
	return true
}

// Drain consumes the entries that are contiguous so far, and passes them to visit, one partition after the other. The batch is valid
// only during the call.
func (r *LogReader) Drain(visit func(partition uint32, index uint64, batch []byte) error) error {
	for partition, q := range r.queues {
		if q == nil {
			continue
		}
		if err := q.drain(func(index uint64, batch []byte) error { return visit(partition, index, batch) }); err != nil {
			return err
		}
	}
	return nil
}

// Partitions returns the partitions that the reader knows of, except merged ones.
func (r *LogReader) Partitions() (partitions []uint32) {
	for partition, q := range r.queues {
		if q != nil {
			partitions = append(partitions, partition)
		}
	}
	return partitions
}
