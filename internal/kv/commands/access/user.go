package access

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Limits on the user list. A typical user has one password, or two during rotation, and a few rules.
const (
	maxUsers     = 1000
	MaxPasswords = 16
	maxRules     = 256
	maxName      = 128
)

// hash is the SHA-256 of a password.
type hash [32]byte

// Credential identifies the password that a client logged in with; see User.IsOutdated.
type Credential struct{ hash }

// CredentialOf returns the Credential for a password.
func CredentialOf(password string) Credential { return Credential{sha256.Sum256([]byte(password))} }

// User is an immutable snapshot of one user.
type User struct {
	name         string
	owner        string // the resource that manages the user, if any
	enabled      bool
	noPassword   bool // any password is accepted
	skipSanitize bool // skip-sanitize-payload, which has no effect here: RESTORE always checks
	passwords    []hash
	// selectors each grant permissions independently. The first holds the user's root rules, and the others were given
	// in parentheses.
	selectors []selector
	// since is the revision at which the user's earlier logins were last invalidated; see Users.Current.
	since uint64
	// setIn is as in cluster.UserStatus. The first inherited passwords came from another cluster; see inherited.go.
	setIn     string
	inherited int
	// formerOwner is as in cluster.UserStatus.
	formerOwner string

	unrestricted     bool
	hasDatabaseRules bool

	// Every change writes and reads the whole list, so each user keeps its part of Users.Encode and Users.Status; see seal.
	encoded, shownRules string
	// scriptPermissions is filled on first use, because most users run no scripts.
	scriptPermissions *atomic.Pointer[[]byte]
}

// newUser returns a user in the initial state of ACL SETUSER: disabled and without permissions.
func newUser(name string) *User { return &User{name: name, selectors: []selector{{}}} }

// Name returns the user's name.
func (u *User) Name() string { return u.name }

// Enabled reports whether the user may log in.
func (u *User) Enabled() bool { return u.enabled }

// NeedsPassword reports whether logging in as the user requires a correct password.
func (u *User) NeedsPassword() bool { return !u.noPassword }

// Unrestricted reports whether the user may run all commands on all keys, channels and databases.
func (u *User) Unrestricted() bool { return u.unrestricted }

// allowsAnonymous reports whether any client may log in as the user.
func (u *User) allowsAnonymous() bool { return u.enabled && u.noPassword }

func (u *User) clone() *User {
	c := *u
	c.passwords = slices.Clone(u.passwords)
	c.selectors = slices.Clone(u.selectors)
	for i := range c.selectors {
		c.selectors[i] = c.selectors[i].clone()
	}
	return &c
}

func (u *User) equal(o *User) bool {
	return u.owner == o.owner && u.setIn == o.setIn && u.inherited == o.inherited && slices.Equal(u.Rules(), o.Rules())
}

// validateName returns the reason why name is invalid for a new user, or "".
func validateName(name string) string {
	switch {
	case name == "" || len(name) > maxName:
		return "a username must be 1 to 128 bytes long"
	case !isWord(name):
		return "Usernames can't contain spaces, control characters or invalid UTF-8"
	}
	return ""
}

// Rules returns the rules that recreate the user, as ACL LIST shows them. They include password hashes.
func (u *User) Rules() []string { return u.rules(true) }

func (u *User) rules(hashes bool) []string {
	out := []string{"off"}
	if u.enabled {
		out[0] = "on"
	}
	if u.noPassword {
		out = append(out, "nopass")
	}
	if u.skipSanitize {
		out = append(out, "skip-sanitize-payload")
	} else {
		out = append(out, "sanitize-payload")
	}
	if hashes {
		for _, p := range u.Passwords() {
			out = append(out, "#"+p)
		}
	}
	return append(out, u.Permissions()...)
}

// Permissions returns the user's rules for commands, keys, channels and databases.
func (u *User) Permissions() []string {
	out := u.selectors[0].rules()
	for i := range u.selectors[1:] {
		out = append(out, "("+strings.Join(u.selectors[i+1].rules(), " ")+")")
	}
	return out
}

// Passwords returns the SHA-256 of each password in hexadecimal. They are secrets.
func (u *User) Passwords() []string {
	out := make([]string, len(u.passwords))
	for i, p := range u.passwords {
		out[i] = hex.EncodeToString(p[:])
	}
	return out
}

// IsOutdated reports whether the user has a newer password than the one identified by p. The newest password is the last
// one.
func (u *User) IsOutdated(p Credential) bool {
	return len(u.passwords) > 0 && u.passwords[len(u.passwords)-1] != p.hash
}

// Flags returns the user's flags as ACL GETUSER shows them.
func (u *User) Flags() []string {
	flags := []string{"off"}
	if u.enabled {
		flags[0] = "on"
	}
	if u.noPassword {
		flags = append(flags, "nopass")
	}
	if u.skipSanitize {
		flags = append(flags, "skip-sanitize-payload")
	}
	return flags
}

// Selector is what one selector allows, as ACL GETUSER shows it.
type Selector struct{ Commands, Keys, Channels, Databases string }

// Selectors returns the user's root permissions followed by those of each parenthesized selector.
func (u *User) Selectors() []Selector {
	out := make([]Selector, len(u.selectors))
	for i := range u.selectors {
		s := &u.selectors[i]
		out[i] = Selector{
			Commands: strings.Join(s.commandRules(), " "), Keys: strings.Join(s.keyRules(), " "), Channels: strings.Join(s.channelRules(), " "),
			Databases: s.databases.String(),
		}
	}
	return out
}

// Check returns nil if the user may execute a command in a database, and a *Denied otherwise. The arity must have been checked.
func (u *User) Check(database int, spec *command.Spec, args [][]byte) error {
	if u.unrestricted && spec.Flags&command.Internal == 0 {
		return nil
	}
	if k := singleKeys[spec.ID]; k.index > 0 {
		for i := range u.selectors {
			if s := &u.selectors[i]; s.has(spec.ID) && !s.databases.denied.Has(database) && s.mayUse(args[k.index], k.need) {
				return nil
			}
		}
	}
	if d := u.Explain(database, spec, args); d != nil {
		return d
	}
	return nil
}

// Explain returns the reason why a command is denied, or nil if it is allowed. As in Redis, it reports the reason from the
// selector whose check got furthest.
func (u *User) Explain(database int, spec *command.Spec, args [][]byte) *Denied {
	if spec.Flags&command.NoAuth != 0 {
		return nil
	}
	if spec.Flags&command.Internal != 0 {
		return &Denied{User: u.name, Reason: ReasonCommand, Command: spec.FullName}
	}
	worst, furthest := ReasonDatabase, 0
	for i := range u.selectors {
		switch reason, at := u.selectors[i].check(database, spec, args); {
		case reason == "":
			return nil
		case reason.stage() > worst.stage(), reason.stage() == worst.stage() && at >= furthest:
			worst, furthest = reason, at
		}
	}
	d := &Denied{User: u.name, Reason: worst, Command: spec.FullName}
	if d.Reason == ReasonDatabase && furthest > 0 {
		d.Database = string(args[furthest])
	}
	if d.Reason == ReasonKey {
		if d.AllKeys = furthest == 0; !d.AllKeys {
			d.Key = string(args[furthest])
		}
	}
	if d.Reason == ReasonChannel {
		d.Channel = string(args[furthest])
	}
	return d
}

// MayRead reports whether the user has read permission on a key of a database, and so may learn that it exists.
func (u *User) MayRead(database int, key []byte) bool {
	return u.unrestricted ||
		slices.ContainsFunc(u.selectors, func(s selector) bool { return !s.databases.denied.Has(database) && s.mayUse(key, permRead) })
}

// MayUseChannel reports whether the user may receive the messages of a channel or channel pattern.
func (u *User) MayUseChannel(channel []byte, isPattern bool) bool {
	return u.unrestricted || slices.ContainsFunc(u.selectors, func(s selector) bool { return s.mayUseChannel(channel, isPattern) })
}

// MayReadAll reports whether the user may read every possible key of every database through a command that has no key arguments.
func (u *User) MayReadAll(spec *command.Spec) bool {
	return u.unrestricted ||
		slices.ContainsFunc(u.selectors, func(s selector) bool { return s.has(spec.ID) && s.databases.denied == 0 && s.mayUseAllKeys(permRead) })
}
