// Package pubsub carries pub/sub messages between nodes. The subscriptions themselves belong to the client connections,
// in package resp.
//
// A message is sent from the publisher's node to all other nodes, and each replies with its number of receivers. Nodes
// therefore do not track each other's subscriptions.
//
//	Service.Publish        appends the message to the backlog
//	 stream.flush          sends what a peer does not have yet as one request
//	Service.handleBatch    receives it on the peer, and checks that nothing is missing
//	 Service.deliver       passes it to the subscribers, on the delivery goroutine, and replies
//	stream.OnReply         adds up the receivers for the publisher, and trims the backlog
//
// Only a few requests per peer are in flight, and each carries all messages published since the last one. A single message
// is thus sent immediately, and thousands cost little more than their bytes.
//
// # Guarantee
//
// A subscriber gets every message that is published after its subscription was confirmed, once and in the order of the
// publishing node, or its connection is closed. Clients that cache data rely on that: they clear the cache when the
// connection breaks. A connection may also be closed when nothing was lost.
//
// # Correctness
//
// Waiting for all nodes would give this guarantee too, but one failed node would then stop all publishers. Instead, the
// receiving node finds out what it has missed. Each process has a random session ID and numbers its messages. For each
// peer, the receiver knows the session, the next number, and whether the peer has said that no more will follow.
//
//   - A message is in the backlog before its publisher gets a reply. It stays until every peer has confirmed it, or until
//     the backlog exceeds its limit of bytes or age.
//   - On each new link, the sender asks for the receiver's next number and resumes there. The receiver counts a message
//     when it queues it for delivery, and that queue drops nothing from peers. So a broken link loses and repeats nothing.
//   - If the sender no longer has a message, it skips the number and sends a batch even if it has nothing else to send. The
//     receiver sees the gap, and closes its subscribers before it delivers anything that follows.
//   - A receiver that does not know the session has just started or joined, or the sender has. It reports for how long it
//     has had subscribers, and the sender starts with the messages of that period, or reports that some are gone. The
//     period is counted back from when the question was sent, so it can only be too long, and clocks need not agree.
//   - A process that stops in an orderly way sends its backlog and marks the last batch. Any other may take messages with
//     it. The receiver therefore closes its subscribers if a session that has not ended is replaced by another, if its
//     node is dropped from the peers while unreachable, and once when it has been unreachable for maxSilence.
//   - Messages that the node itself publishes for scripts and keyspace notifications wait in a bounded queue. If that is
//     full, the node closes its own subscribers.
//   - The messages of a log entry are published by the process that proposed it, even after it has lost leadership. If it will not
//     apply the entry, because it installs a snapshot or closes the replica, it skips a number and closes its own subscribers.
//
// # Limits
//
// A receiver cannot tell a dead node from one that is cut off and still serves publishers. To close subscribers again and again
// would punish them for as long as a node is down. So a client that subscribes later than maxSilence into an outage gets that
// node's messages, or is closed, only when the node returns or is removed. A process that crashes before it has ever reached
// the receiver goes unnoticed.
//
// Versions up to 0.5.0 do not number their messages. What is published while the link with such a node is down is lost
// without notice, in both directions.
package pubsub
