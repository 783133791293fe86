// Package resp implements a server for the Redis protocol: RESP2, RESP3 and inline commands.
//
// A few event loops (see loop) serve all connections. Each loop reads from its ready sockets, parses all complete
// commands, submits the commands of all its clients to the Backend as one batch, and sends each client's replies in one
// write. The parser leaves arguments in the read buffer, so nothing is copied or allocated per command between the
// socket and the backend. A connection is a non-blocking state machine (see conn). TLS connections, which a loop cannot
// read, each run on their own goroutine.
//
// Each connection has these guarantees:
//
//   - Replies are sent in command order.
//   - Commands take effect in order, pipelined or not. On the cluster port, that
//     holds only within each partition (see order.go).
//   - A client may send a whole pipeline before it reads (see read_ahead.go).
//   - Memory use is bounded by the data actually received, the pending output,
//     and the limits in Options. Announced lengths are never trusted.
//
// Commands of command.Connection scope are executed in this package (see handlers.go). The Backend executes all others.
package resp
