package resp

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// executeForScript is the connection's command.ServerQueryFunc. The connection is owned by its driver, so the handler runs on
// a stub that has the same listener and user but no driver.
func (c *conn) executeForScript(spec *command.Spec, args [][]byte, r *command.Reply) {
	stub := &conn{server: c.server, port: c.port, local: c.local}
	stub.login.Store(c.login.Load())
	c.server.handlers[spec.ID](stub, args, r)
}
