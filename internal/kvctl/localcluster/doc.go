// Package localcluster runs a complete cluster on one machine. It starts kvnode processes, restarts them when they
// exit, and runs the coordinator in-process. It plays the role for kvctl that the operator plays in Kubernetes, with
// the same coordinator making the same decisions.
//
// # Directory layout
//
//	D/lock              held while a Cluster runs in D
//	D/cluster.json      desired state (nodes, replication factor); written at bootstrap
//	D/coordinator.json  the coordinator's record: cluster ID and map
//	D/coordinator.log   log of the coordinator's steps
//	D/control.json      address and token of the control port
//	D/secure/           password and certificates of a secured cluster; readable only by the owner
//	D/<node>/data       the node's volume
//	D/<node>/node.log   the node's output
//
// Everything except control.json persists, so reopening D yields the same cluster with the same data.
//
// # Shutdown
//
// Stopping a Cluster stops its nodes and waits for them. On Linux the kernel kills the nodes if the supervising process
// dies, so that no orphan keeps the ports. A killed node loses no acknowledged writes.
package localcluster
