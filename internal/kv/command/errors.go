package command

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/ring"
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
	// ErrCrossSlotPlain is for clients that can choose a database.
	ErrCrossSlotPlain = ErrCrossSlot + ": give the keys the same {hash tag}, or use a single-partition database (SELECT 1, or a new " +
		"cluster with spec.databases: Whole)"
	// ErrElsewhere is for scripts where their keys cannot be brought together.
	ErrElsewhere = "ERR Script attempted to access a non local key in a cluster node: name all keys in KEYS, or use a database that is whole, as SELECT 1 does"
	// ErrOthersElsewhere is part of the errors of other commands that need keys which they do not name.
	ErrOthersElsewhere = "its keys may lie in other partitions"
	ErrOOM             = "OOM command not allowed when used memory > 'maxmemory'."
)

// Kinds of errors: their first words.
const (
	// UnknownResult is for a write that may or may not have happened, or may
	// still happen. Clients must not send it again blindly, so it is a word that
	// no client retries on.
	UnknownResult = "UNKNOWNRESULT"
	// ClusterDown is for a command that certainly was not executed and can be
	// sent again.
	ClusterDown = "CLUSTERDOWN"
	// NotLoaded is for a command that was not executed because the data is not all there yet.
	NotLoaded = "LOADING"
)

// ErrNoCluster answers what a node cannot do before it is in a cluster.
const ErrNoCluster = ClusterDown + " this node is not part of a cluster yet: wait for the coordinator to add it, or start kvnode with " +
	"--single-node"

// ErrRestoring answers all commands while a cluster is made from a backup.
const ErrRestoring = NotLoaded + " a backup is being restored: the cluster accepts commands once every node has finished"

// ArityError is the error for a wrong number of arguments.
func ArityError(fullName string) string {
	return "ERR wrong number of arguments for '" + fullName + "' command"
}

// CString returns what C code sees of a string: what comes before a zero byte.
func CString(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return b[:i]
	}
	return b
}

// Is compares an argument with a word in upper case, as strcasecmp does: what follows a zero
// byte does not count.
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

// KeyName returns the name that a stored key has in its database, for messages.
func KeyName(stored []byte) []byte {
	_, name := ring.Named(stored)
	return name
}

// LacksKeys tells whether a command replied that it did nothing, since it needs keys of other partitions which it does
// not name. Scripts choose their errors, so it has to be the whole reply of one.
func (s *Spec) LacksKeys(reply []byte) bool {
	if s.Group == "scripting" {
		return IsElsewhere(reply)
	}
	return len(reply) > 0 && reply[0] == '-' && bytes.Contains(reply, []byte(ErrOthersElsewhere))
}

// IsElsewhere tells whether a reply is ErrElsewhere or ErrNeedsServer.
func IsElsewhere(reply []byte) bool {
	return string(reply) == "-"+ErrElsewhere+"\r\n" || string(reply) == "-"+ErrNeedsServer+"\r\n"
}
