package node

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/access"
)

// startClusterOnDisk is like startCluster, with volumes on the real file system.
func startClusterOnDisk(t *testing.T, nodeCount int) ([]*testNode, *cluster.Map) {
	nodes := make([]*testNode, nodeCount)
	for i := range nodes {
		nodes[i] = startNodeOnDisk(t, string(rune('a'+i)))
	}
	m := testMap(nodes, 2, min(nodeCount, 3))
	publish(t, m, nodes...)
	waitReady(t, nodes...)
	return nodes, m
}

func setUser(name string, rules ...string) cluster.ChangeUsers {
	return cluster.ChangeUsers{By: "test", Set: []cluster.SetUser{{Name: name, Rules: rules}}}
}

func (s *testNode) changeUsers(c cluster.ChangeUsers) *cluster.UsersStatus {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	status, err := s.node.ChangeUsers(ctx, c)
	require.NoError(s.t, err)
	return status
}

func (s *testNode) canLogIn(name, password string) bool {
	_, ok := s.node.Users().Login(name, password)
	return ok
}

func TestAcknowledgedUserChangeIsAppliedEverywhere(t *testing.T) {
	t.Parallel()
	nodes, _ := startClusterOnDisk(t, 4) // the last node has no replica of partition 0
	received := make([]uint64, len(nodes))
	for i, s := range nodes {
		require.Equal(t, access.Open(), s.node.Users())
		s.node.OnUsers(func(u *access.Users) { received[i] = u.Revision() })
	}
	for round := range 5 {
		by := nodes[round%len(nodes)]
		before := by.changeUsers(setUser("ann", "on", ">secret-of-ann", "~*", "+@all"))
		for i, s := range nodes {
			require.True(t, s.canLogIn("ann", "secret-of-ann"), s.name)
			require.Equal(t, before.Revision, received[i])
		}
		require.Equal(t, before, by.changeUsers(setUser("ann", "on")), "a no-op change keeps the revision")
		after := nodes[(round+1)%len(nodes)].changeUsers(cluster.ChangeUsers{Delete: []string{"ann"}})
		require.Equal(t, before.Revision+1, after.Revision)
		for i, s := range nodes {
			require.False(t, s.canLogIn("ann", "secret-of-ann"), s.name)
			require.Equal(t, after.Revision, received[i])
			status, err := s.node.UsersStatus(t.Context())
			require.NoError(t, err)
			require.Equal(t, after, status)
		}
	}
	require.Equal(t, ":0\r\n", nodes[0].do("DBSIZE"))
	_, err := nodes[0].node.ChangeUsers(t.Context(), setUser("ann", "+nosuch"))
	require.ErrorIs(t, err, cluster.ErrInvalid)
}

func TestConcurrentUserChanges(t *testing.T) {
	t.Parallel()
	nodes, _ := startClusterOnDisk(t, 3)
	names := []string{"ann", "bob", "cid", "dan", "eve", "fay"}
	ctx, cancel := context.WithTimeout(context.Background(), testTimeout)
	defer cancel()
	done := make(chan error, len(names))
	for i, name := range names {
		go func() {
			_, err := nodes[i%3].node.ChangeUsers(ctx, setUser(name, "on"))
			done <- err
		}()
	}
	for range names {
		require.NoError(t, <-done)
	}
	for _, s := range nodes {
		require.EqualValues(t, len(names), s.node.Users().Revision())
		for _, name := range names {
			require.NotNil(t, s.node.Users().User(name))
		}
	}
}

func TestUsersSurviveRestartWithoutPeers(t *testing.T) {
	t.Parallel()
	nodes, _ := startClusterOnDisk(t, 3)
	nodes[0].changeUsers(setUser("ann", "on", ">secret-of-ann"))
	for _, s := range nodes {
		s.stop()
	}
	nodes[1].start()
	require.True(t, nodes[1].canLogIn("ann", "secret-of-ann"))
	file := filepath.Join(nodes[1].dir, usersFile)
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())

	nodes[1].stop()
	require.NoError(t, os.WriteFile(file, []byte("{"), 0o600))
	nodes[1].start()
	require.Equal(t, access.Closed(), nodes[1].node.Users(), "a corrupt user list rejects all logins")
	nodes[0].start()
	require.Eventually(t, func() bool { return nodes[1].canLogIn("ann", "secret-of-ann") }, testTimeout, time.Millisecond)
}

func TestRestartedNodeCatchesUpOnUsers(t *testing.T) {
	t.Parallel()
	nodes, _ := startClusterOnDisk(t, 4)
	nodes[0].changeUsers(setUser("ann", "on", ">secret-of-ann"))
	offline := nodes[3]
	offline.stopAndWaitForPeers(nodes[:3]...)
	nodes[0].changeUsers(cluster.ChangeUsers{Delete: []string{"ann"}})
	offline.start()
	require.True(t, offline.canLogIn("ann", "secret-of-ann"))
	require.Eventually(t, func() bool { return !offline.canLogIn("ann", "secret-of-ann") }, testTimeout, time.Millisecond)
}

// The map tells the new node that the cluster has users.
func TestNewNodeRejectsLoginsUntilUsersArrive(t *testing.T) {
	t.Parallel()
	nodes, m := startClusterOnDisk(t, 1)
	nodes[0].changeUsers(setUser("ann", "on", ">secret-of-ann"))
	late := startTestNode(t, "late")
	m = m.Clone()
	m.Epoch, m.Revision, m.HasUsers = 2, 2, true
	m.Members = append(m.Members, cluster.Member{
		ID: late.node.ID(), Name: late.name, State: cluster.MemberActive, PeerAddress: late.address(),
	})
	publish(t, m, late)
	require.Nil(t, late.node.Users().Anonymous())
	ready, why := late.node.Ready()
	require.False(t, ready)
	require.Contains(t, why, "waiting for the user list")
	publish(t, m, nodes[0])
	require.Eventually(t, func() bool { return late.canLogIn("ann", "secret-of-ann") }, testTimeout, time.Millisecond)
}

func TestRequireLoginRejectsAnonymousClients(t *testing.T) {
	t.Parallel()
	s := newTestNode(t, filepath.Join(t.TempDir(), "n1"))
	s.requireLogin = true
	s.start()
	m := testMap([]*testNode{s}, 1, 1)
	publish(t, m, s)
	require.Nil(t, s.node.Users().Anonymous())
	s.changeUsers(setUser("ann", "on", ">secret-of-ann"))
	require.Nil(t, s.node.Users().Anonymous(), "adding the first user must not allow anonymous access")
	waitReady(t, s)
}

// After a majority is lost, the surviving replica may have an older user list than the one that the nodes have applied.
func TestLostUserListIsRestored(t *testing.T) {
	t.Parallel()
	nodes, _ := startClusterOnDisk(t, 1)
	s := nodes[0]
	s.changeUsers(setUser("ann", "on"))
	newer, err := s.node.Users().Apply(setUser("bob", "on"))
	require.NoError(t, err)
	s.stop()
	require.NoError(t, os.WriteFile(filepath.Join(s.dir, usersFile), newer.Encode(), 0o600))
	s.start()
	require.NotNil(t, s.changeUsers(setUser("cid", "on")))
	require.NotNil(t, s.node.Users().User("bob"))
	require.EqualValues(t, 3, s.node.Users().Revision())
}
