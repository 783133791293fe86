// Package mixed is a workload that draws from all kinds of operation at once, and the sequential model that its
// histories are checked against. Bugs hide where features meet, so a few clients share twelve keys and send plain and
// multi-key commands, MULTI with and without WATCH, scripts with declared and undeclared keys, read-only scripts,
// blocking pops, stream and JSON commands and expiring writes, alone and in pipelines.
//
// The package has no clock, goroutine or socket. The simulation and the tests with real processes carry the bytes:
//
//	request := workload.Next(client, random)
//	for pipeline := request.Send(now); pipeline != nil; pipeline = request.Send(now) {
//		// write pipeline, then pass each reply to request.Receive until that returns false
//	}
//	request.Close()
//
// A KeySet is replaced after a bounded number of operations, which keeps each history small enough to check.
// KeySet.Check searches for an order of all operations that respects real time and the order within each
// connection, and in which a single Redis would have given the same replies: strict serializability.
//
// # What the model leaves open
//
//   - WATCH of several keys starts to watch each at a different instant.
//   - A blocking pop of several keys may take from any of them, and one that times out says nothing about its keys.
//   - EXEC may always abort after WATCH. It may commit only if no watched key has changed.
//   - A key with a short TTL may expire at any time, and one with a long TTL never does. The simulation's "expiry"
//     load checks the exact times.
package mixed
