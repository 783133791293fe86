package access

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// ownedChange is what the operator of a cluster sends for the default user.
func ownedChange(clusterID string, keep bool, passwords ...string) cluster.ChangeUsers {
	rules := []string{"reset", "on", "~*", "&*", "+@all"}
	for _, p := range passwords {
		rules = append(rules, ">"+p)
	}
	return cluster.ChangeUsers{ClusterID: clusterID, Set: []cluster.SetUser{
		{Name: DefaultName, Owner: "KVCluster shop/shop", Rules: rules, KeepInherited: keep},
	}}
}

func TestInheritedPasswordsStayValidUntilRevoked(t *testing.T) {
	stored := func(u *Users, err error) *Users {
		require.NoError(t, err)
		u, err = Decode(u.Encode())
		require.NoError(t, err)
		return u
	}
	valid := func(u *Users) (passwords []string) {
		for _, p := range []string{"east", "west", "rotated"} {
			if _, ok := u.Login(DefaultName, p); ok {
				passwords = append(passwords, p)
			}
		}
		return passwords
	}
	east := stored(Open().Apply(ownedChange("e", true, "east")))
	require.Equal(t, []string{"rotated"}, valid(stored(east.Apply(ownedChange("e", true, "rotated")))), "its own passwords are replaced")
	unstamped := stored(Open().Apply(ownedChange("", false, "east"))) // as in 0.4.0
	require.Equal(t, []string{"rotated"}, valid(stored(unstamped.Apply(ownedChange("e", true, "rotated")))))

	for name, apply := range map[string]func(cluster.ChangeUsers) (*Users, error){
		"promoted": east.ApplyAfterPromotion, "promoted from 0.4.0": unstamped.ApplyAfterPromotion, "restored": unstamped.Restored(true).Apply,
	} {
		west := stored(apply(ownedChange("w", true, "west")))
		require.Equal(t, []string{"east", "west"}, valid(west), name)
		require.Equal(t, 1, west.Status().Users[0].InheritedPasswords)
		require.True(t, west.User(DefaultName).IsOutdated(CredentialOf("east")))
		require.Equal(t, west.Revision(), stored(west.ApplyAfterPromotion(ownedChange("w", true, "west"))).Revision())
		require.Equal(t, []string{"east", "rotated"}, valid(stored(west.ApplyAfterPromotion(ownedChange("w", true, "rotated")))))
		require.Equal(t, []string{"east", "west"}, valid(stored(west.ApplyAfterPromotion(ownedChange("e", true, "east")))), "switching back")

		finished := stored(west.ApplyAfterPromotion(ownedChange("w", false, "west")))
		require.Equal(t, []string{"west"}, valid(stored(finished.ApplyAfterPromotion(ownedChange("w", true, "west")))))
	}

	same, err := east.Preview(ownedChange("w", true, "east"))
	require.NoError(t, err)
	require.Zero(t, same.Users[0].InheritedPasswords)

	var many []string
	for i := range MaxPasswords - 1 {
		many = append(many, fmt.Sprint("token", i))
	}
	full := stored(Open().Apply(ownedChange("e", true, append(many, "east")...)))
	require.Equal(t, []string{"east", "west"}, valid(stored(full.ApplyAfterPromotion(ownedChange("w", true, "west")))))
}

func TestRestoreDoesNotWidenAPassword(t *testing.T) {
	for _, rule := range []string{"off", "-flushall"} {
		old, err := Open().Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: DefaultName, Rules: []string{">old", rule}}}})
		require.NoError(t, err)
		restored, err := old.Restored(true).Apply(ownedChange("w", true, "new"))
		require.NoError(t, err)
		_, ok := restored.Login(DefaultName, "old")
		require.False(t, ok, rule)
	}
}

func TestAnOwnerThatSurvivedARestoreKeepsOnlyWhatItHadInherited(t *testing.T) {
	apply := func(u *Users, c cluster.ChangeUsers) *Users {
		u, err := Decode(u.Restored(true).Encode())
		require.NoError(t, err)
		u, err = u.Apply(c)
		require.NoError(t, err)
		return u
	}
	source := apply(apply(Open(), ownedChange("a", true, "inherited")), ownedChange("b", true, "replaced"))
	for owner, keepsReplaced := range map[string]bool{"KVCluster shop/shop": false, "KVCluster shop/other": true} {
		change := ownedChange("c", true, "current")
		change.Set[0].Owner, change.Set[0].Resumes = owner, true
		restored := apply(source, change)
		for password, want := range map[string]bool{"inherited": true, "replaced": keepsReplaced, "current": true} {
			_, ok := restored.Login(DefaultName, password)
			require.Equal(t, want, ok, "%s: %s", owner, password)
		}
		again, err := restored.Apply(change)
		require.NoError(t, err)
		require.Same(t, restored, again)
	}
}
