package backup

import (
	"io"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

// This file has what the replication to a standby cluster needs of backups; see package standby.

// Purpose is the prefix of a snapshot set's name, which tells the nodes how to treat it.
type Purpose string

// The purposes other than a backup.
const (
	// ForPosition is for a set that only describes a consistent point. Its partitions cannot be opened.
	ForPosition Purpose = "position-"
	// ForSharing is for a set whose partitions can be opened repeatedly, until it is closed.
	ForSharing Purpose = "shared-"
)

// IsOf reports whether the named snapshot set has this purpose.
func (p Purpose) IsOf(name string) bool { return strings.HasPrefix(name, string(p)) }

// Snapshotter returns a Snapshotter for the manager's cluster.
func (mgr *Manager) Snapshotter(p Purpose) *Snapshotter {
	s := mgr.snapshotter
	s.Purpose = p
	return &s
}

// Manifest describes the set as a backup of the cluster with the map m would.
func (set *SnapshotSet) Manifest(m *cluster.Map) *Manifest {
	return &Manifest{
		Format: formatFor(set.History, set.Partitions), Name: set.Name, ClusterID: m.ClusterID, Lineage: m.Lineage(), Attempt: set.Name,
		Taken:       set.Taken,
		BatchFormat: m.Format(), Databases: set.Partitions[0].LayoutChange.Or(m.Databases), Partitions: set.Partitions, History: set.History,
	}
}

// LogSize returns the stored size of the log that was archived after the newest backup. It must be called after List.
func (c *Catalog) LogSize() int64 { return c.logSize }

// Encode writes the object, for LogReader.Add.
func (lb *LogBuilder) Encode() ([]byte, error) {
	head, err := encodeIndex(logIndex{Parts: lb.parts})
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

// WithProgress returns a reader that reports the size of each read to onRead, and fails if that does.
func WithProgress(r io.Reader, onRead func(bytes int) error) io.Reader {
	return &progressReader{r: r, onRead: onRead}
}
