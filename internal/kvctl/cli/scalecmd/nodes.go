// Package scalecmd implements the kvctl commands that change the size or layout of a cluster, and follow the rebalance.
package scalecmd

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// Commands returns the commands that change a cluster's desired state.
func Commands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{
		newAddNodeCommand(s), newRemoveNodeCommand(s), newSetReplicaCommand(s), newSetDatabasesCommand(s), newSetKeyGroupsCommand(s),
		newRebalanceCommand(s),
	}
}

func newAddNodeCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "addnode [NAME [PORT|HOST:PORT]]",
		Short: "Add a node and rebalance data onto it",
		Long: `
Add a node and rebalance data onto it. If the cluster has a standby, enlarge that first.

In a local cluster, this starts a new process. A node named n4 uses the ports of the fourth node (see kvctl local), or five ports
starting at PORT. With kvctl coordinate, start the node yourself and pass its peer address as HOST:PORT. Adding a node that is
being removed cancels the removal.

In Kubernetes, this increases spec.nodes by one. NAME defaults to the name of the next pod.`,
		Example: "  kvctl addnode n4\n  kvctl addnode n5 5005",
		Args:    cobra.MaximumNArgs(2),
	}
	zone := cmd.Flags().String("zone", "", "zone of the node; replicas are spread across zones")
	return changeCommand(s, cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		node, err := newNode(cmd, t, args)
		if err != nil {
			return "", err
		}
		node.Zone = *zone
		warnAboutStandby(cmd, t, func(size *cluster.Size) { size.Nodes++ })
		return fmt.Sprintf("Rebalancing after adding node %s...", node.Name), t.AddNode(cmd.Context(), node)
	})
}

// warnAboutStandby prints a warning if a change may leave a standby smaller than its primary.
func warnAboutStandby(cmd *cobra.Command, t target.Target, change func(*cluster.Size)) {
	o, err := t.Observe(cmd.Context())
	if err != nil {
		return // the change reports a cluster that cannot be reached
	}
	before := cluster.Size{Nodes: o.Desired.Nodes, ReplicationFactor: o.Desired.ReplicationFactor}
	after := before
	change(&after)
	if warning := o.Standby().CapacityWarning(before, after); warning != "" {
		fmt.Fprintln(display.WrapOutput(cmd.ErrOrStderr()), "warning:", warning)
	}
}

// newNode parses the arguments of addnode.
func newNode(cmd *cobra.Command, t target.Target, args []string) (target.NewNode, error) {
	var n target.NewNode
	if len(args) == 0 {
		o, err := t.Observe(cmd.Context())
		if err != nil {
			return n, err
		}
		n.Name = t.NextName(o)
		return n, nil
	}
	n.Name = args[0]
	if len(args) == 1 {
		return n, nil
	}
	if strings.Contains(args[1], ":") {
		n.Address = args[1]
		return n, nil
	}
	port, err := strconv.Atoi(args[1])
	if err != nil || port < 1 {
		return n, cmdline.Invalidf("%q is neither a port nor host:port", args[1])
	}
	n.Port = port
	return n, nil
}

func newRemoveNodeCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "removenode NAME",
		Short: "Move a node's data to other nodes, then remove the node",
		Long: `
Move a node's data to the other nodes, then remove the node.

In a local cluster, the process is stopped and its directory is deleted after the coordinator confirms that all its data is on
other nodes. In Kubernetes, this decreases spec.nodes by one. A StatefulSet removes its last pod first, so NAME must be that pod.`,
		Example:           "  kvctl removenode n4",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: session.FirstArgOnly(s.NodeNames),
	}
	return changeCommand(s, cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		warnAboutStandby(cmd, t, func(size *cluster.Size) { size.Nodes-- })
		return fmt.Sprintf("Rebalancing before removing node %s...", args[0]), t.RemoveNode(cmd.Context(), args[0])
	})
}

func newSetReplicaCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "setreplica N",
		Aliases: []string{"setcopies"},
		Short:   "Change the replication factor (alias: setcopies)",
		Long: `
Change the replication factor: the number of replicas of each partition. Each replica is on a different node, so N replicas take N
times the space, and the partition stays available while a majority of its replicas are up.

This does not change the number of nodes. For that, use kvctl addnode and removenode, or kubectl scale. In Kubernetes, this
command sets spec.replicationFactor.`,
		Example: "  kvctl setreplica 3",
		Args:    cobra.ExactArgs(1),
	}
	return changeCommand(s, cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		n, err := strconv.Atoi(args[0])
		if err != nil {
			return "", cmdline.Invalidf("%q is not a valid replication factor", args[0])
		}
		if display.IsTerminal(cmd.OutOrStdout()) {
			o, err := t.Observe(cmd.Context())
			if err != nil {
				return "", err
			}
			fmt.Fprint(display.WrapOutput(cmd.OutOrStdout()), describeReplicationCost(o.Summarize(), n, s.InKubernetes()))
		}
		warnAboutStandby(cmd, t, func(size *cluster.Size) { size.ReplicationFactor = n })
		return fmt.Sprintf("Rebalancing to %s per partition...", units.Plural(n, "replica")), t.SetReplicationFactor(cmd.Context(), n)
	})
}

// describeReplicationCost explains the storage cost of raising the replication factor to n, in case the user meant to
// add nodes. It returns "" if n is not an increase.
func describeReplicationCost(s *target.Summary, n int, kubernetes bool) string {
	if n <= s.DesiredReplicationFactor || n > len(s.Nodes) { // more replicas than nodes is rejected anyway
		return ""
	}
	nodes := "kvctl addnode"
	if kubernetes {
		nodes = "kubectl scale"
	}
	return fmt.Sprintf("%d replicas will use %s; the current %d use %s.\nTo add nodes instead, use %s.\n",
		n, units.Bytes(s.Bytes*uint64(n)), s.DesiredReplicationFactor, units.Bytes(s.Bytes*uint64(s.DesiredReplicationFactor)), nodes)
}

func newRebalanceCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rebalance",
		Short: "Trigger a rebalance check and show its progress",
		Long: `Check now whether any data needs to move, and show the progress of the moves. The coordinator rebalances automatically, so
without --goal this command is mainly a way to watch it.

The goal stays in effect. With LeastMovement, the default, scaling moves as little data as it can. With FewestPartitions, each replica
set gets one range of slots, and the partitions in it merge. That is the fastest layout, but reaching it can move most of the data, now
and at each later change of size. It overrides a minimum number of partitions.
The cluster keeps serving clients. In Kubernetes, --goal sets spec.rebalance.goal.`,
		Example: "  kvctl plan --goal FewestPartitions\n  kvctl rebalance --goal FewestPartitions",
		Args:    cobra.NoArgs,
	}
	goal := cmdline.GoalFlag(cmd)
	return changeCommand(s, cmd, func(cmd *cobra.Command, t target.Target, _ []string) (string, error) {
		if wanted := goal(); wanted != nil {
			return fmt.Sprintf("[Coordinator] Starting rebalance for %s...", wanted), t.SetGoal(cmd.Context(), *wanted)
		}
		return "[Coordinator] Starting rebalance...", t.Rebalance(cmd.Context())
	})
}

// changeCommand sets up cmd to request a change and follow its progress. request returns the message to print once the
// change is accepted.
func changeCommand(
	s *session.Session, cmd *cobra.Command, request func(*cobra.Command, target.Target, []string) (string, error),
) *cobra.Command {
	noWait := cmd.Flags().Bool("no-wait", false, "return immediately, without waiting for the rebalance")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		before, err := t.Observe(cmd.Context())
		if err != nil {
			return err
		}
		message, err := request(cmd, t, args)
		if err != nil {
			return err
		}
		w := display.WrapOutput(cmd.OutOrStdout())
		fmt.Fprintln(w, message)
		if *noWait {
			return nil
		}
		return follow(cmd.Context(), t, before, w)
	})
	return cmd
}
