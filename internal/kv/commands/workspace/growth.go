package workspace

import "github.com/ringkv/ringkv/internal/kv/commands/command"

// A few bytes of arguments can make a write allocate much more than the node has, so the memory is reserved first. That is only the
// workspace's own memory. What the write adds to its partitions is measured afterwards, and admitted before the commit.

// reserveStep is how much a running command may allocate between two reservations.
const reserveStep = 256 << 10

// reserveEstimate reserves what a prepared command is about to allocate.
func (x *execution) reserveEstimate(spec *command.Spec, args [][]byte) {
	if !x.allocatesEstimate(spec, args) {
		return
	}
	if growth := spec.Growth(x.store.Store, args); growth > 0 {
		x.reserve(growth)
	}
}

// allocatesEstimate reports whether Spec.Growth, which is meant for a partition, also holds for a command in the workspace.
//
// It does not for a collection that is built from others. That estimate covers the whole sources, of which the command may load or keep
// only a small part, so reserveNode counts the result as it grows.
func (x *execution) allocatesEstimate(spec *command.Spec, args [][]byte) bool {
	switch {
	case spec.Length == nil, spec.Name == "bf.reserve": // a new filter has no blocks yet
		return false
	case usesStringView(spec):
		return x.omittedString(args[1]) == nil // a placeholder only gets a patch
	case spec.Name == "copy":
		source, exists := x.store.Get(args[1])
		return exists && !source.HasTrees()
	}
	return !spec.CopiesData() || spec.Name == "bitop"
}

// reserveNode is called before a write adds a tree node to the store.
func (x *execution) reserveNode() { x.Reserve(0) }

// Reserve implements command.Workspace.
func (x *execution) Reserve(bytes int64) {
	if x.store.Bytes()+bytes > x.reserved+reserveStep {
		x.reserve(bytes)
	}
}
