// Package routing maps a call to the partitions that own its keys, splits it into one part for each, and merges the parts' replies.
//
// It only computes. Package node/router sends the parts to their leaders, and package node/txn runs the calls that must be atomic
// across partitions.
package routing
