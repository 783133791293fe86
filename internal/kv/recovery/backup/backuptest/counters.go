package backuptest

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/recovery/bucket"
)

// UsersWith returns a list with a revision, in which the user app has one password.
func UsersWith(t *testing.T, revision int, password string) *access.Users {
	users := access.Open()
	for i := revision - 1; i >= 0; i-- {
		var err error
		rules := []string{"on", "resetpass", ">" + password + strings.Repeat("-", i)}
		users, err = users.Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "app", Rules: rules}}})
		require.NoError(t, err)
	}
	return users
}

// RequirePassword restores a cluster, and checks which password its user app has. "" stands for no such user.
func RequirePassword(t *testing.T, b bucket.Bucket, req cluster.RestoreRequest, want string) {
	t.Helper()
	found, _, err := backup.Find(t.Context(), b, req)
	require.NoError(t, err)
	r, err := restore.Begin(t.Context(), b, &cluster.Map{ClusterID: "new", Partitions: 1, Restore: &found.Restore}, t.TempDir())
	require.NoError(t, err)
	defer r.Close()
	require.NoError(t, r.ReadLog(t.Context(), AllOf(1), IgnoreProgress))
	stores, err := r.Load(t.Context(), AllOf(1), IgnoreProgress)
	require.NoError(t, err)
	revision, encoded := stores[0].Users()
	if want == "" {
		require.Zero(t, revision)
		return
	}
	users, err := access.Decode(encoded)
	require.NoError(t, err)
	require.Equal(t, revision, users.Revision())
	_, ok := users.Login("app", want)
	require.True(t, ok, "the password is not %q at revision %d", want, revision)
}

// Counters is a cluster that increments one key in each partition every second, so that a lost or repeated entry shows.
type Counters struct {
	*Cluster
	Archived int // entries
}

// CounterKeys has the key of each partition.
var CounterKeys = func() (keys [2]string) {
	for i := 0; keys[0] == "" || keys[1] == ""; i++ {
		key := fmt.Sprint("n", i)
		keys[ring.Partition(ring.Slot([]byte(key)), 2)] = key
	}
	return keys
}()

// ChangeUsers sets the password of app in the next second.
func (c *Counters) ChangeUsers(password string) {
	c.Count(1)
	r := c.Live[operations.UsersPartition]
	before, _ := r.Store.Users()
	_, args := operations.SetUsers(before, before+1, UsersWith(c.T, int(before)+1, password).Encode())
	_, lost := operations.SetUsers(before, before+1, UsersWith(c.T, int(before)+1, "lost").Encode())
	entry := batch.AppendHeader(nil, formats.Latest, 0, c.Now.UnixMilli())
	entry = batch.AppendCommand(batch.AppendCommand(entry, args), lost)
	c.Batches[0], c.Batches[1] = append(c.Batches[0], entry), append(c.Batches[1], nil)
	require.NoError(c.T, r.Apply(entry))
}

// Count increments the keys for some seconds.
func (c *Counters) Count(seconds int) {
	for range seconds {
		c.Now = c.Now.Add(time.Second)
		for i, r := range c.Live {
			entry := batch.AppendCommand(batch.AppendHeader(nil, 1, 0, c.Now.UnixMilli()), Words("INCR "+CounterKeys[i]))
			c.Batches[i] = append(c.Batches[i], entry)
			require.NoError(c.T, r.Apply(entry))
		}
	}
}

// ArchiveAll archives each partition from its own node.
func (c *Counters) ArchiveAll() {
	for i := range c.Live {
		c.Archive(fmt.Sprint("n", i), i, uint64(c.Archived+1), 0)
	}
	c.Archived = len(c.Batches[0])
}

// Complete takes a backup with all the objects that a manager writes.
func (c *Counters) Complete(name string) {
	m := c.BackUp(name)
	m.LogSeconds = 2
	Resave(c.T, c.Location, m)
	require.NoError(c.T, backup.MarkComplete(c.T.Context(), c.Location, m))
	require.NoError(c.T, Verify(c.T, c.Location, m))
}

// SaveCounters writes the backups "one" and "two", and optionally a log. It returns the final value of the counters.
func SaveCounters(t *testing.T, b bucket.Bucket, withLog bool) (newest int) {
	c := &Counters{Cluster: NewCluster(t, b)}
	for _, name := range []string{"one", "two"} {
		c.Count(1)
		c.Complete(name)
		newest = len(c.Batches[0])
		for range 2 {
			c.Count(2)
			if withLog {
				c.ArchiveAll()
				newest = c.Archived
			}
		}
	}
	return newest
}

// IgnoreProgress is a progress callback that does nothing.
func IgnoreProgress(int) error { return nil }

// Flipped returns a copy of content with one bit changed.
func Flipped(content []byte, offset int) []byte {
	content = bytes.Clone(content)
	content[offset] ^= 1
	return content
}

// Damages return the new content of an object, or nil to delete it.
var Damages = map[string]func(content []byte) []byte{
	"deleted":        func([]byte) []byte { return nil },
	"emptied":        func(c []byte) []byte { return c[:0] },
	"halved":         func(c []byte) []byte { return c[:len(c)/2] },
	"one byte short": func(c []byte) []byte { return c[:len(c)-1] },
	"flipped early":  func(c []byte) []byte { return Flipped(c, 10) },
	"flipped midway": func(c []byte) []byte { return Flipped(c, len(c)/2) },
	"flipped late":   func(c []byte) []byte { return Flipped(c, len(c)-6) },
}
