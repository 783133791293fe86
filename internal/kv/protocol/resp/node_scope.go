package resp

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/types/scripts"
)

// A cluster client's script or transaction that may need more than its slot gets a command.NodeScope. It may then start again in a
// workspace, where later commands of its pipeline would overtake it. A script whose text shows that is therefore a group by itself. Doing
// the same for all functions would slow down their pipelines, so a call of unknown reach gets a scope only as the last of its group.

// reachOf returns what a cluster client's command needs besides keys. It returns scripts.OnlyKeys if the command cannot have a scope.
func (c *conn) reachOf(spec *command.Spec, args [][]byte) scripts.Reach {
	if !c.port.cluster || (!spec.MayAccessUndeclared && spec.FitsTransaction()) {
		return scripts.OnlyKeys
	}
	if c.multi != nil && spec.Scope == command.Partitions {
		return scripts.WholeNode
	}
	return scripts.ReachOf(spec, args, c.server.options.Backend.StoredMayCountReceivers)
}

// runsAlone reports whether a command is a cluster client's script that must be a group by itself.
func (c *conn) runsAlone(spec *command.Spec, args [][]byte) bool {
	if !c.port.cluster || !spec.MayAccessUndeclared {
		return false
	}
	reach := c.reachOf(spec, args)
	return reach >= scripts.WholeNode || reach == scripts.UnknownReach && !namesKeys(spec, args)
}

// setNodeScope gives the last call of a group a scope, if it needs one.
func (c *conn) setNodeScope(call *command.Call, reach scripts.Reach) {
	if reach == scripts.OnlyKeys {
		return
	}
	t := c.server.options.Cluster.Topology()
	// A partition lets a script use all that it has, which may be every key of every database.
	mayExceed := reach == scripts.OtherDatabases || !namesKeys(call.Spec, call.Args) && len(slotsOf(t, t.Self)) == 0
	call.NodeScope = &command.NodeScope{Slots: t, NeedsWorkspace: mayExceed}
}

func namesKeys(spec *command.Spec, args [][]byte) bool {
	first, last, _ := spec.KeyRange(args)
	return first <= last
}
