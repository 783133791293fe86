package command

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// Error replies, as Redis words them, without the leading minus sign.
const (
	ErrWrongType     = "WRONGTYPE Operation against a key holding the wrong kind of value"
	ErrSyntax        = "ERR syntax error"
	ErrNotInteger    = "ERR value is not an integer or out of range"
	ErrNotFloat      = "ERR value is not a valid float"
	ErrNaNOrInfinity = "ERR increment would produce NaN or Infinity"
	ErrOverflow      = "ERR increment or decrement would overflow"
	ErrDecrOverflow  = "ERR decrement would overflow"
	ErrOffset        = "ERR offset is out of range"
	ErrTooLong       = "ERR string exceeds maximum allowed size (proto-max-bulk-len)"
	ErrBitOffset     = "ERR bit offset is not an integer or out of range"
	ErrBit           = "ERR bit is not an integer or out of range"
	ErrNoSuchKey     = "ERR no such key"
	ErrBusyKey       = "BUSYKEY Target key name already exists."
	ErrCursor        = "ERR invalid cursor"
	ErrCrossSlot     = "CROSSSLOT Keys in request don't hash to the same slot"
	// ErrNonLocalKey is the reply of a script that accesses a key in another partition, outside a workspace.
	ErrNonLocalKey = "ERR Script attempted to access a non local key in a cluster node: name all keys in KEYS, " +
		"or use a database that is whole, as SELECT 1 does"
	// ErrNonLocalKeysFragment appears in the errors of other commands that need undeclared keys. Nodes of other versions match
	// this text, so it must not change.
	ErrNonLocalKeysFragment = "its keys may lie in other partitions"
	ErrOOM                  = "OOM command not allowed when used memory > 'maxmemory'."
)

// Error codes, which are the first word of an error reply.
const (
	// UnknownResult reports a write that may have been applied, or may still be. Clients must not retry it blindly, so
	// it is a code that no client retries on.
	UnknownResult = "UNKNOWNRESULT"
	// ClusterDown reports a command that was definitely not executed and is safe to retry.
	ClusterDown = "CLUSTERDOWN"
	// NotLoaded reports a command that was not executed because the data is still being loaded.
	NotLoaded = "LOADING"
)

// ErrNoCluster is the reply of a node that has not joined a cluster yet.
const ErrNoCluster = ClusterDown + " this node is not part of a cluster yet: wait for the coordinator to add it, or start kvnode with " +
	"--single-node"

// ErrAbandoned is the reply to a command that must no longer run; see Client.Abandon.
const ErrAbandoned = ClusterDown + " an earlier command of the pipeline timed out, or the client has closed its connection: the command " +
	"was not executed"

// IsTimeout reports whether a reply says that the cluster has given up on a command, which may or may not have been executed.
func IsTimeout(reply []byte) bool {
	if len(reply) == 0 || reply[0] != '-' {
		return false
	}
	return bytes.HasPrefix(reply[1:], []byte(ClusterDown+" ")) || bytes.HasPrefix(reply[1:], []byte(UnknownResult+" "))
}

// ErrRestoring is the reply to all commands while the cluster is being restored from a backup.
const ErrRestoring = NotLoaded + " a backup is being restored: the cluster accepts commands once every node has finished"

// ErrOldFormat is the reply to all commands while the cluster's format is below formats.Minimum.
const ErrOldFormat = NotLoaded + " " + OldFormatReason

// OldFormatReason explains ErrOldFormat.
const OldFormatReason = "the cluster's log format is too old for this version: it is raised once the coordinator and all nodes run " +
	"this version, unless it is held. See ringkv's docs/operate/versions.md#upgrade-from-an-older-release"

// ArityError is the error for a wrong number of arguments.
func ArityError(fullName string) string {
	return "ERR wrong number of arguments for '" + fullName + "' command"
}

// CString returns b up to its first zero byte, as C code would see it.
func CString(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return b[:i]
	}
	return b
}

// Is reports whether arg equals the upper-case word, ignoring case. Like strcasecmp, it stops at a zero byte.
func Is(arg []byte, word string) bool {
	arg = CString(arg)
	if len(arg) != len(word) {
		return false
	}
	for i, c := range arg {
		if 'a' <= c && c <= 'z' {
			c -= 'a' - 'A'
		}
		if c != word[i] {
			return false
		}
	}
	return true
}

// KeyName returns the database-local name of a stored key, for use in messages.
func KeyName(stored []byte) []byte {
	_, name := ring.ParseStoredKey(stored)
	return name
}

// NeedsNonLocalKeys reports whether reply says that the command had no effect because it needs undeclared keys from other
// partitions. Scripts can return arbitrary errors, so for them the entire reply must match.
func (s *Spec) NeedsNonLocalKeys(reply []byte) bool {
	if s.Group == "scripting" || s.Program != nil {
		return IsNonLocalError(reply)
	}
	return len(reply) > 0 && reply[0] == '-' && bytes.Contains(reply, []byte(ErrNonLocalKeysFragment))
}

// IsNonLocalError reports whether reply is ErrNonLocalKey or ErrNeedsServer.
func IsNonLocalError(reply []byte) bool {
	return string(reply) == "-"+ErrNonLocalKey+"\r\n" || string(reply) == "-"+ErrNeedsServer+"\r\n"
}
