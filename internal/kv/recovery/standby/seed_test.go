package standby_test

import (
	"bytes"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
	"github.com/ringkv/ringkv/internal/kv/recovery/standby"
	"github.com/ringkv/ringkv/test/nodetest"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestCreationSurvivesAnElectionOnThePrimary(t *testing.T) {
	t.Parallel()
	east, west := newSite(t, 2, cluster.BackupLocation{}).createPrimary(1), newSite(t, 1, cluster.BackupLocation{})
	require.Equal(t, "+OK\r\n", east.do("SET", "before", "1"))
	first := west.find(east.direct()).spec.Restore.Backup

	// With one partition, the coordinator has no reason to move the leadership back.
	role := east.nodes[0].Node.Role()
	var next cluster.Replica
	for _, r := range role.Map().Initial[0] {
		if r.Node != role.Leader(0) {
			next = r
		}
	}
	fixture.WaitFor(t, "the other node to lead", func() bool {
		for _, n := range east.nodes {
			_ = n.Node.TransferLeader(t.Context(), cluster.TransferLeader{ClusterID: east.id(), To: next.ID}) // only the leader accepts it
		}
		return role.Leader(0) == next.Node
	})
	fixture.WaitFor(t, "a write", func() bool { return east.do("SET", "after", "2") == "+OK\r\n" })

	found, err := standby.Find(t.Context(), standby.Access{}, cluster.RestoreRequest{Address: east.direct().Address})
	require.NoError(t, err)
	require.Equal(t, first, found.Restore.Backup, "the primary holds one snapshot")
	west.create().act(cluster.ActionWait, 0)
	require.Equal(t, "*2\r\n$1\r\n1\r\n$1\r\n2\r\n", west.read("MGET", "before", "after"))

	fixture.WaitFor(t, "the release of the snapshot", func() bool {
		seed, err := standby.OpenSeed(t.Context(), standby.Access{}, west.nodes[0].Node.Role().Map())
		require.NoError(t, seed.Close())
		return err != nil
	})
}

// The primary restarts when some nodes of the standby have their data, and the last does not.
func TestCreationStartsOverIfThePrimaryLosesTheSnapshot(t *testing.T) {
	t.Parallel()
	for name, restartsManager := range map[string]bool{"all of it": true, "one node's part": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			east, west := newSite(t, 2, cluster.BackupLocation{}), newSite(t, 3, cluster.BackupLocation{})
			east.spec.ReplicationFactor, west.spec.ReplicationFactor = 1, 1
			east.createPrimary(2).write("MSET", "a", "1", "b", "2")
			role, restarted := east.nodes[0].Node.Role(), east.nodes[0]
			manager := role.Map().Initial[0][0].Node
			require.NotEqual(t, manager, role.Map().Initial[1][0].Node)
			if (manager == role.ID()) != restartsManager {
				restarted = east.nodes[1]
			}
			restart := sync.OnceFunc(func() {
				assert.Eventually(t, func() bool { return west.nodesWithData() == 2 }, nodetest.Timeout, 10*time.Millisecond)
				restarted.Stop()
				restarted.Start()
			})
			in := &injector{t: t, always: true, seen: map[string]bool{}, fault: func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				body, _ := io.ReadAll(r.Body) // the primary rejects an incomplete one
				if r.Body = io.NopCloser(bytes.NewReader(body)); bytes.Contains(body, []byte(`"partition":1`)) {
					restart()
				}
				next.ServeHTTP(w, r)
			}}
			west.createStandby(in.linkTo(east)).requireIdentical()
			require.NotEqual(t, west.spec.Restore.Backup, west.nodes[0].Node.Role().Map().Restore.Backup)
			require.Equal(t, nodetest.Bulk("2"), west.read("GET", "b"))
		})
	}
}

// nodesWithData counts the nodes of a new cluster that have nothing more to load.
func (s *site) nodesWithData() (count int) {
	for _, n := range s.nodes {
		status, err := n.Node.Status(s.t.Context())
		if err == nil && status.Restore != nil && (status.Restore.Loaded || status.Restore.Finished) {
			count++
		}
	}
	return count
}

func TestCreationStartsOverIfItsBackupIsDeleted(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east, west := newSite(t, 1, location).createPrimary(1), newSite(t, 1, location)
	east.write("SET", "a", "1")
	_, name, _ := strings.Cut(west.find(cluster.Follow{Location: location}).spec.Restore.Backup, "/")
	b, err := openBucket(location)
	require.NoError(t, err)
	require.NoError(t, backup.Delete(t.Context(), b, east.id(), name))
	fixture.WaitFor(t, "another backup", func() bool {
		_, err := east.nodes[0].Server.Backups.StartBackup(t.Context(), cluster.StartBackup{ClusterID: east.id(), Name: "second"})
		return err == nil
	})
	west.create().requireIdentical()
	require.Equal(t, nodetest.Bulk("1"), west.read("GET", "a"))
}

func TestNameOfThePrimarySelectsItsReplacement(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	b, err := openBucket(location)
	require.NoError(t, err)
	for _, m := range []backup.Manifest{{ClusterID: "lost", Taken: 1}, {ClusterID: "recovered", Taken: 2, RestoredFrom: "lost"}} {
		m.Format, m.Name, m.Attempt, m.Identity.Name, m.Partitions = 1, "first", "a", "shop", make([]backup.Partition, 1)
		require.NoError(t, m.Save(t.Context(), b))
	}
	_, err = standby.Find(t.Context(), standby.Access{OpenFollow: openBucket}, cluster.RestoreRequest{Location: location, Cluster: "shop"})
	require.ErrorContains(t, err, "cluster recovered has not archived its log")
}

func TestCreationNamesTheDamageToABackup(t *testing.T) {
	t.Parallel()
	location := newBucket(t)
	east, west := newSite(t, 1, location).createPrimary(1), newSite(t, 1, location)
	restore := west.find(cluster.Follow{Location: location}).spec.Restore
	east.stop()
	snapshots, err := filepath.Glob(strings.TrimPrefix(location.URL, "file://") + "/*/backups/*/*/*.zst")
	require.NoError(t, err)
	for _, name := range snapshots {
		require.NoError(t, os.Remove(name))
	}

	access := standby.Access{OpenFollow: openBucket}
	_, err = standby.Find(t.Context(), access, cluster.RestoreRequest{Location: location})
	require.ErrorContains(t, err, "to take a new backup, because backup")
	seed, err := standby.OpenSeed(t.Context(), access, &cluster.Map{Restore: restore})
	require.NoError(t, err)
	_, err = seed.Load(t.Context(), []uint32{0}, func(int) error { return nil })
	require.ErrorContains(t, err, "is missing. Take a new backup of the primary")
}

// A standby repeats a slow request without canceling it.
func TestConcurrentRequestsGetTheSameSnapshot(t *testing.T) {
	t.Parallel()
	east, names := newSite(t, 1, cluster.BackupLocation{}).createPrimary(1), [8]string{}
	var requests sync.WaitGroup
	for i := range names {
		requests.Go(func() {
			found, err := standby.Find(t.Context(), standby.Access{}, cluster.RestoreRequest{Address: east.direct().Address})
			if assert.NoError(t, err) {
				names[i] = found.Restore.Backup
			}
		})
	}
	requests.Wait()
	require.Len(t, slices.Compact(names[:]), 1)
}

func TestBrokenStreamIsNotBlamedOnABucket(t *testing.T) {
	restore := &cluster.Restore{Standby: &cluster.StandbyStart{Address: "http://east.invalid"}}
	_, err := standby.ReplaceSeed(t.Context(), standby.Access{}, restore, os.ErrDeadlineExceeded)
	require.Equal(t, cluster.BackupPrimaryUnreachable, backup.ProblemOf(err).Reason)
}
