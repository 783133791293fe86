package resp

import "sync/atomic"

const (
	// pipelinedArguments is how many arguments the long groups of all connections share. It is enough to keep a node busy, and a
	// fraction of a second of work.
	pipelinedArguments = 64 << 10
	// minShare is the number of arguments that a group may always have. Such groups are not counted.
	minShare = 24
)

// fairShare shortens the groups of pipelines while many execute at once. The remaining commands wait in their sockets, where they take
// none of the node's memory and cannot time out. It is safe for concurrent use.
type fairShare struct {
	groups atomic.Int32
}

// arguments returns the number of arguments at which a new group ends.
func (f *fairShare) arguments() int {
	return max(minShare, pipelinedArguments/(int(f.groups.Load())+1))
}

// enter counts a group that starts. A single command is not counted, because it may block.
func (f *fairShare) enter(g *commandGroup) {
	if g.hasShare = len(g.remote) > 1 && g.arguments > minShare; g.hasShare {
		f.groups.Add(1)
	}
}

// leave ends what enter began. It may be called for any group, and more than once.
func (f *fairShare) leave(g *commandGroup) {
	if g.hasShare {
		g.hasShare = false
		f.groups.Add(-1)
	}
}
