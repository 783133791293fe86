package sim

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup/restore"
	"github.com/ringkv/ringkv/test/long"
)

// recoveryPoint is what the manual promises for the default interval of log archiving.
const recoveryPoint = 15 * time.Second

// archivingCluster is a cluster without a standby that archives its log at the default interval.
type archivingCluster struct {
	*site
	t *testing.T
	// acknowledged holds the times at which the increments of each key were acknowledged.
	acknowledged map[string][]int64
}

func startArchivingCluster(t *testing.T, machines int, options ...func(*Config, *cluster.Backups)) *archivingCluster {
	c := Config{Seed: 1, Machines: machines, Partitions: 8, Replicas: min(machines, 3), Segment: smallSegment, Standby: &Standby{}}
	backups := cluster.Backups{Location: cluster.BackupLocation{URL: "s3://simulated"}, LogSeconds: 10}
	for _, change := range options {
		change(&c, &backups)
	}
	e := newEngine(&c)
	t.Cleanup(e.seedCryptoRand())
	e.bridge = &bridge{e: e}
	e.bridge.tick()
	p := &pair{engine: e, config: c, objects: objectStore{}}
	p.backups = backups
	p.backups.Identity.Name = "shop"
	s := &site{world: newWorld(c, e, ""), pair: p}
	s.site = s
	s.startMachines()
	s.startOperator("operator")
	return &archivingCluster{site: s, t: t, acknowledged: map[string][]int64{}}
}

func (c *archivingCluster) increment(key string) {
	args, p := bytesOf([]string{"INCR", key}), c.anyMachine().process
	call := command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)
	call.OnComplete = func(call *command.Call) {
		require.Equal(c.t, fmt.Sprintf(":%d\r\n", len(c.acknowledged[key])+1), string(call.Out.Buf))
		c.acknowledged[key] = append(c.acknowledged[key], c.now)
	}
	c.after(0, p, func() { p.submit(call) })
}

func (c *archivingCluster) wait(d time.Duration) {
	c.runUntil(c.now + int64(d))
	require.Nil(c.t, c.failure)
}

// requireRestorable checks what a default restore would give if the cluster were lost now.
func (c *archivingCluster) requireRestorable(key string) {
	b := bucketClient{c.machines[0].process}
	found, m, err := backup.Find(c.t.Context(), b, cluster.RestoreRequest{})
	require.NoError(c.t, err)
	state := restore.OpenRestorePoint(b, m, &found.Restore, c.t.TempDir())
	defer state.Close()
	s, err := state.Store(c.t.Context(), int(c.partitionOf(key)))
	require.NoError(c.t, err)
	item, _ := s.Get([]byte(key))
	restored, _ := strconv.Atoi(string(item.Value)) // 0 if the key is missing
	due, _ := slices.BinarySearch(c.acknowledged[key], c.now-int64(recoveryPoint))
	require.GreaterOrEqual(c.t, restored, due, "%s at %v", key, time.Duration(c.now))
}

func (c *archivingCluster) logObjects() (count int) {
	for name := range c.pair.objects {
		if strings.Contains(name, "/log/") {
			count++
		}
	}
	return count
}

// The first writes after a quiet period are the hard case: most nodes have no replica of their partition, and notice nothing.
func TestRecoveryPointHoldsWhicheverPartitionsAreWritten(t *testing.T) {
	for _, machines := range long.Pick([]int{5}, []int{1, 2, 3, 4, 5, 6, 7, 8, 9}) {
		t.Run(fmt.Sprint(machines, " nodes"), func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				c := startArchivingCluster(t, machines)
				defer c.drain()
				c.wait(30 * time.Second)
				for round := range long.Pick(2, 4) {
					key, writes := fmt.Sprint("key", round), []int{1, 20}[round%2]
					for second := range writes + int(recoveryPoint.Seconds()) + 1 {
						if second < writes {
							c.increment(key)
						}
						c.wait(time.Second)
						c.requireRestorable(key)
					}
					require.Len(t, c.acknowledged[key], writes)
					c.wait(time.Duration(long.Pick(25, 61+7*round)) * time.Second)
				}
				c.wait(long.Pick(time.Minute, 3*time.Minute))
				before := c.logObjects()
				c.wait(time.Minute)
				require.LessOrEqual(t, c.logObjects()-before, machines, "an idle node uploads once a minute")
			})
		})
	}
}
