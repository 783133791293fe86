package access

import "github.com/ringkv/ringkv/internal/kv/cluster"

// Restored returns the users for a cluster that is restored from a backup with the users u. Owners are cleared, so the
// first resource that declares a user in the new cluster adopts it, and can inherit its passwords.
//
// ownPassword is set if the new cluster will be given its own password first. It then requires a login, and users without a
// password are dropped. The default user gets all permissions, so it keeps its passwords only if it had them all.
func (u *Users) Restored(ownPassword bool) *Users {
	next := &Users{revision: u.revision, mode: u.mode, byName: make(map[string]*User, len(u.byName))}
	for name, user := range u.byName {
		switch {
		case ownPassword && name == DefaultName && (user.noPassword || !user.enabled || !user.unrestricted):
			user = closed.byName[DefaultName]
		case ownPassword && user.noPassword:
			continue
		}
		user = user.clone()
		user.owner, user.formerOwner, user.setIn = "", user.owner, cluster.SetInBackup
		next.byName[name] = user.seal()
	}
	if ownPassword {
		next.mode = cluster.AccessRequired
	}
	return next.resolveAnonymous()
}
