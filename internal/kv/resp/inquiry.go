package resp

import "github.com/ringkv/ringkv/internal/kv/command"

// inquire is the connection's command.Inquirer. The connection itself belongs to its driver, so the handler gets a stand-in
// with the same port and user, and without a driver.
func (c *conn) inquire(spec *command.Spec, args [][]byte, r *command.Reply) {
	standIn := &conn{server: c.server, port: c.port, local: c.local}
	standIn.login.Store(c.login.Load())
	c.server.handlers[spec.ID](standIn, args, r)
}
