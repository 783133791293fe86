package sim

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs/crashfs"
	"github.com/ringkv/ringkv/test/long"
)

// startQuickArchiving starts a cluster that archives its log every second, and waits for its first backup.
func startQuickArchiving(t *testing.T, seed uint64, machines int, syncInterval bool) *archivingCluster {
	c := startArchivingCluster(t, machines, func(c *Config, b *cluster.Backups) {
		c.Seed, c.Interval, c.Segment, b.LogSeconds = seed, syncInterval, largeSegment, 1
	})
	c.wait(10 * time.Second)
	return c
}

// setKeys writes a key every 20 ms.
func (c *archivingCluster) setKeys(prefix string, count int) {
	for i := range count {
		args, p := bytesOf([]string{"SET", fmt.Sprint(prefix, i), "1"}), c.anyMachine().process
		c.after(0, p, func() { p.submit(command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)) })
		c.wait(20 * time.Millisecond)
	}
}

// copyVolumes stops the nodes, and returns snapshots of their volumes.
func (c *archivingCluster) copyVolumes() (volumes []*crashfs.FS) {
	for _, m := range c.machines {
		m.process.kill()
		volumes = append(volumes, m.fs.Kill())
	}
	return volumes
}

// startFrom starts the stopped nodes on copies of volumes.
func (c *archivingCluster) startFrom(volumes []*crashfs.FS) {
	for i, m := range c.machines {
		m.fs = volumes[i].Kill()
	}
	c.wait(time.Second)
	*c.oracle = *newOracle(c.world) // terms and indexes may be used again
	c.restartAll()
}

// requireRestoresLiveKeys checks that a default restore gives exactly the keys that the cluster has.
func (c *archivingCluster) requireRestoresLiveKeys() {
	live, restored := map[string]bool{}, map[string]bool{}
	collect := func(keys map[string]bool, st *store.Store) {
		st.Scan(0, 1<<20, func(key []byte, _ store.Item) bool { keys[string(key)] = true; return true })
	}
	for _, m := range c.machines {
		for _, r := range m.process.node.Replicas() {
			if _, leads := r.Leadership(); leads {
				r.State().View(func(st *store.Store) { collect(live, st) })
			}
		}
	}
	b := bucketClient{c.machines[0].process}
	found, m, err := backup.Find(c.t.Context(), b, cluster.RestoreRequest{})
	require.NoError(c.t, err)
	state := restore.OpenRestorePoint(b, m, &found.Restore, c.t.TempDir())
	defer state.Close()
	for p := range state.Partitions() {
		st, err := state.Store(c.t.Context(), p)
		require.NoError(c.t, err)
		collect(restored, st)
	}
	require.NotEmpty(c.t, live)
	require.Equal(c.t, live, restored)
}

func eachSeed(t *testing.T, count uint64, simulate func(t *testing.T, seed uint64)) {
	for seed := range count {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { inBubble(t, func(t *testing.T) { simulate(t, seed) }) })
	}
}

func TestRestoreFollowsARollbackOfTheVolumes(t *testing.T) {
	eachSeed(t, long.Pick[uint64](2, 60), func(t *testing.T, seed uint64) {
		c := startQuickArchiving(t, seed, []int{1, 3, 5}[seed%3], seed%4 == 3)
		defer c.drain()
		random := c.random("rollback")
		c.setKeys("common", 10)
		c.wait(time.Second)
		snapshot := c.copyVolumes()
		abandoned := snapshot
		for round := range 1 + random.IntN(2) { // each restart raises the terms
			c.startFrom(abandoned)
			c.wait(3 * time.Second)
			c.setKeys(fmt.Sprint("old", round), 1+random.IntN(100))
			c.wait(6 * time.Second)
			abandoned = c.copyVolumes()
		}
		require.Empty(t, c.pair.objects.rollbacks())
		for i, volumes := range [][]*crashfs.FS{snapshot, abandoned} { // the operator then returns to the later volumes
			c.wait(time.Duration(random.IntN(2)) * 5 * time.Minute)
			c.startFrom(volumes)
			c.wait(between(random, 100*time.Millisecond, 3*time.Second))
			c.setKeys(fmt.Sprint("early", i), random.IntN(200))
			c.wait(10 * time.Second)
			c.setKeys(fmt.Sprint("late", i), 20)
			c.wait(8 * time.Second)
			c.requireRestoresLiveKeys()
			c.copyVolumes()
		}
	})
}

func TestPowerLossIsNoRollback(t *testing.T) {
	eachSeed(t, long.Pick[uint64](2, 60), func(t *testing.T, seed uint64) {
		c := startQuickArchiving(t, seed, []int{1, 3, 5}[seed%3], seed%4 != 3)
		defer c.drain()
		for round := range long.Pick(1, 3) {
			c.setKeys(fmt.Sprint("before", round), 100)
			for i, objects := 0, c.logObjects(); c.logObjects() == objects; i++ { // until the archive has entries that are not synced
				c.setKeys(fmt.Sprint("last", round, i), 1)
			}
			for _, m := range c.machines {
				m.process.crash(0)
			}
			c.wait(time.Second)
			c.restartAll()
			c.wait(10 * time.Second)
			c.setKeys(fmt.Sprint("after", round), 20)
			c.wait(8 * time.Second)
			require.Empty(t, c.pair.objects.rollbacks())
			c.requireRestoresLiveKeys()
		}
	})
}
