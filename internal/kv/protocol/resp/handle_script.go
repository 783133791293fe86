package resp

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

var (
	flushScripts   = catalog.Commands.Lookup([]byte("script")).Subcommand([]byte("flush"))
	loadScript     = catalog.Commands.Lookup([]byte("script")).Subcommand([]byte("load"))
	scriptsExist   = catalog.Commands.Lookup([]byte("script")).Subcommand([]byte("exists"))
	scriptingGroup = flushScripts.Group
)

// translateScript converts a scripting command into the backend's command. Its keys must already have their stored
// names in the given layout.
func (c *conn) translateScript(spec *command.Spec, args [][]byte, layout ring.Layout) (*command.Spec, [][]byte) {
	errMsg := c.server.compilationError(spec, args)
	if errMsg != "" {
		c.rejection.Error(errMsg)
		return nil, args
	}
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
			c.client.ServerQuery, c.client.CountReceivers = c.executeForScript, c.server.countReceivers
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

// isKeylessScriptCommand reports whether call is a scripting command without keys. Any node serves those without a redirect.
func isKeylessScriptCommand(call *command.Call) bool {
	return call.Spec.Group == scriptingGroup && !namesKeys(call.Spec, call.Args)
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
