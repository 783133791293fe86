// Package pubsub carries pub/sub messages between nodes. The subscriptions themselves belong to the client connections,
// in package resp.
//
// A message is sent from the publisher's node to all other nodes, and each replies with its number of receivers. Nodes
// therefore do not track each other's subscriptions, and there is no state to repair after a broken connection.
//
//	Service.Publish          queues the message for each connected peer
//	 peerQueue.flush         sends the queue as one RINGKV.MESSAGES request
//	Service.handleMessages   receives it on the peer
//	 Service.deliver         passes it to the subscribers, on the delivery goroutine, and replies
//	peerQueue.OnReply        adds up the receivers for the publisher
//
// Only a few requests per peer are in flight, and each carries all messages queued since the last one. A single message
// is thus sent immediately, and thousands cost little more than their bytes.
//
// Delivery is at most once. Messages are not stored, so a disconnected node misses them. Versions without pub/sub reply
// that the request was not executed, and are skipped until they reconnect.
package pubsub
