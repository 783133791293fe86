package access

import "cmp"

// Reason is the cause of a denial, as shown by ACL LOG.
type Reason string

// The reasons.
const (
	ReasonCommand  Reason = "command"
	ReasonKey      Reason = "key"
	ReasonChannel  Reason = "channel"
	ReasonDatabase Reason = "database"
	ReasonAuth     Reason = "auth" // a login failed
)

// stage orders reasons by how far the check of a selector got.
func (r Reason) stage() int {
	switch r {
	case ReasonDatabase:
		return 0
	case ReasonCommand:
		return 1
	}
	return 2
}

// Denied describes why a request was denied.
type Denied struct {
	User     string
	Reason   Reason
	Command  string // the command's full name
	Key      string // for ReasonKey
	Channel  string // for ReasonChannel
	Database string // for ReasonDatabase, if an argument of the command names the database
	AllKeys  bool   // for ReasonKey: the command needs access to all keys
}

// Error returns the message for the client, which does not name the key.
func (d *Denied) Error() string {
	if d.AllKeys {
		return "NOPERM No permissions to access all keys, which '" + d.Command + "' " + d.use()
	}
	switch d.Reason {
	case ReasonKey:
		return "NOPERM No permissions to access a key"
	case ReasonChannel:
		return "NOPERM No permissions to access a channel"
	case ReasonDatabase:
		return "NOPERM No permissions to access database"
	}
	return "NOPERM " + d.Detail()
}

// Detail returns the fuller message of ACL DRYRUN, for clients that may inspect users.
func (d *Denied) Detail() string {
	switch {
	case d.Reason == ReasonCommand:
		return "User " + d.User + " has no permissions to run the '" + d.Command + "' command"
	case d.Reason == ReasonChannel:
		return "User " + d.User + " has no permissions to access the '" + d.Channel + "' channel"
	case d.Reason == ReasonDatabase:
		return "User " + d.User + " has no permissions to access database " + cmp.Or(d.Database, d.Command)
	case d.AllKeys:
		return "User " + d.User + " has no permissions to access all keys, which '" + d.Command + "' " + d.use()
	}
	return "User " + d.User + " has no permissions to access the '" + d.Key + "' key"
}

// use returns what a command with AllKeys does with the keys.
func (d *Denied) use() string {
	if d.Command == "sort" || d.Command == "sort_ro" {
		return "may read with BY or GET"
	}
	return "changes"
}
