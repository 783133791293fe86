// Package diskwatch notices when a node's volume hangs or becomes very slow, and tells the other nodes.
//
// A disk fails more often by not answering than by returning errors, and its node then looks healthy to Raft. Replicas use the
// conditions of all disks in their group to move leadership away; see succession in package replica.
//
// The Monitor samples counters of the log and of reads, so the disk's users read no clock, and nothing here waits for the disk. It counts
// only the time during which it runs itself, so a stopped or overloaded process does not blame its disk.
package diskwatch
