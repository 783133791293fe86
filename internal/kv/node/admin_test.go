package node

import (
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/replication/peer"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
	"github.com/ringkv/ringkv/internal/kv/storage/vfs"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
)

func TestRemovedReplicaIDCannotBeReused(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 1)
	s := nodes[1] // has no replica yet
	id := nodes[0].node.router.ClusterID()
	create := func(replicaID uint64) error {
		result := make(chan error, 1)
		go func() {
			result <- s.node.CreateReplica(t.Context(), cluster.CreateReplica{ClusterID: id, Partition: 0, ID: replicaID})
		}()
		select {
		case err := <-result:
			return err
		case <-time.After(testTimeout): // the log never acknowledges a write of a removed replica
			return errors.New("CreateReplica did not return")
		}
	}
	require.NoError(t, create(5))
	require.NoError(t, s.node.RemoveReplica(t.Context(), cluster.RemoveReplica{ClusterID: id, Partition: 0, ID: 5}))
	require.Nil(t, s.node.replica(0))
	require.ErrorIs(t, create(5), cluster.ErrConflict, "a delayed request must not recreate the replica")
	s.stop()
	s.start()
	require.Nil(t, s.node.replica(0), "after a crash")
	require.ErrorIs(t, create(5), cluster.ErrConflict, "after a crash")
	require.NoError(t, create(6))
}

// A replica's ID is unknown if the log has lost its creation record.
func TestRemoveReplicaWithUnknownID(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 2, 1, 1)[1]
	s.node.replicas.add(replica.NewQuarantined(s.node.replicaOptions(0, 0), "a test"))
	id := s.node.router.ClusterID()
	create := cluster.CreateReplica{ClusterID: id, Partition: 0, ID: 5}
	require.ErrorIs(t, s.node.CreateReplica(t.Context(), create), cluster.ErrConflict)
	require.NoError(t, s.node.RemoveReplica(t.Context(), cluster.RemoveReplica{ClusterID: id, Partition: 0}))
	require.NoError(t, s.node.CreateReplica(t.Context(), create))
}

// A tombstone stores the replica's ID plus one, which must not overflow.
func TestMaxReplicaIDIsRejected(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	id := s.node.router.ClusterID()
	err := s.node.CreateReplica(t.Context(), cluster.CreateReplica{ClusterID: id, Partition: 0, ID: math.MaxUint64})
	require.ErrorIs(t, err, cluster.ErrInvalid)
	require.ErrorContains(t, err, "replica ID 18446744073709551615 (1 to 18446744073709551613) is out of range")
	require.Eventually(t, func() bool { // changes are rejected right after an election
		config := s.node.replica(0).Status().Config
		err = s.node.ChangeConfig(t.Context(), cluster.ChangeConfig{
			ClusterID: id, ExpectedIndex: config.Index, AddLearners: []cluster.Replica{{ID: math.MaxUint64, Node: "x"}},
		})
		return !errors.Is(err, cluster.ErrConflict) && !errors.Is(err, cluster.ErrNotLeader)
	}, testTimeout, time.Millisecond)
	require.ErrorIs(t, err, cluster.ErrInvalid)
}

// A removal based on an old configuration must not delete a replica that is a member of a later one.
func TestRemoveReplicaRejectsStaleConfig(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 1)
	s := nodes[0]
	config := func() cluster.Config { return s.node.replica(0).Status().Config }
	before := config().Index
	require.NoError(t, s.node.ChangeConfig(t.Context(), cluster.ChangeConfig{
		ClusterID: s.node.router.ClusterID(), ExpectedIndex: before, AddLearners: []cluster.Replica{{ID: 2, Node: nodes[1].node.ID()}},
	}))
	require.Eventually(t, func() bool { return config().Index > before }, testTimeout, time.Millisecond)
	remove := func(without uint64) error {
		return s.node.RemoveReplica(t.Context(), cluster.RemoveReplica{
			ClusterID: s.node.router.ClusterID(), Partition: 0, ID: 1, ConfIndex: without,
		})
	}
	require.ErrorIs(t, remove(before), cluster.ErrConflict)
	require.Equal(t, "+OK\r\n", s.do("SET", "k", "v"))
	require.NoError(t, remove(config().Index))
	require.Nil(t, s.node.replica(0))
}

func TestAdminRequestsFailBeforeJoin(t *testing.T) {
	n := startTestNode(t, "n1").node
	for name, err := range map[string]error{
		"create":   n.CreateReplica(t.Context(), cluster.CreateReplica{ID: 1}),
		"change":   n.ChangeConfig(t.Context(), cluster.ChangeConfig{}),
		"transfer": n.TransferLeader(t.Context(), cluster.TransferLeader{}),
		"remove":   n.RemoveReplica(t.Context(), cluster.RemoveReplica{}),
		"sole":     n.ForceSoleVoter(t.Context(), cluster.SoleVoter{}),
	} {
		require.ErrorIs(t, err, cluster.ErrWrongCluster, name)
		require.ErrorContains(t, err, "this node is not part of a cluster yet", name)
	}
}

// Accepting one of these maps would make all later maps look stale, or disconnect the node from all its peers.
func TestImplausibleMapIsRejected(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 2, 2)
	for reason, change := range map[string]func(m *cluster.Map){
		"each change adds one":           func(m *cluster.Map) { m.Revision = math.MaxUint64 },
		"the cluster map has no members": func(m *cluster.Map) { m.Members = nil },
		"lists none of the nodes": func(m *cluster.Map) {
			m.Members = []cluster.Member{{ID: cluster.NewNodeID(), Name: "n1", State: cluster.MemberActive}}
		},
	} {
		m := nodes[0].node.router.View().Map.Clone()
		m.Revision++
		change(m)
		err := nodes[0].node.PublishMap(t.Context(), m)
		require.ErrorIs(t, err, cluster.ErrInvalid)
		require.ErrorContains(t, err, reason)
	}
	m := nodes[0].node.router.View().Map.Clone()
	m.Revision, m.Members = 1<<32, m.Members[1:]
	require.NoError(t, nodes[0].node.PublishMap(t.Context(), m))
}

func TestOlderMapIsIgnored(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 2, 2)
	m := testMap(nodes, 2, 2)
	m.ClusterID = nodes[0].node.router.ClusterID()
	newer := m.Clone()
	newer.Epoch, newer.Revision = 5, 9
	older := m.Clone()
	older.Epoch, older.Revision, older.Members = 4, 8, older.Members[:1]
	publish(t, newer, nodes[0])
	publish(t, older, nodes[0])
	status, err := nodes[0].node.Status(t.Context())
	require.NoError(t, err)
	require.EqualValues(t, 9, status.Revision)
	require.Len(t, nodes[0].node.router.View().Map.Members, 2)
}

// A node that started without its log could vote against its earlier promises.
func TestOpenFailsIfLogIsLost(t *testing.T) {
	t.Parallel()
	s := startNodeOnDisk(t, "n1")
	publish(t, testMap([]*testNode{s}, 1, 1), s)
	waitReady(t, s)
	s.stop()
	require.NoError(t, os.RemoveAll(filepath.Join(s.dir, logDir)))
	_, err := Open(Options{FS: vfs.OS{}, Dir: s.dir, Logger: slog.New(slog.DiscardHandler)})
	require.ErrorContains(t, err, "the log was lost")
}

// The write may have been executed, so resending it could apply it twice.
func TestLostWriteWithoutRequestIDIsNotResent(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	forward := func(args ...string) string {
		c := s.newCall(args...)
		request := &replica.Request{Call: c, Deadline: s.node.clock.Monotonic() + time.Minute.Nanoseconds()}
		s.node.router.OnLost(peer.Call{To: "another", State: request})
		return string(c.Wait())
	}
	require.Contains(t, forward("SET", "k", "v"), "-UNKNOWNRESULT")
	require.Equal(t, "$-1\r\n", forward("GET", "k"), "a read is retried")
}

// On a full volume, mapMu is held until space is freed. Meanwhile the node must still report its status and expire
// calls.
func TestStatusDoesNotBlockOnMapLock(t *testing.T) {
	t.Parallel()
	s := startCluster(t, 1, 1, 1)[0]
	s.node.mapMu.Lock()
	defer s.node.mapMu.Unlock()
	done := make(chan error, 1)
	go func() {
		_, err := s.node.Status(t.Context())
		s.node.peers.Tick(s.node.clock.Monotonic())
		done <- err
	}()
	select {
	case err := <-done:
		require.NoError(t, err)
	case <-time.After(testTimeout):
		t.Fatal("Status or Tick blocked on mapMu")
	}
}

// The coordinator deletes a removed replica only once its node has the current map.
func TestNodeWithOnlyARemovedReplicaAcceptsAMapWithoutItsFormerPeers(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 2, 1, 2)
	leader := waitForLeader(t, nodes, 0)
	follower := nodes[0]
	if follower == leader {
		follower = nodes[1]
	}
	m, r := follower.node.router.View().Map.Clone(), follower.node.replica(0)
	removal := cluster.ChangeConfig{ClusterID: m.ClusterID, ExpectedIndex: r.Status().Config.Index, Remove: []uint64{r.ID()}}
	fixture.WaitFor(t, "the replica to learn of its removal", func() bool {
		_ = leader.node.ChangeConfig(t.Context(), removal) // rejected after an election, and once it has succeeded
		return r.Status().State == cluster.ReplicaRemoved
	})

	m.Revision++
	m.Members = []cluster.Member{*m.Member(follower.node.ID())}
	require.NoError(t, follower.node.PublishMap(t.Context(), m))
}
