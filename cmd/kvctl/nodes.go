package main

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// newChangeCommands returns the commands that change what is wanted of a cluster.
func newChangeCommands(s *session) []*cobra.Command {
	return []*cobra.Command{newAddNodeCommand(s), newRemoveNodeCommand(s), newSetReplicaCommand(s), newRebalanceCommand(s)}
}

func newAddNodeCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "addnode [NAME [PORT|HOST:PORT]]",
		Short: "Add a node and move its share of the data to it",
		Long: `Add a node and move its share of the data to it.

In a local cluster this starts a new process. A node called n4 uses the ports of the fourth node (see kvctl local), or the five from PORT on. For a cluster that kvctl coordinate runs, start the node yourself and give the address of its peer port as HOST:PORT. Adding a node that is being removed keeps it.

In Kubernetes this raises spec.nodes by one; without NAME the node gets the next name.`,
		Example: "  kvctl addnode n4\n  kvctl addnode n5 5005",
		Args:    cobra.MaximumNArgs(2),
	}
	zone := cmd.Flags().String("zone", "", "zone of the node: copies are spread over zones")
	return s.change(cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		node, err := newNode(cmd, t, args)
		if err != nil {
			return "", err
		}
		node.Zone = *zone
		return fmt.Sprintf("Rebalancing after adding node %s...", node.Name), t.AddNode(cmd.Context(), node)
	})
}

// newNode reads the arguments of addnode.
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
		return n, usageError{fmt.Errorf("%q is neither a port nor host:port", args[1])}
	}
	n.Port = port
	return n, nil
}

func newRemoveNodeCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "removenode NAME",
		Short: "Move a node's data to the others, then remove the node",
		Long: `Move a node's data to the others, then remove the node.

In a local cluster its process is stopped and its folder deleted, once all its data is proved to be elsewhere. In Kubernetes this lowers spec.nodes by one; a StatefulSet removes its last pod first, so NAME must be that one.`,
		Example:           "  kvctl removenode n4",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: only(s.nodeNames),
	}
	return s.change(cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		return fmt.Sprintf("Rebalancing before removing node %s...", args[0]), t.RemoveNode(cmd.Context(), args[0])
	})
}

func newSetReplicaCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "setreplica N",
		Aliases: []string{"setcopies"},
		Short:   "Change how many copies of the data there are (also: setcopies)",
		Long: `Change how many copies of the data there are. Every copy is on another node, so N copies survive the loss of N-1 nodes, and take N times the space.

This does not change the number of nodes: for that, use kvctl addnode and removenode, or kubectl scale. In Kubernetes it sets spec.replicationFactor.`,
		Example: "  kvctl setcopies 3",
		Args:    cobra.ExactArgs(1),
	}
	return s.change(cmd, func(cmd *cobra.Command, t target.Target, args []string) (string, error) {
		n, err := strconv.Atoi(args[0])
		if err != nil {
			return "", usageError{fmt.Errorf("%q is not a number of copies", args[0])}
		}
		if isTerminal(cmd.OutOrStdout()) {
			o, err := t.Observe(cmd.Context())
			if err != nil {
				return "", err
			}
			fmt.Fprint(forPeople(cmd.OutOrStdout()), priceOfCopies(o.Summarize(), n, s.inKubernetes()))
		}
		return fmt.Sprintf("Rebalancing for %s of every key...", units.Plural(n, "copy")), t.SetReplicationFactor(cmd.Context(), n)
	})
}

// priceOfCopies says what more copies cost, for those who wanted more nodes; nothing if
// there are no more.
func priceOfCopies(s *target.Summary, n int, kubernetes bool) string {
	if n <= s.CopiesWanted || n > len(s.Nodes) { // or it is refused
		return ""
	}
	nodes := "kvctl addnode"
	if kubernetes {
		nodes = "kubectl scale"
	}
	return fmt.Sprintf("%d copies of the data take %s; %d take %s now.\nIf you wanted more nodes instead, use %s.\n",
		n, units.Bytes(s.Bytes*uint64(n)), s.CopiesWanted, units.Bytes(s.Bytes*uint64(s.CopiesWanted)), nodes)
}

func newRebalanceCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rebalance",
		Short: "Check now whether data should move, and follow the moves",
		Long: `Check now whether data should move, and follow the moves.

The coordinator does this all the time by itself: the command shows you what is going on.`,
		Args: cobra.NoArgs,
	}
	return s.change(cmd, func(cmd *cobra.Command, t target.Target, _ []string) (string, error) {
		return "[Coordinator] Starting rebalance...", t.Rebalance(cmd.Context())
	})
}

// change completes a command that makes a change and then follows it. wish returns
// what to say once the change is accepted.
func (s *session) change(cmd *cobra.Command, wish func(*cobra.Command, target.Target, []string) (string, error)) *cobra.Command {
	noWait := cmd.Flags().Bool("no-wait", false, "return at once, while the data still moves")
	cmd.RunE = s.on(func(cmd *cobra.Command, t target.Target, args []string) error {
		before, err := t.Observe(cmd.Context())
		if err != nil {
			return err
		}
		said, err := wish(cmd, t, args)
		if err != nil {
			return err
		}
		w := forPeople(cmd.OutOrStdout())
		fmt.Fprintln(w, said)
		if *noWait {
			return nil
		}
		return follow(cmd.Context(), t, before, w)
	})
	return cmd
}
