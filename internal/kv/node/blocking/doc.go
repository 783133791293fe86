// Package blocking implements the commands that wait for data. There are two mechanisms.
//
// # Blocking pops
//
// A command such as BLPOP removes what it returns, so it waits in a queue on the leader of its partition, which serves
// the clients in order. The client's node drives it:
//
//	Service.Start ──> Router.Route ── leader ──> an element is available ──> reply
//	                        │            └─────> Service.OnBlocked: the client is blocked
//	                        └── no leader, a new leader or a broken connection: send again
//
// Such a call can stay in flight indefinitely, so it bypasses the router's ordering of writes. That is safe because a
// blocked client sends no other commands. If its keys are in several partitions, a multiWait drives it instead.
//
// # Long polls
//
// A watch or XREAD BLOCK changes nothing, so it is simply a read that is repeated. If the leader's result is empty,
// Service.ParkLongPoll holds the call there and executes it again after a relevant change, a leader change or its
// timeout. For XREAD, a blockingRead on the client's node sends such polls to all partitions of the keys, and
// Service.ServeStreams answers them.
package blocking
