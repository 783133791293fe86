package cluster

import "context"

// AccessMode determines whether clients must authenticate.
type AccessMode string

// The access modes.
const (
	// AccessOpen gives every client all permissions. It is the mode of a cluster whose users were never configured.
	AccessOpen AccessMode = "Open"
	// AccessOptional checks logins, and treats clients that do not log in as in AccessOpen.
	AccessOptional AccessMode = "Optional"
	// AccessRequired serves only authenticated clients, with their user's permissions.
	AccessRequired AccessMode = "Required"
)

// Lockout is a state of the user list that no new client can repair.
type Lockout string

// The lockouts.
const (
	NoLogin         Lockout = "NoLogin"         // no client can log in
	NoAdministrator Lockout = "NoAdministrator" // clients can log in, but none may change users
)

// ChangeUsers is an atomic change of the cluster's users and access mode.
type ChangeUsers struct {
	ClusterID string `json:"clusterID"`
	// By identifies the requester in the audit log, such as "operator" or a user name.
	By string `json:"by,omitempty"`
	// Mode is the new access mode, or empty to keep the current one.
	Mode   AccessMode `json:"mode,omitempty"`
	Set    []SetUser  `json:"set,omitempty"`
	Delete []string   `json:"delete,omitempty"` // user names; unknown ones are ignored
	// Preview changes nothing, and asks for the users that would result after a promotion. A standby serves it. Versions up to 0.4.0
	// ignore it, so it must not be sent to a primary.
	Preview bool `json:"preview,omitempty"`
}

// SetUser creates or updates a user.
type SetUser struct {
	Name string `json:"name"`
	// Rules are ACL SETUSER rules, applied in order to the existing user. Start with "reset" to replace the user
	// entirely.
	Rules []string `json:"rules"`
	// Owner identifies the resource that manages the user, such as "KVUser shop/checkout", if any. Only changes with
	// the same owner can update or delete an owned user.
	Owner string `json:"owner,omitempty"`
	// KeepInherited keeps the passwords valid that the user had in the cluster that this one was restored from or has taken over from.
	KeepInherited bool `json:"keepInherited,omitempty"`
	// Resumes says that the owner has its passwords from the source of a restore, where it replaced them in the same way. KeepInherited
	// then applies only to those that the user had inherited there.
	Resumes bool `json:"resumes,omitempty"`
}

// UsersStatus describes the users applied on a node. It contains no passwords or hashes.
type UsersStatus struct {
	Revision uint64       `json:"revision"` // incremented by each change; 0 if there was none
	Mode     AccessMode   `json:"mode"`
	Users    []UserStatus `json:"users,omitempty"` // sorted by name
}

// UserStatus is one user.
type UserStatus struct {
	Name      string `json:"name"`
	Owner     string `json:"owner,omitempty"`
	Enabled   bool   `json:"enabled"`
	Passwords int    `json:"passwords"`
	Rules     string `json:"rules"` // as ACL LIST shows them, without passwords
	// SetIn is the ID of the cluster in which the owner last set the user, SetInBackup, or empty if unknown.
	SetIn string `json:"setIn,omitempty"`
	// FormerOwner is the owner that a user with SetInBackup had before the restore.
	FormerOwner string `json:"formerOwner,omitempty"`
	// InheritedPasswords counts the passwords that are valid only because of SetUser.KeepInherited.
	InheritedPasswords int `json:"inheritedPasswords,omitempty"`
}

// SetInBackup is the UserStatus.SetIn of a user that has not been changed since it was restored.
const SetInBackup = "backup"

// UserAdmin manages the users of a cluster through a node.
type UserAdmin interface {
	UsersStatus(ctx context.Context) (*UsersStatus, error)
	// ChangeUsers returns once the change is on stable storage on a majority and applied on every connected node. This
	// also holds for a change without effect.
	ChangeUsers(ctx context.Context, c ChangeUsers) (*UsersStatus, error)
}
