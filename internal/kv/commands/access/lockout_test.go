package access

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

func TestRecoveryEndsEveryLockout(t *testing.T) {
	for changes, want := range map[string]cluster.Lockout{
		"app on >a +get":                          "",
		"default >forgotten":                      "",
		"default off, admin on >a (+acl|setuser)": "",
		"default off":                             cluster.NoLogin,
		"default resetpass":                       cluster.NoLogin,
		"default reset, a on +@all, b >b +@all":   cluster.NoLogin,
		"default -acl":                            cluster.NoAdministrator,
		"default off, app on >a ~* +@all -@admin": cluster.NoAdministrator,
	} {
		u := withUsers(t, Open(), strings.Split(changes, ",")...)
		require.Equal(t, want, u.Lockout(), changes)
		u, err := u.Apply(cluster.ChangeUsers{Set: Recovery(DefaultName, "new")})
		require.NoError(t, err)
		require.Empty(t, u.Lockout(), changes)
		require.True(t, loggedIn(t, u, DefaultName, "new").Unrestricted(), changes)
		require.Nil(t, u.Anonymous(), changes)
	}
	require.Empty(t, Closed().Lockout())
	require.Empty(t, withUsers(t, Open(), "default resetpass").WithExtraPassword(func() string { return "extra" }).Lockout())
}

func TestRecoveryGrantsNothingToEarlierClients(t *testing.T) {
	before := withUsers(t, Open(), "app on >old +get")
	after, err := before.Apply(cluster.ChangeUsers{Set: Recovery("app", "new")})
	require.NoError(t, err)
	require.Nil(t, after.Current(loggedIn(t, before, "app", "old")))
	_, ok := after.Login("app", "old")
	require.False(t, ok)
}

func TestOwnChangeDoesNotUndoAConcurrentRevocation(t *testing.T) {
	before := withUsers(t, Open(), "me on >m +@all")
	change := cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "me", Rules: []string{"~k"}}}}
	require.NotNil(t, withUsers(t, before, "other on", "me ~k").AfterOwnChange(before, "me", change))
	require.Nil(t, withUsers(t, before, "me off", "me ~k").AfterOwnChange(before, "me", change))
}
