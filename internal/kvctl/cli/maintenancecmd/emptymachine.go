package maintenancecmd

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newEmptyMachineCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "emptymachine MACHINE",
		Short: "Move the cluster's pods and volumes off a Kubernetes node",
		Long: `
Cordon a machine (a Kubernetes node) and move the cluster's pods and volumes off it. Use this before you repair or remove the
machine.

Pods move one at a time, and only while all other replicas are in sync. If a pod's volume can be attached elsewhere, the pod is
evicted, as with kubectl drain. A volume that is local to the machine is replaced by a new volume on another machine and rebuilt
from the other nodes. In that case, kubectl drain alone would wait forever.

If the machine is down or its Kubernetes node was deleted, local volumes are replaced as soon as their partitions have a quorum
without them. Other volumes stay attached to it until you confirm that it is shut down; the command tells you how.

The machine stays cordoned. Other workloads are not moved: run kubectl drain for those.`,
		Example: "  kubectl kv emptymachine worker-2",
		Args:    cobra.ExactArgs(1),
	}
	all := cmd.Flags().Bool("all-clusters", false, "move the pods of all KVClusters in all namespaces")
	cmd.PreRun = func(*cobra.Command, []string) { s.Kube.AnyCluster = *all && s.Kube.Name == "" }
	maintenanceCommand(s, cmd, "all nodes run on one machine", func(k *maintenance, args []string) error {
		if k.noWait {
			return cmdline.Invalidf("--no-wait is not supported: this command moves the nodes one at a time and must wait for each")
		}
		clusters := []target.Maintainer{k.Maintainer}
		if *all {
			var err error
			if clusters, err = k.AllClusters(k.cmd.Context()); err != nil {
				return err
			}
		}
		return k.emptyMachine(clusters, args[0])
	})
	cobra.CheckErr(cmd.Flags().MarkHidden("no-wait"))
	return cmd
}

// emptyMachine cordons a machine and moves the nodes of all given clusters off it. It checks every cluster before it
// changes anything.
func (m *maintenance) emptyMachine(clusters []target.Maintainer, machine string) error {
	var affected []*maintenance
	deleted := false
	for _, c := range clusters {
		one := *m
		one.Maintainer = c
		o, leaving, err := one.nodesOn(machine)
		if err != nil {
			return err
		}
		if len(leaving) == 0 {
			continue
		}
		for _, n := range leaving {
			deleted = deleted || (n.Volume != nil && n.Volume.MachineDeleted && n.Volume.Machine == machine)
			if n.MachineDown && (n.Volume == nil || n.Volume.Machine != machine) {
				return one.refuse("machine %s is not ready, so Kubernetes cannot stop %s or detach its volume. Make sure that the machine is shut "+
					"down, then run: %s", machine, n.Name, target.OutOfServiceCommand(machine))
			}
		}
		check := one.checkNodeRemovable
		if v := leaving[0].Volume; v != nil && v.Machine == machine {
			check = one.checkVolumeRemovable
		}
		if err := check(o, leaving[0].Name); err != nil {
			return err
		}
		affected = append(affected, &one)
	}
	if !deleted {
		if err := m.Cordon(m.cmd.Context(), machine); err != nil {
			return err
		}
		m.printf("machine %s cordoned", machine)
	}
	for _, one := range affected {
		if err := one.drain(machine); err != nil {
			return err
		}
	}
	if deleted {
		m.printf("no nodes remain on machine %s", machine)
		return nil
	}
	m.printf("no nodes remain on machine %s. The machine stays cordoned; move its other pods with kubectl drain %[1]s", machine)
	return nil
}

// nodesOn returns the nodes that run on the machine or have a volume local to it. Nodes that are down come first,
// because no other node can be moved until they have recovered.
func (m *maintenance) nodesOn(machine string) (*target.Observation, []*target.Node, error) {
	o, err := m.observe()
	if err != nil {
		return nil, nil, err
	}
	if err := m.LoadVolumes(m.cmd.Context(), o); err != nil {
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

// drain moves the cluster's nodes off the machine, one at a time.
func (m *maintenance) drain(machine string) error {
	for {
		o, nodes, err := m.nodesOn(machine)
		if err != nil || len(nodes) == 0 {
			return err
		}
		n := nodes[0]
		m.printf("%s: moving %s, %d to go", m, n.Name, len(nodes))
		if n.Volume != nil && n.Volume.Machine == machine {
			err = m.replaceVolume(o, n.Name)
		} else {
			err = m.evict(o, n.Name)
		}
		if err != nil {
			return fmt.Errorf("%w; run the same command to resume emptying %s", err, machine)
		}
	}
}

// evict moves a node whose volume can be attached to another machine.
func (m *maintenance) evict(o *target.Observation, node string) error {
	if err := m.checkNodeRemovable(o, node); err != nil {
		return err
	}
	podUID, asked := o.Node(node).PodUID, false
	var refused error
	err := m.wait(node+" is still being moved, but the remaining nodes are not", func(o *target.Observation) string {
		if n := o.Node(node); n == nil || n.PodUID != podUID {
			return session.PendingWork(o)
		}
		if !asked {
			err := m.Evict(m.cmd.Context(), node)
			switch {
			case errors.Is(err, target.ErrTryLater):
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
