package access

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// withUsers applies changes of the form "name rule ..." and fails the test if one is rejected.
func withUsers(t testing.TB, u *Users, changes ...string) *Users {
	t.Helper()
	for _, c := range changes {
		words := strings.Fields(c)
		next, err := u.Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: words[0], Rules: words[1:]}}})
		require.NoError(t, err, c)
		u = next
	}
	return u
}

func loggedIn(t testing.TB, u *Users, name, password string) *User {
	t.Helper()
	user, ok := u.Login(name, password)
	require.True(t, ok, name)
	return user
}

func TestClusterWithoutUsersIsOpen(t *testing.T) {
	u := Open()
	require.True(t, u.Anonymous().Unrestricted())
	require.Equal(t, "default", loggedIn(t, u, "default", "anything").Name())
	require.Equal(t, "on nopass sanitize-payload ~* &* +@all", strings.Join(u.User("default").Rules(), " "))
	_, ok := u.Login("other", "anything")
	require.False(t, ok)
	same, err := u.Apply(cluster.ChangeUsers{Mode: cluster.AccessOpen, Set: []cluster.SetUser{{Name: "default", Rules: []string{"nopass"}}}})
	require.NoError(t, err)
	require.Same(t, u, same, "a no-op change returns the same user list")
}

func TestOnlyCurrentPasswordsAreStillAccepted(t *testing.T) {
	extra := "extra"
	u := withUsers(t, Open(), "default >old >new", "joe on >own", "free on nopass", "default <old")
	u = u.WithExtraPassword(func() string { return extra })
	accepts := func(name, password string) bool { return u.StillAccepts(u.User(name), CredentialOf(password)) }
	require.True(t, accepts("default", "new"))
	require.False(t, accepts("default", "old"))
	require.True(t, accepts("free", "anything"))
	require.True(t, accepts("default", "extra"))
	require.False(t, accepts("joe", "extra"))
	extra = ""
	require.False(t, accepts("default", "extra"))
	require.False(t, accepts("default", ""))
}

func TestClosedRejectsAllLogins(t *testing.T) {
	require.Nil(t, Closed().Anonymous())
	for _, password := range []string{"", "x", strings.Repeat("\x00", 32)} {
		_, ok := Closed().Login("default", password)
		require.False(t, ok)
	}
	u := withUsers(t, Closed(), "default >secret")
	require.Equal(t, cluster.AccessRequired, u.Mode())
	require.True(t, loggedIn(t, u, "default", "secret").Unrestricted())
}

// TestAccessModes moves a cluster through the access modes and checks each with no login, a wrong password and
// the correct one.
func TestAccessModes(t *testing.T) {
	u := Open()
	for _, step := range []struct {
		change           cluster.ChangeUsers
		mode             cluster.AccessMode
		none, wrong, own bool
	}{
		{cluster.ChangeUsers{}, cluster.AccessOpen, true, true, true},
		{
			cluster.ChangeUsers{Mode: "Optional", Set: []cluster.SetUser{{Name: "default", Rules: []string{">right"}}}}, cluster.AccessOptional,
			true, false, true,
		},
		{cluster.ChangeUsers{Mode: "Required"}, cluster.AccessRequired, false, false, true},
		{cluster.ChangeUsers{Mode: "Open"}, cluster.AccessOpen, true, true, true},
		{cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "default", Rules: []string{"nopass"}}}}, cluster.AccessOpen, true, true, true},
		{cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "default", Rules: []string{">right"}}}}, cluster.AccessRequired, false, false, true},
		{cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "default", Rules: []string{"nopass"}}}}, cluster.AccessOpen, true, true, true},
	} {
		var err error
		u, err = u.Apply(step.change)
		require.NoError(t, err)
		_, wrong := u.Login("default", "wrong")
		_, own := u.Login("default", "right")
		require.Equal(t, step.mode, u.Mode(), "%+v", step.change)
		require.Equal(t, []bool{step.none, step.wrong, step.own}, []bool{u.Anonymous() != nil, wrong, own}, "%+v", step.change)
	}
}

func TestLoginEndsWhenUserIsDeletedOrDisabled(t *testing.T) {
	before := withUsers(t, Open(), "u on >a", "free on nopass")
	user, free := loggedIn(t, before, "u", "a"), loggedIn(t, before, "free", "")
	for changes, stays := range map[string]bool{
		"u +get":                          true,
		"u >b|u <a":                       true,
		"u reset on >b ~x":                true,
		"other on >x":                     true,
		"u off":                           false,
		"u off|u on":                      false,
		"DELETE|u on >a":                  false,
		"u reset on nopass|u resetpass":   false,
		"u nopass":                        true,
		"free +get":                       true,
		"free >now|u on":                  true,
		"default on nopass|default >pass": true,
	} {
		u := before
		for _, c := range strings.Split(changes, "|") {
			if c == "DELETE" {
				var err error
				u, err = u.Apply(cluster.ChangeUsers{Delete: []string{"u", "nosuch"}})
				require.NoError(t, err)
				continue
			}
			u = withUsers(t, u, c)
		}
		decoded, err := Decode(u.Encode())
		require.NoError(t, err)
		for _, now := range []*Users{u, decoded} {
			require.Equal(t, stays, now.Current(user) != nil, changes)
			require.Equal(t, !strings.Contains(changes, "free >"), now.Current(free) != nil, changes)
		}
	}
}

func TestApplyIsAtomic(t *testing.T) {
	u, err := withUsers(t, Open(), "u on >a").Apply(cluster.ChangeUsers{
		Set: []cluster.SetUser{{Name: "checkout", Rules: []string{"on", ">x"}, Owner: "KVUser shop/checkout"}},
	})
	require.NoError(t, err)
	for _, c := range []struct {
		change cluster.ChangeUsers
		want   string
		is     error
	}{
		{cluster.ChangeUsers{Mode: "Closed"}, `unknown access mode "Closed": use Open, Optional or Required`, cluster.ErrInvalid},
		{cluster.ChangeUsers{Delete: []string{"u", "default"}}, "The 'default' user cannot be removed", cluster.ErrInvalid},
		{
			cluster.ChangeUsers{Delete: []string{"u", "checkout"}}, "user 'checkout' is managed by KVUser shop/checkout: change it there",
			cluster.ErrConflict,
		},
		{cluster.ChangeUsers{Delete: []string{"u"}, Set: []cluster.SetUser{{Name: "checkout", Rules: []string{"+get"}}}},
			"user 'checkout' is managed by KVUser shop/checkout: change it there", cluster.ErrConflict},
		{cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "new"}, {Name: "u", Rules: []string{"+get", "+nosuch"}}}},
			"Error in ACL SETUSER modifier '+nosuch': Unknown command or category name in ACL", cluster.ErrInvalid},
		{
			cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "a b"}}}, "Usernames can't contain spaces, control characters or invalid UTF-8",
			cluster.ErrInvalid,
		},
		{
			cluster.ChangeUsers{Set: []cluster.SetUser{{Name: strings.Repeat("n", 129)}}}, "a username must be 1 to 128 bytes long",
			cluster.ErrInvalid,
		},
	} {
		next, err := u.Apply(c.change)
		require.Nil(t, next)
		require.EqualError(t, err, c.want)
		require.ErrorIs(t, err, c.is)
	}
	for _, c := range []cluster.ChangeUsers{
		{Delete: []string{"checkout"}, By: "KVUser shop/checkout"},
		{Set: []cluster.SetUser{{Name: "checkout", Rules: []string{"+get"}, Owner: "KVUser shop/checkout"}}},
	} {
		next, err := u.Apply(c)
		require.NoError(t, err)
		require.Equal(t, u.Revision()+1, next.Revision())
	}
}

func TestStatusHasNoPasswordsAndNoHashes(t *testing.T) {
	u := withUsers(t, Open(), "app on >planted-password ~app:* +@read (%R~price:* +get)")
	require.Equal(t, &cluster.UsersStatus{Revision: 1, Mode: "Open", Users: []cluster.UserStatus{
		{
			Name: "app", Enabled: true, Passwords: 1,
			Rules: "on sanitize-payload ~app:* resetchannels -@all +@read (%R~price:* resetchannels -@all +get)",
		},
		{Name: "default", Enabled: true, Rules: "on nopass sanitize-payload ~* &* +@all"},
	}}, u.Status())
}

func TestTokenIdentifiesUser(t *testing.T) {
	token := NewToken("team.app")
	u := withUsers(t, Open(), "team.app on >"+token, "other on >else")
	user, ok := u.LoginToken(token)
	require.True(t, ok)
	require.Equal(t, "team.app", user.Name())
	require.Same(t, user, loggedIn(t, u, "team.app", token))
	for _, wrong := range []string{"", ".", "team.app.x", "other." + token[9:], "else"} {
		_, ok := u.LoginToken(wrong)
		require.False(t, ok, wrong)
	}
}

func TestEncodeDecodeRoundTrip(t *testing.T) {
	u := withUsers(t, Open(), "default >x", "app on >a >b ~app:* %R~b &c +@read -get +select|0 (%W~q +set) skip-sanitize-payload")
	read, err := Decode(u.Encode())
	require.NoError(t, err)
	require.Equal(t, u.Status(), read.Status())
	require.Equal(t, string(u.Encode()), string(read.Encode()))
	require.Nil(t, read.Anonymous())

	later, err := Decode([]byte(`{"version":1,"revision":7,"mode":"Required","users":[{"name":"default","rules":["on","~*","+@all","-later","-@newer","-config|soon"]}]}`))
	require.NoError(t, err, "unknown names from a newer version are accepted")
	require.Contains(t, string(later.Encode()), `"-later","-@newer","-config|soon"`)

	for _, damaged := range []string{
		``, `{}`, `{"version":2}`, `{"version":1,"mode":"Open"}`, `{"version":1,"mode":"Other","users":[{"name":"default","rules":[]}]}`,
		`{"version":1,"mode":"Open","users":[{"name":"default","rules":["#planted"]}]}`, strings.Repeat(" ", maxDocument+1),
	} {
		_, err := Decode([]byte(damaged))
		require.Error(t, err)
		require.NotContains(t, err.Error(), "planted")
	}
}

func TestDecodingParsesOnlyTheUsersThatHaveChanged(t *testing.T) {
	before := withUsers(t, Open(), "same on >a ~a:* +get", "changed on >b ~b:* +get")
	encoded := withUsers(t, before, "changed +set").Encode()
	after, err := DecodeAfter(before, encoded)
	require.NoError(t, err)
	require.Same(t, before.User("same"), after.User("same"))
	require.Contains(t, after.User("changed").Rules(), "+set")
	require.Equal(t, encoded, after.Encode())
}

func TestAHugeChangeIsRefusedBeforeItsRulesAreApplied(t *testing.T) {
	repeated := slices.Repeat([]string{"~same"}, maxRuleWords+1)
	for _, rules := range [][]string{repeated, {"(" + strings.Join(repeated, " ") + ")"}} {
		_, err := Open().Apply(cluster.ChangeUsers{Set: []cluster.SetUser{{Name: "u", Rules: rules}}})
		require.ErrorIs(t, err, errTooManyRules)
	}
}
