package operations

import (
	"bytes"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// UsersPartition is the partition that stores the user list.
const UsersPartition = 0

// NotApplied is the error code for a user list that some nodes have not applied yet. The names of those nodes follow
// it.
const NotApplied = "NOTINFORCE"

var usersCursor = []byte("0") // addresses UsersPartition

// GetUsers returns the command that reads the user list if it has the given revision, where 0 means no list. The leader
// fills in the revision that it knows all nodes have applied. The reply is a bulk string, null if there is no list, or
// a NotApplied error.
func GetUsers(revision uint64) (*command.Spec, [][]byte) {
	return getUsersSpec, [][]byte{[]byte(getUsersSpec.Name), usersCursor, strconv.AppendUint(nil, revision, 10)}
}

// DecodeUsers returns the encoded user list in a successful reply to GetUsers, or false if there is none.
func DecodeUsers(reply []byte) (encoded []byte, found bool) {
	length, rest, ok := command.ReplyHeader(reply, '$')
	if !ok || length < 0 || length > int64(len(rest)) {
		return nil, false
	}
	return rest[:length], true
}

// ReadsUsers reports whether s is the command returned by GetUsers.
func ReadsUsers(s *command.Spec) bool { return s == getUsersSpec }

// SetUsers returns the command that replaces the user list if its revision is still before. The reply is 1 if the new
// list is now stored, or already was, and 0 if a different list is. The command is therefore safe to retry.
func SetUsers(before, revision uint64, encoded []byte) (*command.Spec, [][]byte) {
	return setUsersSpec, [][]byte{
		[]byte(setUsersSpec.Name), usersCursor, strconv.AppendUint(nil, before, 10), strconv.AppendUint(nil, revision, 10), encoded,
	}
}

// ParseSetUsers is the inverse of SetUsers. ok is false for any other command, and for one that has no effect because it is invalid.
func ParseSetUsers(args [][]byte) (before, revision uint64, encoded []byte, ok bool) {
	if len(args) != 5 || !bytes.EqualFold(args[0], []byte(setUsersSpec.Name)) {
		return 0, 0, nil, false
	}
	return parseSetUsers(args)
}

func parseSetUsers(args [][]byte) (before, revision uint64, encoded []byte, ok bool) {
	before, isNumber := parseRevision(args[2])
	revision, ok = parseRevision(args[3])
	return before, revision, args[4], isNumber && ok && revision > before && len(args[4]) <= store.MaxUsersBytes
}

// getUsers implements RINGKV.USERS.GET cursor revision.
func getUsers(c *command.Context, args [][]byte, r *command.Reply) {
	have, encoded := c.Store.Users()
	switch revision, ok := parseRevision(args[2]); {
	case !ok:
		r.Error(command.ErrSyntax)
	case revision != have:
		r.Error(NotApplied)
	case have == 0:
		r.Null()
	default:
		r.Bulk(encoded)
	}
}

// setUsers implements RINGKV.USERS.SET cursor before revision document.
func setUsers(c *command.Context, args [][]byte, r *command.Reply) {
	before, revision, next, ok := parseSetUsers(args)
	if !ok {
		r.Error(command.ErrSyntax)
		return
	}
	have, encoded := c.Store.Users()
	if have == before {
		c.Store.SetUsers(revision, next)
		r.Int(1)
		return
	}
	r.Bool(have == revision && bytes.Equal(encoded, next))
}

func parseRevision(arg []byte) (uint64, bool) {
	n, err := strconv.ParseUint(string(arg), 10, 64)
	return n, err == nil
}

// noWait is the Spec.Wait of a command that never waits but must be served by the leader.
func noWait([][]byte) time.Duration { return 0 }
