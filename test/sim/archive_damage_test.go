package sim

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

func (c *archivingCluster) find(req cluster.RestoreRequest) (*cluster.FoundBackup, error) {
	found, _, err := backup.Find(c.t.Context(), bucketClient{c.machines[0].process}, req)
	return found, err
}

func TestRestoreNoticesTheLossOfANodesLastLogObjects(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startArchivingCluster(t, 3)
		defer c.drain()
		c.wait(30 * time.Second)
		for range 30 {
			c.increment("n")
			c.wait(time.Second)
		}
		intact, byNode := maps.Clone(c.pair.objects), map[string][]string{}
		for _, name := range slices.Sorted(maps.Keys(intact)) {
			if strings.Contains(name, "/log/") {
				node := name[strings.LastIndexByte(name, '-'):]
				byNode[node] = append(byNode[node], name)
			}
		}
		require.Len(t, byNode, 3)
		for _, names := range byNode {
			c.requireRestorable("n")
			for _, name := range names[len(names)-2:] { // the other nodes have uploaded since the first of these
				delete(c.pair.objects, name)
			}
			_, err := c.find(cluster.RestoreRequest{})
			require.ErrorContains(t, err, names[len(names)-2]+" is missing")
			maps.Copy(c.pair.objects, intact)
		}
	})
}

func TestLogWithoutABackupStopsOnlyItsOwnCluster(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		c := startArchivingCluster(t, 1)
		defer c.drain()
		c.wait(30 * time.Second)
		for name := range c.pair.objects {
			if !strings.Contains(name, "/log/") {
				delete(c.pair.objects, name)
			}
		}
		_, err := c.find(cluster.RestoreRequest{Cluster: "shop", IfExists: true})
		require.ErrorContains(t, err, "has no complete backup")
		found, err := c.find(cluster.RestoreRequest{Cluster: "blog", IfExists: true})
		require.NoError(t, err)
		require.True(t, found.None)
	})
}
