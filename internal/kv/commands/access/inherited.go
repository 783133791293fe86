package access

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// A promoted standby and a restored cluster have the users of another cluster, whose passwords the applications use. The resources of
// the new cluster usually hold other passwords. When one of them first sets a user, the earlier passwords therefore stay valid as
// inherited ones, until a change no longer asks to keep them.

// inheritedPasswords returns the passwords that came from another cluster than the given one, in which s sets the user.
func (u *User) inheritedPasswords(s cluster.SetUser, clusterID string, isPromoted bool) []hash {
	switch {
	case u == nil || !u.enabled:
		return nil
	case u.setIn == clusterID, u.setIn == "" && !isPromoted, s.Resumes && u.formerOwner == s.Owner:
		return u.passwords[:u.inherited]
	}
	return u.passwords
}

// inherit adds the passwords that the user lacks, as its oldest. If there are too many, the newest are kept.
func (u *User) inherit(passwords []hash) {
	if u.inherited = 0; u.noPassword {
		return
	}
	missing := slices.DeleteFunc(slices.Clone(passwords), func(h hash) bool { return slices.Contains(u.passwords, h) })
	missing = missing[max(0, len(missing)+len(u.passwords)-MaxPasswords):]
	u.passwords, u.inherited = append(missing, u.passwords...), len(missing)
}

// Preview returns the users as they would be if the cluster were promoted and got the change. The mode and revision are the current ones.
func (u *Users) Preview(c cluster.ChangeUsers) (*cluster.UsersStatus, error) {
	next, err := u.ApplyAfterPromotion(c)
	if err != nil {
		return nil, err
	}
	status := next.Status()
	status.Revision, status.Mode = u.revision, u.mode
	return status, nil
}
