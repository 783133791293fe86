package access

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
)

var aclSetUser = catalog.Commands.Lookup([]byte("acl")).Subcommand([]byte("setuser"))

// Lockout returns what the user list makes impossible for every new client, or "". A node that is still waiting for its first list is
// not locked out.
func (u *Users) Lockout() cluster.Lockout {
	if u.revision == 0 || u.anonymous != nil && u.anonymous.MayChangeUsers() {
		return ""
	}
	lockout := cluster.NoLogin
	for _, user := range u.byName {
		if !u.canLogIn(user) {
			continue
		}
		if user.MayChangeUsers() {
			return ""
		}
		lockout = cluster.NoAdministrator
	}
	return lockout
}

// Hazard describes how a change would lock out the administrators or open the cluster, and how to avoid that. It returns "" if the change
// does neither, or is invalid.
func (u *Users) Hazard(c cluster.ChangeUsers) string {
	switch next, err := u.Apply(c); {
	case err != nil:
	case next.Lockout() != "":
		return "no user could manage users afterwards: add an administrator first"
	case u.anonymous == nil && next.anonymous != nil:
		return "clients would no longer need a password: leave out the default user"
	}
	return ""
}

// canLogIn reports whether Login accepts any password for a user.
func (u *Users) canLogIn(user *User) bool {
	return user.enabled &&
		(user.noPassword || len(user.passwords) > 0 || user.name == DefaultName && u.extraPassword != nil && u.extraPassword() != "")
}

// MayChangeUsers reports whether the user may run ACL SETUSER, and can thus give itself any permission.
func (u *User) MayChangeUsers() bool {
	return slices.ContainsFunc(u.selectors, func(s selector) bool { return s.has(aclSetUser.ID) })
}

// AfterOwnChange returns the login with which the author of a change continues, if the change modified the author's own user. Otherwise,
// or if another change has also modified that user since the list before, it returns nil.
//
// As in Redis, a client can thus disable its user and then create the one that replaces it. The login has the user's new permissions.
// If the user is disabled, the login ends as soon as another client changes that user in any way.
func (u *Users) AfterOwnChange(before *Users, author string, c cluster.ChangeUsers) *User {
	expected, err := before.Apply(c)
	if err != nil || !slices.ContainsFunc(c.Set, func(s cluster.SetUser) bool { return s.Name == author }) {
		return nil
	}
	want, user := expected.byName[author], u.byName[author]
	if want == nil || user == nil || !user.equal(want) {
		return nil
	}
	return user
}

// Recovery returns the changes that give a user all permissions and only the given password. Disabling the user first ends its
// existing logins, which would otherwise gain those permissions.
func Recovery(name, password string) []cluster.SetUser {
	return []cluster.SetUser{
		{Name: name, Rules: []string{"reset"}},
		{Name: name, Rules: []string{"on", ">" + password, "~*", "&*", "+@all"}},
	}
}
