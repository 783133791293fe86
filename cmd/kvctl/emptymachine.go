package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/target"
)

func newEmptyMachineCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "emptymachine MACHINE",
		Short: "Move all nodes of the cluster off a machine, volumes too",
		Long: `Move all nodes of the cluster off a machine (a Kubernetes node), volumes too, and keep
new ones off it: for a machine that will be repaired or removed.

Nodes leave one at a time, each only while every other copy of the data is whole. Where
the volume can follow, the node is evicted, as kubectl drain does it. A volume that only
this machine has is replaced by a new one elsewhere, and filled from the other nodes: this
ends where kubectl drain waits for ever.

The machine stays cordoned. Pods of others stay on it: kubectl drain.`,
		Example: "  kubectl kv emptymachine worker-2",
		Args:    cobra.ExactArgs(1),
	}
	all := cmd.Flags().Bool("all-clusters", false, "the nodes of all KVClusters, in all namespaces")
	s.keep(cmd, "there is one machine only", func(k *keeping, args []string) error {
		if k.noWait {
			return usageError{errors.New("--no-wait: nodes leave one after the other, which this command has to wait for")}
		}
		clusters := []target.Keeper{k.Keeper}
		if *all {
			var err error
			if clusters, err = k.Everywhere(k.cmd.Context()); err != nil {
				return err
			}
		}
		return k.emptyMachine(clusters, args[0])
	})
	cobra.CheckErr(cmd.Flags().MarkHidden("no-wait"))
	return cmd
}

// emptyMachine looks at all clusters before it changes anything.
func (k *keeping) emptyMachine(clusters []target.Keeper, machine string) error {
	var each []*keeping
	for _, c := range clusters {
		one := *k
		one.Keeper = c
		o, leaving, err := one.placedOn(machine)
		if err != nil {
			return err
		}
		if len(leaving) == 0 {
			continue
		}
		may := one.spare
		if v := leaving[0].Volume; v != nil && v.Machine == machine {
			may = one.spareVolume
		}
		if err := may(o, leaving[0].Name); err != nil {
			return err
		}
		each = append(each, &one)
	}
	if err := k.CloseMachine(k.cmd.Context(), machine); err != nil {
		return err
	}
	k.say("machine %s takes no new pods any more", machine)
	for _, one := range each {
		if err := one.leave(machine); err != nil {
			return err
		}
	}
	k.say("no node is left on machine %s, and every partition has all its copies. It stays cordoned; kubectl drain %[1]s moves what else runs there", machine)
	return nil
}

// placedOn returns the nodes that run on the machine or cannot run elsewhere, those that
// are down first: without them nobody else may leave.
func (k *keeping) placedOn(machine string) (*target.Observation, []*target.Node, error) {
	o, err := k.look()
	if err != nil {
		return nil, nil, err
	}
	if err := k.Volumes(k.cmd.Context(), o); err != nil {
		return nil, nil, err
	}
	var down, up []*target.Node
	for i := range o.Nodes {
		n := &o.Nodes[i]
		switch tied := n.Volume != nil && n.Volume.Machine == machine; {
		case !tied && n.Machine != machine:
		case n.Up():
			up = append(up, n)
		default:
			down = append(down, n)
		}
	}
	return o, append(down, up...), nil
}

// leave moves the cluster's nodes off the machine, one at a time.
func (k *keeping) leave(machine string) error {
	for {
		o, nodes, err := k.placedOn(machine)
		if err != nil || len(nodes) == 0 {
			return err
		}
		n := nodes[0]
		k.say("%s: %s leaves, %d to go", k, n.Name, len(nodes))
		if n.Volume != nil && n.Volume.Machine == machine {
			err = k.replaceVolume(o, n.Name)
		} else {
			err = k.evict(o, n.Name)
		}
		if err != nil {
			return fmt.Errorf("%w; %s is cordoned, and the same command goes on from here", err, machine)
		}
	}
}

// evict moves a node whose volume can follow.
func (k *keeping) evict(o *target.Observation, node string) error {
	if err := k.spare(o, node); err != nil {
		return err
	}
	life, asked := o.Node(node).Life, false
	var refused error
	err := k.wait(node+" moves all the same, others stay where they are", func(o *target.Observation) string {
		if n := o.Node(node); n == nil || n.Life != life {
			return unfilled(o)
		}
		if !asked {
			err := k.Evict(k.cmd.Context(), node)
			switch {
			case errors.Is(err, target.ErrNotNow):
				return err.Error()
			case err != nil:
				refused = err
				return ""
			}
			asked = true
		}
		return node + " is stopping"
	})
	return errors.Join(err, refused)
}
