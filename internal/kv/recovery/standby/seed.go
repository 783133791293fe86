package standby

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Seed provides the initial partitions of a standby, which are exact copies of the primary's at one consistent point. Its methods are
// like restore.Restorer's. It is not safe for concurrent use.
type Seed struct {
	manifest *backup.Manifest
	newStore func() *store.Store
	// Either archive or link is set.
	archive bucket.Bucket
	link    *link
}

// OpenSeed opens the snapshot that the first map of a standby names.
func OpenSeed(ctx context.Context, access Access, first *cluster.Map) (s *Seed, err error) {
	s = &Seed{newStore: func() *store.Store { return store.New(0) }}
	clusterID, name, _ := strings.Cut(first.Restore.Backup, "/")
	if address := first.Restore.Standby.Address; address != "" {
		s.link = newSeedLink(address, access)
		s.manifest, err = call[backup.Manifest](ctx, s.link, callSnapshot, seedRequest{Name: name})
		return s, err
	}
	if s.archive, err = new(lazyBucket).open(access.OpenFollow, first.Restore.Location); err != nil {
		return nil, err
	}
	s.manifest, err = backup.Load(ctx, s.archive, clusterID, name)
	return s, err
}

func newSeedLink(address string, access Access) *link {
	l := newLink(address, access)
	if access.Transport != nil {
		l.policy = nil // simulated time cannot pass while a restore waits for another goroutine
	}
	return l
}

// SetNewStore sets the function that creates the stores to load into. It may be nil.
func (s *Seed) SetNewStore(f func() *store.Store) {
	if f != nil {
		s.newStore = f
	}
}

// ReadLog does nothing: the standby follows the log once it runs.
func (s *Seed) ReadLog(context.Context, []uint32, func(int) error) error { return nil }

// Groups returns one group for each partition.
func (s *Seed) Groups(partitions []uint32) [][]uint32 {
	return slices.Collect(slices.Chunk(partitions, 1))
}

// Size returns the number of keys and the bytes of keys and values in a partition.
func (s *Seed) Size(partition uint32) (keys, bytes uint64) {
	return s.manifest.Partitions[partition].Keys, s.manifest.Partitions[partition].Bytes
}

// ReadBytes estimates how many bytes Load reads for a group.
func (s *Seed) ReadBytes(group []uint32) uint64 { return s.manifest.Partitions[group[0]].Bytes }

// Newest returns the time of the latest write in a partition.
func (s *Seed) Newest(partition uint32) cluster.Millis {
	return s.manifest.Partitions[partition].Newest
}

// Load builds the store of a group's partition. It calls read with the number of bytes since the last call, and stops if that fails.
func (s *Seed) Load(ctx context.Context, group []uint32, read func(bytes int) error) (_ []*store.Store, err error) {
	partition, st := group[0], s.newStore()
	defer func() {
		if err != nil {
			st.CloseFiles()
			err = explainDamage(s.manifest, err)
		}
	}()
	snapshot, err := s.open(ctx, partition)
	if err != nil {
		return nil, err
	}
	defer snapshot.Close()
	if err := st.Restore(backup.WithProgress(snapshot, read)); err != nil {
		return nil, fmt.Errorf("partition %d: %w", partition, err)
	}
	var content []byte
	if partition == 0 {
		if content, err = s.firstRecord(standbysteps.RecordOf(st)); err != nil {
			return nil, err
		}
	}
	standbysteps.Initialize(st, partition, s.manifest.Partitions[partition].Index, content)
	return []*store.Store{st}, nil
}

// explainDamage replaces the advice in an error about a damaged backup, since the user of a standby cannot choose another.
func explainDamage(m *backup.Manifest, err error) error {
	cause, isDamage := backup.DamageOf(err)
	if !isDamage {
		return err
	}
	return &cluster.BackupProblem{Reason: cluster.BackupDamaged, Message: fmt.Sprintf(
		"backup %s is damaged: %s. Take a new backup of the primary, and create the standby again", m.Name, cause)}
}

func (s *Seed) open(ctx context.Context, partition uint32) (io.ReadCloser, error) {
	if s.link == nil {
		return backup.OpenSnapshot(ctx, s.archive, s.manifest, int(partition))
	}
	body, err := json.Marshal(seedRequest{Name: s.manifest.Name, Partition: partition})
	if err != nil {
		return nil, err
	}
	return openSeedReader(ctx, s.link, body)
}

// firstRecord derives the standby's record from the one in the snapshot.
func (s *Seed) firstRecord(primarys []byte) ([]byte, error) {
	r, err := parseRecord(primarys, s.manifest.ClusterID)
	if err != nil {
		return nil, err
	}
	timeline := Timeline{Number: r.Timeline.Number, Primary: r.Timeline.Primary}
	return json.Marshal(record{Phase: phaseStandby, Timeline: timeline, Point: pointOf(s.manifest, timeline.Number)})
}

// Close releases the connections.
func (s *Seed) Close() error {
	if s.link != nil {
		s.link.close()
	}
	return nil
}
