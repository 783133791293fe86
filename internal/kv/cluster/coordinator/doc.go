// Package coordinator reconciles a cluster with its desired state. It polls the nodes, compares their status with the
// spec, and moves replicas until the two agree. The operator runs it in its reconcile loop and local clusters run it in
// process; it depends on neither.
//
// A member slot (see MemberSlot) is a named position for a node, such as a pod. It is unrelated to hash slots.
//
// # Invariants
//
//   - The coordinator is off the data path. Without it, nodes keep serving under
//     the last map, and restarting it causes no unnecessary moves.
//   - Plans are not stored. Plan is a pure function of the nodes' current status,
//     so a coordinator can crash between any two steps and its successor simply
//     plans again. The only durable state is the Record: the map, with the
//     placement that the steps work towards, and whether the cluster has been initialized.
//   - Only fresh, positive evidence counts. If a node does not respond, responds
//     late, has the wrong identity or reports an inconsistent status, its state is
//     unknown. It is never assumed to be empty, and nothing is removed because a
//     node failed to report it.
//   - Every removal requires a proof: a list of named checks that must all pass
//     (see Check). The proof accompanies the step in logs and status.
//   - A partition has at most one membership change at a time. Each names the
//     configuration it expects, so a late or duplicate request is rejected.
//   - A replica is removed only after its replacement is a voter and all other
//     replicas are in sync, so neither the replication factor nor the zone spread
//     drops during a move.
//   - A change that cannot be satisfied is rejected as a whole, with a reason and
//     a remedy (see Blocked), and the data is left untouched.
//   - An initialized cluster is never initialized again.
//
// # How a replica moves
//
//	CreateReplica on the target      an empty replica with a new ID
//	ChangeConfig AddLearners         the leader replicates to it
//	(caught up)
//	TransferLeader                   only if the leader is being removed
//	ChangeConfig Promote + Remove    one joint-consensus change
//	RemoveReplica on the source      requires a proof
//
// Concurrent coordinators and delayed calls are harmless: the record is written by compare-and-swap, maps carry a
// revision, a membership change names the configuration it expects, and a replica ID that has left a configuration is
// never reused.
package coordinator
