// Package peer implements calls between nodes on top of the transport's two frames, request and reply. A Mux dispatches
// incoming requests by name and keeps the table of outgoing calls that wait for a reply.
//
// # Requests
//
// A request's first argument is its name. Components register names such as RINGKV.MESSAGES with Mux.Handle. Any other
// request is a client's command that another node has forwarded, and goes to the handler set with Mux.HandleCommands.
//
// # Replies
//
// A call ends with exactly one of Caller.OnReply and Caller.OnLost, unless its caller cancels it. The reply frame also
// carries interim replies, which leave the call pending, and notices, which belong to no call. They are distinguished
// by ID, and a version that does not know one ignores it like the reply to an abandoned call:
//
//	ID                           meaning                         body
//	request ID                   the final reply                 depends on the request
//	request ID, bit 63 flipped   a large reply follows           its size in bytes
//	request ID, bit 62 flipped   the call is blocked             depends on the request
//	a Notice                     a report that is sent to all    depends on the notice
//
// Request IDs start at a random number, so these ranges do not overlap in practice. The frames are specified in
// transport/forward_codec.go.
package peer
