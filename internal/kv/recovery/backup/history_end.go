package backup

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// EntryID identifies a committed log entry. After a rollback, its index and term alone do not.
type EntryID struct {
	Index, Term uint64
	Newest      cluster.Millis // see LogPart
}

// IsOlderThan reports whether a batch was written after the entry.
func (id EntryID) IsOlderThan(batch []byte) bool {
	return id.Newest != 0 && timeOfBatch(batch) > id.Newest
}

// timeOfBatch returns the timestamp of a batch, or 0 if it is unreadable.
func timeOfBatch(payload []byte) cluster.Millis {
	b, err := batch.Decode(payload)
	if err != nil {
		return 0
	}
	return cluster.Millis(b.Now)
}

// StoredEntry is an entry that a backup location has.
type StoredEntry struct {
	EntryID
	At       cluster.Millis // the time of its backup or log object
	InBackup bool
}

// Differs reports whether a batch with the entry's index and term is another one. A backup records only an upper bound of its time.
func (e StoredEntry) Differs(batch []byte) bool {
	t := timeOfBatch(batch)
	return e.Newest != 0 && t != 0 && (t > e.Newest || t < e.Newest && !e.InBackup)
}

// HistoryEnd is the newest data of a cluster in a backup location. A cluster that lacks some of it has been rolled back.
type HistoryEnd struct {
	// Entries has the last entries of each partition in the newest backup and in the log.
	Entries map[uint32][]StoredEntry
	// Time is that of the newest backup or log object.
	Time cluster.Millis
	// Rollback is the latest that the log objects name.
	Rollback cluster.Millis
}

// LoadHistoryEnd reads the end of the history of the cluster with the map m, however old that is.
func LoadHistoryEnd(ctx context.Context, b bucket.Bucket, m *cluster.Map) (*HistoryEnd, error) {
	end := &HistoryEnd{Entries: map[uint32][]StoredEntry{}}
	if err := end.addLog(ctx, b, m); err != nil {
		return nil, err
	}
	return end, end.addBackup(ctx, b, m.ClusterID)
}

// addLog reads objects, newest first, until it has seen all partitions or several rounds of all nodes.
func (e *HistoryEnd) addLog(ctx context.Context, b bucket.Bucket, m *cluster.Map) error {
	hours, err := b.ListDirs(ctx, LogDir(m.ClusterID))
	if err != nil {
		return err
	}
	unseen, budget := slices.Clone(m.SlotMap().InOrder()), 32+4*len(m.Members)
	for _, hour := range slices.Backward(hours) {
		objects, err := ListHour(ctx, b, m.ClusterID, hour)
		if err != nil {
			return err
		}
		for _, name := range slices.Backward(slices.Sorted(maps.Keys(objects))) {
			if err := e.addObject(ctx, b, name); err != nil {
				return err
			}
			unseen = slices.DeleteFunc(unseen, func(p uint32) bool { return e.Entries[p] != nil })
			if budget--; budget == 0 || len(unseen) == 0 {
				return nil
			}
		}
	}
	return nil
}

func (e *HistoryEnd) addObject(ctx context.Context, b bucket.Bucket, name string) error {
	at := timeInName(name)
	e.Time = max(e.Time, at)
	index, r, err := OpenLog(ctx, b, name)
	if errors.Is(err, ErrBadLog) || errors.Is(err, bucket.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	_ = r.Close() // the entries are not needed
	if e.Rollback = max(e.Rollback, index.Rollback); at <= e.Rollback {
		return nil
	}
	for _, p := range index.Parts {
		if known := e.Entries[p.Partition]; known == nil || p.Term > known[0].Term || p.Term == known[0].Term && p.Last > known[0].Index {
			e.Entries[p.Partition] = []StoredEntry{{EntryID: p.lastEntry(), At: at}}
		}
	}
	return nil
}

func (e *HistoryEnd) addBackup(ctx context.Context, b bucket.Bucket, clusterID string) error {
	names, err := b.ListDirs(ctx, clusterID+"/backups/")
	if err != nil {
		return err
	}
	newest := &Manifest{}
	for _, name := range (&inventory{names: names}).namesNear(0) {
		content, err := ReadObject(ctx, b, Dir(clusterID, name)+ManifestFile)
		if err != nil && !errors.Is(err, bucket.ErrNotFound) {
			return err
		}
		if m, err := parseManifest(content, clusterID, name); err == nil && m.Taken > newest.Taken {
			newest = m
		}
	}
	e.Time = max(e.Time, newest.Taken)
	for i, p := range newest.Partitions {
		if p.Term != 0 {
			e.Entries[uint32(i)] = append(e.Entries[uint32(i)], StoredEntry{EntryID{p.Index, p.Term, p.Newest}, newest.Taken, true})
		}
	}
	return nil
}
