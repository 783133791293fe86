// Package walltime gives a node the time of day for everything that it stores, so that one wrong clock does no lasting harm.
//
// The time of a partition never decreases, and a key that has expired is deleted. A single timestamp from the future would therefore
// delete keys early, and then stop expiry until real time has caught up. The node keeps its time as an offset from the monotonic
// clock, and takes that offset from the system clock only while it has no reason to doubt it:
//
//   - If other nodes agree with each other and not with the system clock, the node uses their time.
//   - If the system clock steps, the node keeps its offset until another node confirms the new time, or for a minute. To clients,
//     that is as if the clock had been set later. Meanwhile the clock has no vote, so nodes that share a machine do not confirm each other.
//   - After a start or a step, the node briefly serves nothing, until it has asked the others.
//
// Leases do not use this time. They watch the system clock for the very steps that are hidden here.
package walltime
