package twophase

import (
	"bytes"
	"cmp"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// Status says what has become of a request to a participant.
type Status uint8

// The statuses. The request has had no effect unless it is OK or Unknown.
const (
	Interrupted Status = iota // the coordinator has given up, and there is no reply
	OK
	Changed     // a watched or fetched key has changed, or the lock is no longer held
	Locked      // another transaction has a key
	Contended   // another transaction has had a key until the deadline
	Paused      // by a backup, a split or a merge
	Aborted     // recovery has given the transaction up
	Unknown     // the request may or may not have taken effect
	Unavailable // the partition has no leader
	NoMemory
	NoDisk
	Large   // see ErrLargeValues
	Refused // with any other error
)

// errorStatuses has the status for each error code.
var errorStatuses = map[string]Status{
	code(command.ErrLocked): Locked, code(command.ErrTxnsPaused): Paused, code(command.ErrAborted): Aborted,
	command.UnknownResult: Unknown, command.ClusterDown: Unavailable, "OOM": NoMemory, "DISKFULL": NoDisk, code(ErrLargeValues): Large,
}

func code(message string) string { return message[:strings.IndexAny(message+" ", " \r")] }

// Result is the decoded reply to a Request.
type Result struct {
	Status Status
	// Reply is the encoded value or error. It is nil for a commit whose reply was too long for its record.
	Reply []byte
	// Denials has what the scripts of a step were denied.
	Denials command.Denials
	// Reserved is a key that a commit has reserved for blocked clients, or nil; see command.Call.MarkReservedKey.
	Reserved []byte
}

// ResultOf decodes the reply of a completed request. For Resolve, it returns the result of the commit.
func ResultOf(c *command.Call) Result {
	var reserved []byte
	switch {
	case c.Spec == resolveSpec && command.IsInteger(c.Out.Buf, 0):
		return Refusal(command.ErrAborted)
	case c.Spec == resolveSpec && command.IsInteger(c.Out.Buf, 1):
		return Result{Status: OK}
	case Commits(c.Spec):
		reserved = c.TakeReservedKey()
	}
	r := Decode(c.Out.Buf)
	r.Denials, r.Reserved = c.Out.Denials, reserved
	return r
}

// Decode returns the result that a reply in RESP2 stands for.
func Decode(reply []byte) Result {
	r := Result{Reply: reply}
	switch {
	case len(reply) == 0:
	case string(reply) == "*-1\r\n":
		r.Status = Changed
	case reply[0] != '-':
		r.Status = OK
	case bytes.HasPrefix(reply[1:], []byte(command.ErrLockTimeout)):
		r.Status = Contended
	default:
		r.Status = cmp.Or(errorStatuses[code(string(reply[1:]))], Refused)
	}
	return r
}

// Refusal returns the result for an error message.
func Refusal(message string) Result {
	var r command.Reply
	r.Error(message)
	return Decode(r.Buf)
}

// HasFailed reports whether the participant has not answered the request itself.
func (r Result) HasFailed() bool { return r.Status != OK && r.Status != Changed }

// IsFinal reports whether the result is an error that a new transaction would get too, as far as a coordinator can tell.
func (r Result) IsFinal() bool { return r.Status == Locked || r.Status >= NoMemory }
