package access

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestRestoredUsersHaveNoOwner(t *testing.T) {
	old, err := Open().Apply(cluster.ChangeUsers{Mode: cluster.AccessRequired, Set: []cluster.SetUser{
		{Name: "default", Owner: "KVCluster shop/shop", Rules: []string{"resetpass", ">old"}},
		{Name: "checkout", Owner: "KVUser shop/checkout", Rules: []string{"on", ">secret", "~*", "+@all"}},
		{Name: "anybody", Rules: []string{"on", "nopass", "~*", "+@all"}},
	}})
	require.NoError(t, err)
	login := func(u *Users, name, password string) bool { _, ok := u.Login(name, password); return ok }

	same := old.Restored(false)
	require.Equal(t, old.Revision(), same.Revision())
	require.Nil(t, same.Anonymous())
	require.True(t, login(same, "default", "old"))
	require.True(t, login(same, "checkout", "secret"))
	require.True(t, login(same, "anybody", ""))
	taken, err := same.Apply(cluster.ChangeUsers{
		Set: []cluster.SetUser{{Name: "default", Owner: "KVCluster shop/other", Rules: []string{"resetpass", ">new"}}},
	})
	require.NoError(t, err, "another cluster may take over a restored user")
	require.True(t, login(taken, "default", "new"))

	// A cluster with its own password requires a login even if the old one did not.
	open, err := old.Apply(cluster.ChangeUsers{Mode: cluster.AccessOptional})
	require.NoError(t, err)
	closed := open.Restored(true)
	require.Nil(t, closed.Anonymous())
	require.True(t, login(closed, "default", "old"), "the applications still use it")
	require.False(t, login(closed, "anybody", ""))
	require.True(t, login(closed, "checkout", "secret"))
}
