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

// DefaultName is the name of the user that unauthenticated clients act as, where they are allowed.
const DefaultName = "default"

// Users is an immutable snapshot of a cluster's user list at one revision.
type Users struct {
	revision uint64
	mode     cluster.AccessMode
	byName   map[string]*User
	// anonymous is the user for unauthenticated clients, or nil if a login is required.
	anonymous *User
	// extraPassword may be nil; see WithExtraPassword.
	extraPassword func() string
}

// Provider provides access to the user list of a cluster. In production it is implemented by the node.
type Provider interface {
	// Users returns the applied user list, which is never nil. It costs one atomic load.
	Users() *Users
	// ChangeUsers applies a change and waits until every connected node has applied it.
	ChangeUsers(ctx context.Context, c cluster.ChangeUsers) (*cluster.UsersStatus, error)
	// OnUsers registers f to be called after each change, before the change is acknowledged.
	OnUsers(f func(*Users))
}

var (
	// anonymousDefault is the user for unauthenticated clients if logins are optional but the default user has a password.
	anonymousDefault = newDefault()
	open             = (&Users{mode: cluster.AccessOpen, byName: map[string]*User{DefaultName: newDefault()}}).resolveAnonymous()
	closed           = (&Users{
		mode: cluster.AccessRequired, byName: map[string]*User{DefaultName: newDefault("resetpass")},
	}).resolveAnonymous()
)

// newDefault returns the default user, which has all permissions and no password unless rules override that.
func newDefault(rules ...string) *User {
	u := newUser(DefaultName)
	if err := u.applyRules(append([]string{"on", "nopass", "~*", "&*", "+@all"}, rules...), false); err != nil {
		panic(err)
	}
	return u.seal()
}

// Open returns the user list of a cluster without configured users, in which every client has all permissions. Its
// revision is 0.
func Open() *Users { return open }

// Closed returns the user list of a cluster that requires logins but has no configured users yet, so every login fails.
// Its revision is 0.
func Closed() *Users { return closed }

// Revision returns the number of changes that produced this user list.
func (u *Users) Revision() uint64 { return u.revision }

// Mode returns the cluster's access mode.
func (u *Users) Mode() cluster.AccessMode { return u.mode }

// User returns the user of that name, or nil.
func (u *Users) User(name string) *User { return u.byName[name] }

// All returns all users in the order of their names.
func (u *Users) All() []*User {
	return slices.SortedFunc(maps.Values(u.byName), func(a, b *User) int { return strings.Compare(a.name, b.name) })
}

// Anonymous returns the user for unauthenticated clients, or nil if a login is required.
func (u *Users) Anonymous() *User { return u.anonymous }

// resolveAnonymous computes the anonymous user and returns u.
func (u *Users) resolveAnonymous() *Users {
	u.anonymous = anonymousDefault
	if u.mode == cluster.AccessRequired {
		u.anonymous = nil
	} else if d := u.byName[DefaultName]; d.allowsAnonymous() {
		u.anonymous = d
	}
	return u
}

// WithExtraPassword returns a list whose default user also accepts the result of password, unless that is empty. It is neither encoded
// nor passed on by Apply.
func (u *Users) WithExtraPassword(password func() string) *Users {
	if password == nil {
		return u
	}
	extended := *u
	extended.extraPassword = password
	return &extended
}

// Login returns the named user if the password is correct. It takes the same time whatever the cause of a failure. In
// an Open cluster the default user accepts any password, so that clients that still send a former password keep
// working.
func (u *Users) Login(name, password string) (*User, bool) {
	user := u.byName[name]
	var hashes [MaxPasswords]hash // unused slots stay zero, which is not the hash of any known input
	if user != nil {
		copy(hashes[:], user.passwords)
	}
	sent, match := sha256.Sum256([]byte(password)), 0
	for i := range hashes {
		match |= subtle.ConstantTimeCompare(sent[:], hashes[i][:])
	}
	if u.extraPassword != nil {
		extra := u.extraPassword()
		if sum := sha256.Sum256([]byte(extra)); extra != "" && name == DefaultName {
			match |= subtle.ConstantTimeCompare(sent[:], sum[:])
		}
	}
	switch {
	case user == nil:
		return nil, false
	case name == DefaultName && u.mode == cluster.AccessOpen:
		return u.anonymous, true
	case user.enabled && (user.noPassword || match == 1):
		return user, true
	}
	return nil, false
}

// Current returns the current version of a user that logged in under an earlier list, or nil if that login is no longer
// valid. A login ends when the user is deleted or disabled, even if it is later recreated or enabled, and when a user
// without a password gets one. A login as the passwordless default user continues as the anonymous user, if there is
// one. Only AfterOwnChange returns a login as a disabled user.
func (u *Users) Current(earlier *User) *User {
	if earlier.name == DefaultName && earlier.allowsAnonymous() && u.anonymous != nil {
		return u.anonymous
	}
	if now := u.byName[earlier.name]; now != nil && now.enabled == earlier.enabled && now.since == earlier.since {
		return now
	}
	return nil
}

// StillAccepts reports whether the password with which a client logged in is valid for its user, which must come from Current.
func (u *Users) StillAccepts(user *User, password Credential) bool {
	if user.noPassword || slices.Contains(user.passwords, password.hash) {
		return true
	}
	if user.name != DefaultName || u.extraPassword == nil {
		return false
	}
	extra := u.extraPassword()
	return extra != "" && CredentialOf(extra) == password
}

// Status describes the user list without passwords or hashes.
func (u *Users) Status() *cluster.UsersStatus {
	s := &cluster.UsersStatus{Revision: u.revision, Mode: u.mode}
	for _, user := range u.All() {
		s.Users = append(s.Users, cluster.UserStatus{
			Name: user.name, Owner: user.owner, Enabled: user.enabled, Passwords: len(user.passwords),
			Rules: user.shownRules, SetIn: user.setIn, FormerOwner: user.formerOwner, InheritedPasswords: user.inherited,
		})
	}
	return s
}

// Apply returns the user list after a change, or u itself if the change has no effect. An invalid change is rejected as
// a whole. The error wraps cluster.ErrConflict if the change affects a user with another owner, and cluster.ErrInvalid
// otherwise.
//
// A user with an owner can be modified only by a SetUser with the same Owner. It can be deleted only by a change whose
// By is that owner or that also contains such a SetUser.
//
// If the change does not specify a mode, the mode follows the default user, as in Redis: an Open cluster requires
// logins once that user has a password or is disabled, and becomes Open again when the user is enabled without a
// password.
func (u *Users) Apply(c cluster.ChangeUsers) (*Users, error) {
	return u.apply(c, false)
}

// ApplyAfterPromotion is Apply for a cluster that has taken over from another. Its resources may change the users that their counterparts
// in the other cluster own.
func (u *Users) ApplyAfterPromotion(c cluster.ChangeUsers) (*Users, error) {
	return u.apply(c, true)
}

func (u *Users) apply(c cluster.ChangeUsers, isPromoted bool) (*Users, error) {
	sameOwner := func(a, b string) bool { return a == b || isPromoted && areCounterparts(a, b) }
	next := &Users{revision: u.revision + 1, mode: u.mode, byName: maps.Clone(u.byName)}
	switch c.Mode {
	case "":
	case cluster.AccessOpen, cluster.AccessOptional, cluster.AccessRequired:
		next.mode = c.Mode
	default:
		return nil, invalidf("unknown access mode %.20q: use Open, Optional or Required", c.Mode)
	}
	for _, name := range c.Delete {
		if err := next.remove(name, c, sameOwner); err != nil {
			return nil, err
		}
	}
	for _, s := range c.Set {
		var inherited []hash
		if s.KeepInherited {
			inherited = u.byName[s.Name].inheritedPasswords(s, c.ClusterID, isPromoted)
		}
		if err := next.set(s, c.ClusterID, inherited, sameOwner); err != nil {
			return nil, err
		}
	}
	if c.Mode == "" {
		next.deriveMode(u)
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
	return next.resolveAnonymous(), nil
}

func (u *Users) remove(name string, c cluster.ChangeUsers, sameOwner ownerMatch) error {
	user := u.byName[name]
	switch {
	case user == nil:
		return nil
	case name == DefaultName:
		return invalidf("The 'default' user cannot be removed")
	case user.owner != "" && !sameOwner(user.owner, c.By) &&
		!slices.ContainsFunc(c.Set, func(s cluster.SetUser) bool { return s.Name == name && sameOwner(s.Owner, user.owner) }):
		return ownedError(user)
	}
	delete(u.byName, name)
	return nil
}

func (u *Users) set(s cluster.SetUser, clusterID string, inherited []hash, sameOwner ownerMatch) error {
	before := u.byName[s.Name]
	user := newUser(s.Name)
	if before != nil {
		if before.owner != "" && !sameOwner(before.owner, s.Owner) {
			return ownedError(before)
		}
		user = before.clone()
	} else if problem := validateName(s.Name); problem != "" {
		return invalidf("%s", problem)
	}
	user.owner, user.formerOwner = s.Owner, ""
	if err := user.applyRules(s.Rules, false); err != nil {
		return err
	}
	if user.setIn = ""; s.Owner != "" {
		user.setIn = clusterID
	}
	user.inherit(inherited)
	if before != nil && user.equal(before) {
		return nil
	}
	if before == nil || !before.enabled || before.noPassword && !user.noPassword {
		user.since = u.revision
	}
	u.byName[s.Name] = user.seal()
	return nil
}

// deriveMode updates the mode according to how the default user has changed.
func (u *Users) deriveMode(before *Users) {
	was, is := before.byName[DefaultName].allowsAnonymous(), u.byName[DefaultName].allowsAnonymous()
	switch {
	case was && !is && u.mode == cluster.AccessOpen:
		u.mode = cluster.AccessRequired
	case !was && is && u.mode == cluster.AccessRequired:
		u.mode = cluster.AccessOpen
	}
}

// invalidError is the error for an invalid change.
type invalidError string

func invalidf(format string, args ...any) error { return invalidError(fmt.Sprintf(format, args...)) }

// Error implements error.
func (e invalidError) Error() string { return string(e) }

// Unwrap returns cluster.ErrInvalid.
func (e invalidError) Unwrap() error { return cluster.ErrInvalid }

// conflictError is the error for a change to a user that has another owner.
type conflictError string

func ownedError(u *User) error {
	return conflictError("user '" + u.name + "' is managed by " + u.owner + ": change it there")
}

// Error implements error.
func (e conflictError) Error() string { return string(e) }

// Unwrap returns cluster.ErrConflict.
func (e conflictError) Unwrap() error { return cluster.ErrConflict }

// ownerMatch reports whether two owners, such as "KVUser shop/checkout", stand for the same resource.
type ownerMatch func(a, b string) bool

// areCounterparts is the ownerMatch for a promoted standby. It has the users of its former primary, which may have been in another
// namespace and had another name.
func areCounterparts(a, b string) bool {
	kind, _, _ := strings.Cut(a, " ")
	_, name, _ := strings.Cut(a, "/")
	return a == b || kind == "KVCluster" && strings.HasPrefix(b, "KVCluster ") ||
		kind == "KVUser" && strings.HasPrefix(b, "KVUser ") && strings.HasSuffix(b, "/"+name)
}
