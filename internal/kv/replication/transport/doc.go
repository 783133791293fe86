// Package transport connects the nodes of a cluster. It carries batches of Raft messages, commands forwarded to
// partition leaders, leader announcements and snapshots.
//
// Each pair of nodes has one connection per direction. A node dials every known peer and sends on that connection; it
// receives on the connection that the peer dialed. A connection starts as an upgraded HTTP request on the peer port
// (GET /peer/stream), so one port serves streams, snapshots (POST /peer/snapshot) and the admin endpoints.
//
// The transport guarantees the following:
//
//   - Sending never blocks and never waits for a batch to fill. Everything queued
//     for a peer is sent in one write, and the next write carries whatever was
//     queued meanwhile.
//   - Raft messages, requests, replies and announcements to one peer each arrive
//     in order, at most once.
//   - Every queue is bounded in bytes and count. A Raft message that does not fit
//     is dropped and counted, since Raft retries. A forwarded request that does not
//     fit or has no connection fails with an error and is not sent. Every accepted
//     request gets a reply or, if the connection in either direction breaks, is
//     covered by one call of Handler.Unreachable.
//   - If a link fails silently and a third node reaches both ends, the streams move
//     there without loss (out_path.go). Otherwise they break within Timing.IdleTimeout,
//     because each end sends at least every Timing.HeartbeatInterval.
//   - Network input is validated before use. It cannot cause a panic, or hold more
//     memory than a small multiple of the bytes actually received.
//
// Delivery is not guaranteed. Encryption and authentication require Config.TLS and a TLS listener: the node and cluster
// IDs in the handshake protect against mistakes, such as a reused address, not against an attacker.
package transport
