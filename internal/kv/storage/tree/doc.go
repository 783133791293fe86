// Package tree stores long sequences of variable-length elements, with logarithmic-time access and updates at any
// position.
//
// It is a counted B+ tree: inner nodes store the number of elements under each child.
//
//	inner node ──> inner node ──> leaf: a few KiB of elements
//	(children, their element counts, separator keys)
//
// An element is found by its rank or, if the tree has an Order, by its key. Nodes are pointer-free byte slices stored
// by the caller (see Nodes), so the caller controls what a snapshot sees, and the garbage collector has little to scan.
//
// How elements are divided among nodes depends on the history of operations, but no method's result does: two trees
// with the same elements behave identically.
package tree
