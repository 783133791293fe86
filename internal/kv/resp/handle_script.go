package resp

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
	"github.com/ringkv/ringkv/internal/kv/types/scripts"
)

var (
	flushScripts       = catalog.Commands.Lookup([]byte("script")).Subcommand([]byte("flush"))
	loadScript         = catalog.Commands.Lookup([]byte("script")).Subcommand([]byte("load"))
	scriptsExist       = catalog.Commands.Lookup([]byte("script")).Subcommand([]byte("exists"))
	changeLibrary      = catalog.Commands.Lookup([]byte("ringkv.library"))
	shrinkLibrary      = catalog.Commands.Lookup([]byte("ringkv.lesslibrary"))
	broadcastLibraries = catalog.Commands.Lookup([]byte("ringkv.libraries"))
	scriptingGroup     = flushScripts.Group
)

// translateScript converts a scripting command into the backend's command. Its keys must already have their stored
// names in the given layout.
func (c *conn) translateScript(spec *command.Spec, args [][]byte, layout ring.Layout) (*command.Spec, [][]byte) {
	switch {
	case spec == flushScripts:
		c.server.scripts.Clear()
	case spec == loadScript:
		c.server.scripts.Add(args[2])
		return scripts.Load(spec, args, c.server.options.Backend.Format())
	case spec == scriptsExist:
		return scripts.Query(spec, c.server.scripts.MaskCached(args))
	case scripts.IsQuery(spec):
		return scripts.Query(spec, args)
	case scripts.IsScriptCall(spec):
		if c.client.ServerQuery == nil {
			c.client.ServerQuery = c.executeForScript
		}
		by := scripts.Caller{
			Database: c.currentDatabase(), Databases: layout, InTransaction: c.multi != nil, Cache: c.server.scripts,
			IsReadOnlyFunction: c.server.options.Backend.IsReadOnlyFunction, Format: c.server.options.Backend.Format(),
			// READONLY and CLIENT PAUSE WRITE apply only to commands that are read-only by name, so treat other scripts
			// as writes.
			AsWrite: c.readAny || c.server.pause.active.Load(),
			Limits:  c.server.scriptLimits(),
		}
		if !c.unrestricted {
			by.Permissions = c.user.ScriptPermissions()
		}
		return scripts.Command(spec, args, &by)
	}
	return spec, args
}

// isKeylessScriptCommand reports whether call is a scripting command without keys. Any node serves those for the whole
// cluster, even for cluster clients.
func isKeylessScriptCommand(call *command.Call) bool {
	if call.Spec.Group != scriptingGroup {
		return false
	}
	first, last, _ := call.Spec.KeyRange(call.Args)
	return first > last
}

// libraryChangeTimeout bounds a change to function libraries. It is longer than an election.
const libraryChangeTimeout = 15 * time.Second

// functionChange implements FUNCTION LOAD, DELETE, FLUSH and RESTORE. One partition applies the change, and its
// libraries are then copied to all others.
func functionChange(c *conn, args [][]byte, r *command.Reply) {
	if limit := map[bool]int{true: 3, false: 4}[is(args[1], "FLUSH")]; len(args) > limit && !is(args[1], "LOAD") {
		r.Error("ERR unknown subcommand or wrong number of arguments for '" + string(args[1]) + "'. Try FUNCTION HELP.")
		return
	}
	deadline := time.Now().Add(libraryChangeTimeout)
	ask := func(spec *command.Spec, args [][]byte) *command.Reply {
		call := command.NewCall(spec, append([][]byte{[]byte(spec.Name)}, args...), 2)
		call.Deadline, call.Client = deadline, &c.client
		c.server.options.Backend.Submit([]*command.Call{call})
		call.Wait()
		return &call.Out
	}
	change := changeLibrary
	if is(args[1], "FLUSH") || is(args[1], "DELETE") {
		change = shrinkLibrary
	}
	later := c.replyAsync(r, func(r *command.Reply) {
		decided := ask(change, scripts.LibraryChange(args, c.server.options.Backend.Format()))
		parts, ok := command.Elements(decided.Buf)
		if !ok {
			r.Buf = append(r.Buf, decided.Buf...)
			return
		}
		documents := make([][]byte, len(parts)-1)
		for i, part := range parts[1:] {
			documents[i] = command.BulkText(part)
		}
		if spread := ask(broadcastLibraries, documents); spread.IsError() {
			r.Buf = append(r.Buf, spread.Buf...)
			return
		}
		r.Buf = append(r.Buf, parts[0]...)
	})
	if !later {
		r.Error("ERR function libraries cannot be changed inside MULTI: send the command separately")
	}
}

// SCRIPT DEBUG <YES | SYNC | NO>
func scriptDebug(_ *conn, args [][]byte, r *command.Reply) {
	switch {
	case is(args[2], "NO"):
		r.OK()
	case is(args[2], "YES") || is(args[2], "SYNC"):
		r.Error("ERR script debugging is not supported: use redis.log, or run redis-cli --ldb against a Redis server")
	default:
		r.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO")
	}
}

// SCRIPT KILL and FUNCTION KILL. There is never a script to kill, because scripts have a step limit.
func scriptKill(_ *conn, _ [][]byte, r *command.Reply) {
	r.Error("NOTBUSY No scripts in execution right now.")
}
