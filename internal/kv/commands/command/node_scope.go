package command

// NodeScope lets a cluster client's script or transaction run in a workspace if one partition is not enough. As on a master of Redis
// Cluster, its commands on all keys then cover only the slots of the client's node, and it cannot leave database 0. A scope never
// leaves that node: the log holds only the effects.
type NodeScope struct {
	// Slots are those that the node served when the call arrived.
	Slots interface{ Serves(slot uint16) bool }
	// NeedsWorkspace is set if the call must not be tried in a partition first, because it could exceed the scope there.
	NeedsWorkspace bool
}
