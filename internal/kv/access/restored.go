package access

import "github.com/ringkv/ringkv/internal/kv/cluster"

// Restored returns the users for a cluster that is restored from a backup with the users u. Owners are cleared, so the
// first resource that declares a user in the new cluster adopts it.
//
// ownPassword is set if the new cluster will be given its own password first. The default user then cannot log in until
// that happens, and other users without a password are dropped.
func (u *Users) Restored(ownPassword bool) *Users {
	next := &Users{revision: u.revision, mode: u.mode, byName: make(map[string]*User, len(u.byName))}
	for name, user := range u.byName {
		if ownPassword && user.noPassword && name != DefaultName {
			continue
		}
		user = user.clone()
		user.owner = ""
		next.byName[name] = user
	}
	if ownPassword {
		next.mode, next.byName[DefaultName] = cluster.AccessRequired, closed.byName[DefaultName]
	}
	return next.resolveAnonymous()
}
