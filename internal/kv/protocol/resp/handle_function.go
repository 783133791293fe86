package resp

import (
	"bytes"
	"slices"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/rdb"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

var (
	changeLibrary      = catalog.Commands.Lookup([]byte("ringkv.library"))
	shrinkLibrary      = catalog.Commands.Lookup([]byte("ringkv.lesslibrary"))
	broadcastLibraries = catalog.Commands.Lookup([]byte("ringkv.libraries"))
	dumpLibraries      = catalog.Commands.Lookup([]byte("function")).Subcommand([]byte("dump"))
)

// libraryChangeTimeout bounds a change to function libraries. It is longer than an election.
const libraryChangeTimeout = 15 * time.Second

// functionChange implements FUNCTION LOAD, DELETE, FLUSH and RESTORE. One partition applies the change, and its
// libraries are then copied to all others.
func functionChange(c *conn, args [][]byte, r *command.Reply) {
	if limit := map[bool]int{true: 3, false: 4}[is(args[1], "FLUSH")]; len(args) > limit && !is(args[1], "LOAD") {
		r.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) + "'. Try FUNCTION HELP.")
		return
	}
	change := libraryChange{conn: c, deadline: time.Now().Add(libraryChangeTimeout)}
	later := c.replyAsync(r, func(r *command.Reply) {
		reply := change.apply(args)
		if c.port.cluster {
			reply = change.allowRepetition(args, reply)
		}
		r.Buf = append(r.Buf, reply...)
	})
	if !later {
		r.Error("ERR function libraries cannot be changed inside MULTI: send the command separately")
	}
}

// libraryChange makes the calls for a client's change of function libraries. Its methods block.
type libraryChange struct {
	conn     *conn
	deadline time.Time
}

// apply returns the reply to a FUNCTION command.
func (l libraryChange) apply(args [][]byte) []byte {
	spec := changeLibrary
	if is(args[1], "FLUSH") || is(args[1], "DELETE") {
		spec = shrinkLibrary
	}
	decided := l.call(spec, scripts.LibraryChange(args, l.conn.server.options.Backend.Format()))
	parts, ok := command.Elements(decided.Buf)
	if !ok {
		return decided.Buf
	}
	documents := make([][]byte, len(parts)-1)
	for i, part := range parts[1:] {
		documents[i] = command.BulkText(part)
	}
	if spread := l.call(broadcastLibraries, documents); spread.IsError() {
		return spread.Buf
	}
	return parts[0]
}

// allowRepetition replaces the error for a change that has already been made. A cluster client sends each change to all nodes, because
// in Redis they do not share their libraries.
func (l libraryChange) allowRepetition(args [][]byte, reply []byte) []byte {
	switch {
	case string(reply) == "-ERR Library not found\r\n":
		return []byte("+OK\r\n")
	case !bytes.HasPrefix(reply, []byte("-ERR Library ")) || !bytes.HasSuffix(reply, []byte(" already exists\r\n")):
	case is(args[1], "LOAD"):
		if code := args[len(args)-1]; l.hasAll([][]byte{code}) {
			return l.apply([][]byte{args[0], args[1], []byte("REPLACE"), code})
		}
	default:
		if codes, ok := rdb.ReadLibraries(args[2]); ok && l.hasAll(codes) {
			return l.apply([][]byte{args[0], args[1], args[2], []byte("REPLACE")})
		}
	}
	return reply
}

// hasAll reports whether the cluster has libraries with exactly this code.
func (l libraryChange) hasAll(codes [][]byte) bool {
	spec, args := scripts.Query(dumpLibraries, [][]byte{[]byte("function"), []byte("dump")})
	dump := l.call(spec, args[1:])
	if dump.IsError() {
		return false
	}
	stored, _ := rdb.ReadLibraries(command.BulkText(dump.Buf))
	return !slices.ContainsFunc(codes, func(code []byte) bool {
		return !slices.ContainsFunc(stored, func(other []byte) bool { return bytes.Equal(code, other) })
	})
}

func (l libraryChange) call(spec *command.Spec, args [][]byte) *command.Reply {
	call := command.NewCall(spec, append([][]byte{[]byte(spec.Name)}, args...), 2)
	call.Deadline, call.Client = l.deadline, &l.conn.client
	call.Observer = new(command.RevisionRecorder) // with a witness, only the leader answers
	l.conn.server.options.Backend.Submit([]*command.Call{call})
	call.Wait()
	return &call.Out
}
