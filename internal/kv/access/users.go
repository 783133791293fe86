package access

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// DefaultName is the user that clients are who have not logged in, where they need not.
const DefaultName = "default"

// Users is who may use a cluster, at one revision. It is immutable.
type Users struct {
	revision uint64
	mode     cluster.AccessMode
	byName   map[string]*User
	// anonymous is who a client is without a login; nil: nobody.
	anonymous *User
}

// Keeper has the users of a cluster: in production it is the node.
type Keeper interface {
	// Users returns what is in force, never nil. It costs one atomic load.
	Users() *Users
	// ChangeUsers returns when the change is in force on every node that is connected to the
	// others.
	ChangeUsers(ctx context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error)
	// OnUsers has f called after each change, before the change is acknowledged.
	OnUsers(f func(*Users))
}

var (
	// everybody is who a client without a login is while the user default needs a password.
	everybody = newDefault()
	open      = (&Users{mode: cluster.AccessOpen, byName: map[string]*User{DefaultName: newDefault()}}).settle()
	closed    = (&Users{mode: cluster.AccessRequired, byName: map[string]*User{DefaultName: newDefault("resetpass")}}).settle()
)

// newDefault makes the user that every cluster has, who may do everything and needs no password
// unless the rules say otherwise.
func newDefault(rules ...string) *User {
	u := newUser(DefaultName)
	if err := u.change(append([]string{"on", "nopass", "~*", "&*", "+@all"}, rules...), false); err != nil {
		panic(err)
	}
	return u
}

// Open returns the users of a cluster that was never told of any: everybody, with all rights.
// Its revision is 0.
func Open() *Users { return open }

// Closed returns the users of a cluster that needs logins and was not told of any user yet:
// nobody gets in. Its revision is 0.
func Closed() *Users { return closed }

// Revision returns by how many changes the users came about.
func (u *Users) Revision() uint64 { return u.revision }

// Mode returns whom the cluster serves.
func (u *Users) Mode() cluster.AccessMode { return u.mode }

// User returns the user of that name, or nil.
func (u *Users) User(name string) *User { return u.byName[name] }

// All returns all users in the order of their names.
func (u *Users) All() []*User {
	return slices.SortedFunc(maps.Values(u.byName), func(a, b *User) int { return strings.Compare(a.name, b.name) })
}

// Anonymous returns who a client is that has not logged in; nil: he has to.
func (u *Users) Anonymous() *User { return u.anonymous }

// settle works out what follows from the users.
func (u *Users) settle() *Users {
	u.anonymous = everybody
	if u.mode == cluster.AccessRequired {
		u.anonymous = nil
	} else if d := u.byName[DefaultName]; d.admitsAll() {
		u.anonymous = d
	}
	return u
}

// Login returns the user of that name if the password is one of his. It takes equally long
// whatever is wrong. While a cluster is Open any password is right for the user default, whom
// everybody is: programs go on that still send the one of before.
func (u *Users) Login(name, password string) (*User, bool) {
	user := u.byName[name]
	var has [maxPasswords]hash // what is left zero is the hash of nothing that is known
	if user != nil {
		copy(has[:], user.passwords)
	}
	sent, same := sha256.Sum256([]byte(password)), 0
	for i := range has {
		same |= subtle.ConstantTimeCompare(sent[:], has[i][:])
	}
	switch {
	case user == nil:
		return nil, false
	case name == DefaultName && u.mode == cluster.AccessOpen:
		return u.anonymous, true
	case user.enabled && (user.noPassword || same == 1):
		return user, true
	}
	return nil, false
}

// Current returns what has become of a user since he logged in under earlier users; nil: his
// login has ended. It has when he was deleted or switched off, even if there is one of that name
// again, and when he had no password then and has one now. Who was default without a password is
// whoever needs no login now.
func (u *Users) Current(earlier *User) *User {
	if earlier.name == DefaultName && earlier.admitsAll() && u.anonymous != nil {
		return u.anonymous
	}
	if now := u.byName[earlier.name]; now != nil && now.enabled && now.since == earlier.since {
		return now
	}
	return nil
}

// Status tells what is in force, without passwords and hashes.
func (u *Users) Status() *cluster.UsersStatus {
	s := &cluster.UsersStatus{Revision: u.revision, Mode: u.mode}
	for _, user := range u.All() {
		s.Users = append(s.Users, cluster.UserStatus{
			Name: user.name, Owner: user.owner, Enabled: user.enabled, Passwords: len(user.passwords),
			Rules: strings.Join(user.rules(false), " "),
		})
	}
	return s
}

// Apply returns the users after a change, or u itself if it changes nothing. When anything of the
// change is wrong, nothing of it is done, and the error wraps cluster.ErrInvalid, or
// cluster.ErrConflict if it is about somebody else's user.
//
// A user with an owner is changed by a SetUser with the same Owner, and deleted by a change whose
// By is that owner or which has such a SetUser, too.
//
// Where the change does not say the mode, it follows from the user default as in Redis: an Open
// cluster needs logins as soon as he has a password or is off, and is Open again when he is told
// to need none.
func (u *Users) Apply(c cluster.ChangeUsers) (*Users, error) {
	next := &Users{revision: u.revision + 1, mode: u.mode, byName: maps.Clone(u.byName)}
	switch c.Mode {
	case "":
	case cluster.AccessOpen, cluster.AccessOptional, cluster.AccessRequired:
		next.mode = c.Mode
	default:
		return nil, invalidf("unknown access mode %.20q: use Open, Optional or Required", c.Mode)
	}
	for _, name := range c.Delete {
		if err := next.remove(name, c); err != nil {
			return nil, err
		}
	}
	for _, s := range c.Set {
		if err := next.set(s); err != nil {
			return nil, err
		}
	}
	if c.Mode == "" {
		next.followDefault(u)
	}
	if next.mode == u.mode && maps.Equal(next.byName, u.byName) {
		return u, nil
	}
	if n := len(next.byName); n > maxUsers {
		return nil, invalidf("a cluster can have at most %d users: delete some first", maxUsers)
	}
	if n := len(next.Encode()); n > maxDocument {
		return nil, invalidf("the user list would have %d bytes, the limit is %d: use fewer rules", n, maxDocument)
	}
	return next.settle(), nil
}

func (u *Users) remove(name string, c cluster.ChangeUsers) error {
	user := u.byName[name]
	switch {
	case user == nil:
		return nil
	case name == DefaultName:
		return invalidf("The 'default' user cannot be removed")
	case user.owner != "" && user.owner != c.By &&
		!slices.ContainsFunc(c.Set, func(s cluster.SetUser) bool { return s.Name == name && s.Owner == user.owner }):
		return ownedError(user)
	}
	delete(u.byName, name)
	return nil
}

func (u *Users) set(s cluster.SetUser) error {
	before := u.byName[s.Name]
	user := newUser(s.Name)
	if before != nil {
		if before.owner != "" && before.owner != s.Owner {
			return ownedError(before)
		}
		user = before.clone()
	} else if problem := nameProblem(s.Name); problem != "" {
		return invalidf("%s", problem)
	}
	user.owner = s.Owner
	if err := user.change(s.Rules, false); err != nil {
		return err
	}
	if before != nil && user.equal(before) {
		return nil
	}
	if before == nil || !before.enabled || before.noPassword && !user.noPassword {
		user.since = u.revision
	}
	u.byName[s.Name] = user
	return nil
}

// followDefault sets the mode by what has become of the user default.
func (u *Users) followDefault(before *Users) {
	was, is := before.byName[DefaultName].admitsAll(), u.byName[DefaultName].admitsAll()
	switch {
	case was && !is && u.mode == cluster.AccessOpen:
		u.mode = cluster.AccessRequired
	case !was && is && u.mode == cluster.AccessRequired:
		u.mode = cluster.AccessOpen
	}
}

// invalid is an error of who asked for a change.
type invalid string

func invalidf(format string, args ...any) error { return invalid(fmt.Sprintf(format, args...)) }

// Error implements error.
func (e invalid) Error() string { return string(e) }

// Unwrap makes it a cluster.ErrInvalid.
func (e invalid) Unwrap() error { return cluster.ErrInvalid }

// owned is the error for a change of a user whom somebody else declares.
type owned string

func ownedError(u *User) error {
	return owned("user '" + u.name + "' is managed by " + u.owner + ": change it there")
}

// Error implements error.
func (e owned) Error() string { return string(e) }

// Unwrap makes it a cluster.ErrConflict.
func (e owned) Unwrap() error { return cluster.ErrConflict }
