// Package origin keeps a copy of a cluster's volumes from acting for the original. Both have the same IDs, settings and credentials.
// A copy serves its clients, but it holds back: it writes to no backup location, and exchanges no log or messages with the other
// cluster of a standby pair. If the original is gone, the copy takes its place.
//
// A node acts for its cluster while both of these are true:
//
//   - It is at home: its volume is where it was when it last acted. The evidence is the machine and directory (see Place), the
//     operator's cluster.Declaration, or a connected peer that acts for the cluster. The transport keeps copies from connecting.
//   - The location's owner record has the node's claim, or one that the claim has replaced. The leader of partition 0 renews the
//     record every renewInterval, and every node reads it before it writes, unless it has done so recently.
//
// A node that holds back watches for signs of the original:
//
//	observation                                     result
//	the owner record changes                        it is a copy, and stays one until an administrator asks for a takeover
//	the original's directory or KVCluster exists    it waits
//	a location cannot be read                       it waits
//	it was promoted, and the primary is running     it waits
//	no change for silenceTimeout                    the leader of partition 0 makes a new claim, which the other nodes adopt
//	no location has anything of this cluster        the same, at once; that claim replaces no other
//
// An original that returns after a takeover finds its claim among those that the record replaces, and tells its peers. It holds back until
// an administrator asks for a takeover. Durations are measured on the monotonic clock of the node that watches.
package origin
