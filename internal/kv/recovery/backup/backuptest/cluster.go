// Package backuptest writes backups and archived logs for tests, without running nodes.
package backuptest

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/indexes"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
)

// IsHome reports whether the slots include the one that holds the indexes of a database.
func IsHome(slots ring.Range, database int) bool { return slots.Has(ring.Slot(ring.Anchor(database))) }

// Cluster simulates a two-partition cluster that takes writes, is backed up, and archives its log.
type Cluster struct {
	T        *testing.T
	Location bucket.Bucket
	Random   *rand.Rand
	Now      time.Time
	Term     uint64
	Live     [2]*Partition
	Batches  [2][][]byte // element i is entry i+1; nil for an entry without commands
	hashes   [2]map[cluster.Millis]uint64
	uploaded []string // what the next log object refers to
	Rollback cluster.Millis
	Writes   []string      // if set, they replace the usual commands
	pending  [2][][][]byte // commands for the next batch of each partition
}

// NewCluster returns an empty cluster that stores its backups in location.
func NewCluster(t *testing.T, location bucket.Bucket) *Cluster {
	h := &Cluster{T: t, Location: location, Random: rand.New(rand.NewPCG(1, 2)), Now: Day, Term: 1}
	for i := range h.Live {
		h.Live[i] = NewPartition(i)
		h.hashes[i] = map[cluster.Millis]uint64{At(Day): h.Live[i].Store.Hash()}
	}
	return h
}

// Write advances time one second at a time, and usually writes a batch to each partition.
func (c *Cluster) Write(seconds int) {
	for range seconds {
		c.Now = c.Now.Add(time.Second)
		for i, r := range c.Live {
			if c.Random.IntN(5) == 0 {
				c.Batches[i] = append(c.Batches[i], nil) // a leader or membership change
				continue
			}
			payload := batch.AppendHeader(nil, 1, uint64(len(c.Batches[i])), c.Now.UnixMilli())
			for range c.Random.IntN(4) + 1 {
				payload = batch.AppendCommand(payload, c.randomWrite())
			}
			for _, args := range c.pending[i] {
				payload = batch.AppendCommand(payload, args)
			}
			c.pending[i] = nil
			batch.SetFormat(payload, formats.Latest)
			c.Batches[i] = append(c.Batches[i], payload)
			require.NoError(c.T, r.Apply(payload))
			c.hashes[i][At(c.Now)] = r.Store.Hash()
		}
	}
}

// WriteAndArchive writes for some seconds, and archives the new entries of both partitions.
func (c *Cluster) WriteAndArchive(seconds int) {
	first := uint64(len(c.Batches[0]) + 1)
	c.Write(seconds)
	c.Archive("n1", 0, first, 0)
	c.Archive("n2", 1, first, 0)
}

// Second returns the time n seconds after Day.
func Second(n int) time.Time { return Day.Add(time.Duration(n) * time.Second) }

// ArchiveEntries archives the given entries of a partition, with timestamps one second apart.
func (c *Cluster) ArchiveEntries(partition uint32, first uint64, start int, entries ...[][]byte) {
	s, err := backup.NewLogBuilder()
	require.NoError(c.T, err)
	s.Begin(partition, first)
	for i, args := range entries {
		payload := batch.AppendCommand(batch.AppendHeader(nil, 1, uint64(i), Second(start+i).UnixMilli()), args)
		batch.SetFormat(payload, formats.Latest)
		require.NoError(c.T, s.Add(first+uint64(i), payload))
	}
	require.NoError(c.T, s.End(first+uint64(len(entries))-1, 1, At(Second(9))))
	_, err = s.Put(c.T.Context(), c.Location, ClusterA, fmt.Sprint("n", partition), backup.LogOrigin{}, Second(9))
	require.NoError(c.T, err)
}

func (c *Cluster) randomWrite() [][]byte {
	key := fmt.Sprintf("%d", c.Random.IntN(20))
	writes := []string{
		"SET string" + key + " " + strings.Repeat("x", c.Random.IntN(200)), "INCR number" + key, "DEL string" + key,
		"PEXPIREAT number" + key + " " + fmt.Sprint(c.Now.UnixMilli()+100_000), "SADD set" + key + " a b c d e", "SPOP set" + key,
		"RPUSH list" + key + " 1 2 3", "LPOP list" + key, "HSET hash" + key + " f v", "ZADD sorted" + key + " 1 a 2 b",
	}
	if c.Writes != nil {
		writes = c.Writes
	}
	var args [][]byte
	for word := range strings.FieldsSeq(writes[c.Random.IntN(len(writes))]) {
		args = append(args, []byte(word))
	}
	if len(args) == 2 && string(args[0]) == "SET" {
		args = append(args, nil)
	}
	return args
}

// BackUp takes a backup at the current time.
func (c *Cluster) BackUp(name string) *backup.Manifest {
	m := &backup.Manifest{
		Format: backup.Format, Name: name, ClusterID: ClusterA, Attempt: "1", Taken: At(c.Now), Partitions: make([]backup.Partition, 2),
	}
	for i, r := range c.Live {
		snapshot := r.Store.Snapshot()
		object := backup.SnapshotObjectName(ClusterA, name, "1", i)
		size, crc, err := backup.PutSnapshot(c.T.Context(), c.Location, object, func(w io.Writer) error {
			_, err := snapshot.WriteTo(w)
			return err
		})
		require.NoError(c.T, err)
		m.Partitions[i] = backup.Partition{
			Index: uint64(len(c.Batches[i])), Revision: r.Store.Revision(), Keys: uint64(r.Store.Len()), Size: size, CRC: crc,
		}
		snapshot.Release()
	}
	require.NoError(c.T, m.Save(c.T.Context(), c.Location))
	return m
}

// ChangeIndexes makes the next writes give a database one index, or flush it if the definition is empty.
func (c *Cluster) ChangeIndexes(database int, definition string) {
	_, args := command.InDatabase(database, catalog.Commands.Lookup([]byte("flushdb")), [][]byte{[]byte("flushdb")})
	var content []byte
	if definition != "" {
		d, err := schema.Parse(database, bytes.Fields([]byte(definition)))
		require.NoError(c.T, err)
		all, err := schema.Catalog{}.Replace(d).AddAlias("alias", d)
		require.NoError(c.T, err)
		content, err = all.Encode()
		require.NoError(c.T, err)
	}
	for p, slots := range ring.NewSlotMap(2, ring.History{}).Ranges {
		switch {
		case definition == "" && IsHome(slots, database):
			c.pending[p] = append(c.pending[p], args)
		case definition == "":
			flushed := command.IndexCatalogOf(c.Live[p].Store, database).Next(nil)
			c.pending[p] = append(c.pending[p], indexes.Copy(database, flushed).Args)
		case IsHome(slots, database):
			c.pending[p] = append(c.pending[p], indexes.Change(uint32(p), database, nil, content).Args)
		default:
			c.pending[p] = append(c.pending[p], indexes.Copy(database, command.IndexCatalog{}.Next(content)).Args)
		}
	}
}

// Archive writes entries first through last of a partition as one log object from node. If last is 0, it archives up to
// the newest entry and sets Through.
func (c *Cluster) Archive(node string, partition int, first, last uint64) {
	s, err := backup.NewLogBuilder()
	require.NoError(c.T, err)
	s.Begin(uint32(partition), first)
	through := cluster.Millis(0)
	if last == 0 {
		last, through = uint64(len(c.Batches[partition])), At(c.Now)
	}
	for i := first; i <= last; i++ {
		batch := c.Batches[partition][i-1]
		if batch != nil {
			require.NoError(c.T, s.Add(i, batch))
		}
	}
	require.NoError(c.T, s.End(last, c.Term, through))
	origin := backup.LogOrigin{Version: "v0.3.0", Identity: cluster.Identity{Name: "shop"}, After: c.uploaded, Rollback: c.Rollback}
	name, err := s.Put(c.T.Context(), c.Location, ClusterA, node, origin, c.Now)
	require.NoError(c.T, err)
	c.uploaded = []string{name}
}

// List lists the backups with a new catalog.
func (c *Cluster) List() (*backup.Catalog, []cluster.Backup) {
	cat := backup.NewCatalog(c.Location, ClusterA)
	backups, err := cat.List(c.T.Context())
	require.NoError(c.T, err)
	return cat, backups
}

// HashAt returns a partition's hash at the given time.
func (c *Cluster) HashAt(partition int, target cluster.Millis) uint64 {
	for ; target >= At(Day); target-- {
		if hash, ok := c.hashes[partition][target]; ok {
			return hash
		}
	}
	c.T.Fatalf("no state was recorded for %d", target)
	return 0
}

// RequireRestoresAt checks that a restore to the given time yields what the partitions held then.
func (c *Cluster) RequireRestoresAt(target cluster.Millis) {
	c.T.Helper()
	pointInTime, err := restore.At(c.T.Context(), c.Location, target, c.T.TempDir(), ClusterA)
	require.NoError(c.T, err)
	defer pointInTime.Close()
	require.NoError(c.T, pointInTime.Fetch(c.T.Context(), []int{0, 1}))
	for i := range c.Live {
		s, err := pointInTime.Store(c.T.Context(), i)
		require.NoError(c.T, err)
		require.Equal(c.T, c.HashAt(i, target), s.Hash(), "partition %d at %s", i, target)
	}
}
