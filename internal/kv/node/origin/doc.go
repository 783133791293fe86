// Package origin keeps a copy of a cluster's volumes from acting for the original. Both have the same IDs, settings and credentials.
// A copy serves its clients, but it holds back: it writes to no backup location, and exchanges no log or messages with the other
// cluster of a standby pair. It does so until an administrator asks for a takeover, whatever becomes of the original.
//
// A node acts for its cluster while both of these are true:
//
//   - It is at home: its volume is where it was when it last acted. The evidence is the machine and directory (see Place), the
//     operator's cluster.Declaration, or a connected peer that acts for the cluster. The transport keeps copies from connecting.
//   - The newest claim in the backup location is the node's, or one that its claim has replaced. The leader of partition 0 reads it
//     every checkInterval, and every node does so before it writes there, unless it has recently.
//
// A takeover asks through the location whether the original is running. If there is no sign of it for takeOverWait, the leader of
// partition 0 stores the next claim, and only then acts under it and passes it to the other nodes. A claim is never overwritten, and only
// one of each number can be stored. The one claim that needs no takeover replaces nothing: that of a cluster which has no standby or
// primary, and has been given another location, with nothing under its ID.
//
// A cluster whose claim has been replaced refuses commands as a former primary does, unless it is a drill. A node that has restarted
// therefore refuses writes until it has read the location or heard from a peer, or for at most maxChecking.
//
// Durations are measured on the node's monotonic clock.
package origin
