// Package resp is a server for the Redis protocol, versions 2 and 3, and inline
// commands.
//
// A few loops (see loop) serve all connections. Each reads what its sockets have, parses
// all complete commands, gives those of all its clients to the Backend as one batch, and
// writes all replies of a client with one call. The parser leaves arguments where they
// were read, so between the socket and the backend nothing is copied or allocated per
// command. What a connection does with its bytes never waits (see conn); one with TLS,
// which no loop can read, has a goroutine that waits for it.
//
// What holds for one connection:
//
//   - Replies come in the order of the commands.
//   - Commands whose keys are in the same partition take effect in order,
//     pipelined or not (see order.go).
//   - Memory is bounded by what the client has really sent and is owed, and by the
//     limits in Options; no announced length is believed.
//
// Commands of command.Connection scope are answered here, from a table by full
// name (handlers.go); all others by the Backend.
package resp
