package node

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/access"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/operations"
)

// startClusterWithFormat is like startCluster, with the given batch format.
func startClusterWithFormat(t *testing.T, nodes, format int) ([]*seat, *cluster.Map) {
	seats := make([]*seat, nodes)
	for i := range seats {
		seats[i] = newSeat(t, string(rune('a'+i)))
	}
	m := testMap(seats, 2, min(nodes, 3))
	m.BatchFormat = format
	publish(t, m, seats...)
	waitReady(t, seats...)
	return seats, m
}

func setUser(name string, rules ...string) cluster.ChangeUsers {
	return cluster.ChangeUsers{By: "test", Set: []cluster.SetUser{{Name: name, Rules: rules}}}
}

func (s *seat) changeUsers(c cluster.ChangeUsers) *cluster.UsersStatus {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	status, err := s.node.ChangeUsers(ctx, c)
	require.NoError(s.t, err)
	return status
}

func (s *seat) letsIn(name, password string) bool {
	_, ok := s.node.Users().Login(name, password)
	return ok
}

func TestAChangeOfUsersIsInForceEverywhereWhenItIsAcknowledged(t *testing.T) {
	t.Parallel()
	seats, _ := startClusterWithFormat(t, 4, 2) // the last node has no replica of partition 0
	heard := make([]uint64, len(seats))
	for i, s := range seats {
		require.Equal(t, access.Open(), s.node.Users())
		s.node.OnUsers(func(u *access.Users) { heard[i] = u.Revision() })
	}
	for round := range 5 {
		by := seats[round%len(seats)]
		before := by.changeUsers(setUser("ann", "on", ">secret-of-ann", "~*", "+@all"))
		for i, s := range seats {
			require.True(t, s.letsIn("ann", "secret-of-ann"), s.name)
			require.Equal(t, before.Revision, heard[i])
		}
		require.Equal(t, before, by.changeUsers(setUser("ann", "on")), "nothing changes")
		after := seats[(round+1)%len(seats)].changeUsers(cluster.ChangeUsers{Delete: []string{"ann"}})
		require.Equal(t, before.Revision+1, after.Revision)
		for i, s := range seats {
			require.False(t, s.letsIn("ann", "secret-of-ann"), s.name)
			require.Equal(t, after.Revision, heard[i])
			status, err := s.node.UsersStatus(t.Context())
			require.NoError(t, err)
			require.Equal(t, after, status)
		}
	}
	require.Equal(t, ":0\r\n", seats[0].do("DBSIZE"))
	_, err := seats[0].node.ChangeUsers(t.Context(), setUser("ann", "+nosuch"))
	require.ErrorIs(t, err, cluster.ErrInvalid)
}

func TestChangesOfUsersAtTheSameTimeAllHappen(t *testing.T) {
	t.Parallel()
	seats, _ := startClusterWithFormat(t, 3, 2)
	names := []string{"ann", "bob", "cid", "dan", "eve", "fay"}
	done := make(chan error)
	for i, name := range names {
		go func() {
			_, err := seats[i%3].node.ChangeUsers(context.Background(), setUser(name, "on"))
			done <- err
		}()
	}
	for range names {
		require.NoError(t, <-done)
	}
	for _, s := range seats {
		require.EqualValues(t, len(names), s.node.Users().Revision())
		for _, name := range names {
			require.NotNil(t, s.node.Users().User(name))
		}
	}
}

func TestANodeKnowsTheUsersAfterARestartWithNobodyElseThere(t *testing.T) {
	t.Parallel()
	seats, _ := startClusterWithFormat(t, 3, 2)
	seats[0].changeUsers(setUser("ann", "on", ">secret-of-ann"))
	for _, s := range seats {
		s.stop()
	}
	seats[1].start()
	require.True(t, seats[1].letsIn("ann", "secret-of-ann"))
	file := filepath.Join(seats[1].dir, usersFile)
	info, err := os.Stat(file)
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode())

	seats[1].stop()
	require.NoError(t, os.WriteFile(file, []byte("{"), 0o600))
	seats[1].start()
	require.Equal(t, access.Closed(), seats[1].node.Users(), "nobody knows who may come in")
	seats[0].start()
	require.Eventually(t, func() bool { return seats[1].letsIn("ann", "secret-of-ann") }, patience, time.Millisecond)
}

func TestANodeThatWasAwayLearnsTheUsersAndThenCounts(t *testing.T) {
	t.Parallel()
	seats, _ := startClusterWithFormat(t, 4, 2)
	seats[0].changeUsers(setUser("ann", "on", ">secret-of-ann"))
	away := seats[3]
	away.stopNoticed(seats[:3]...)
	seats[0].changeUsers(cluster.ChangeUsers{Delete: []string{"ann"}})
	away.start()
	require.True(t, away.letsIn("ann", "secret-of-ann"))
	require.Eventually(t, func() bool { return !away.letsIn("ann", "secret-of-ann") }, patience, time.Millisecond)
}

// The map tells the new node that the cluster has users.
func TestANewNodeLetsNobodyInBeforeItKnowsTheUsers(t *testing.T) {
	t.Parallel()
	seats, m := startClusterWithFormat(t, 1, 2)
	seats[0].changeUsers(setUser("ann", "on", ">secret-of-ann"))
	late := newSeat(t, "late")
	m = m.Clone()
	m.Epoch, m.Revision, m.HasUsers = 2, 2, true
	m.Members = append(m.Members, cluster.Member{ID: late.node.ID(), Name: late.name, State: cluster.MemberActive, PeerAddress: late.address()})
	publish(t, m, late)
	require.Nil(t, late.node.Users().Anonymous())
	ready, why := late.node.Ready()
	require.False(t, ready)
	require.Contains(t, why, "waiting for the user list")
	publish(t, m, seats[0])
	require.Eventually(t, func() bool { return late.letsIn("ann", "secret-of-ann") }, patience, time.Millisecond)
}

func TestANodeThatNeedsLoginsIsNotReadyBeforeThereAreUsers(t *testing.T) {
	t.Parallel()
	s := seatOn(t, filepath.Join(t.TempDir(), "n1"))
	s.requireLogin = true
	s.start()
	m := testMap([]*seat{s}, 1, 1)
	m.BatchFormat = 2
	publish(t, m, s)
	require.Nil(t, s.node.Users().Anonymous())
	s.changeUsers(setUser("ann", "on", ">secret-of-ann"))
	require.Nil(t, s.node.Users().Anonymous(), "who is added first opens the cluster to nobody else")
	waitReady(t, s)
}

func TestUsersWaitForMembersThatCannotReadThem(t *testing.T) {
	t.Parallel()
	seats, m := startClusterWithFormat(t, 3, 0)
	status, err := seats[0].node.ChangeUsers(t.Context(), cluster.ChangeUsers{Mode: cluster.AccessOpen})
	require.NoError(t, err, "nothing changes")
	require.Zero(t, status.Revision)
	_, err = seats[0].node.ChangeUsers(t.Context(), setUser("ann", "on"))
	require.ErrorContains(t, err, "upgrade the coordinator")
	require.ErrorIs(t, err, cluster.ErrConflict)
	m = m.Clone()
	m.Revision, m.Member(seats[0].node.ID()).BatchFormat = 2, 2
	publish(t, m, seats...)
	_, err = seats[0].node.ChangeUsers(t.Context(), setUser("ann", "on"))
	require.ErrorContains(t, err, "upgrade b, c first")
	spec, args := operations.SetUsers(0, 1, nil)
	require.Contains(t, seats[0].call(spec, args), "-ERR 'ringkv.users.set' is unavailable until every node runs a version that supports it")

	m = m.Clone()
	m.Revision, m.BatchFormat = 3, 2
	publish(t, m, seats...)
	seats[0].changeUsers(setUser("ann", "on"))
	m = m.Clone()
	m.Revision, m.BatchFormat = 4, 0 // an older coordinator omits the format
	publish(t, m, seats...)
	seats[0].changeUsers(setUser("bob", "on"))
}

// After a majority is lost, the surviving replica may have an older user list than the one that the nodes have applied.
func TestLostUsersArePutBack(t *testing.T) {
	t.Parallel()
	seats, _ := startClusterWithFormat(t, 1, 2)
	s := seats[0]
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
