// Package maintenancecmd implements the kvctl commands that restart, replace and upgrade nodes.
package maintenancecmd

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// Commands returns the Kubernetes-only maintenance commands.
func Commands(s *session.Session) []*cobra.Command {
	return []*cobra.Command{newReplaceVolumeCommand(s), newEmptyMachineCommand(s), newStopCommand(s), newStartCommand(s)}
}

// maintenanceCommand sets up cmd to call run on a target.Maintainer. For a local cluster, the command fails and
// suggests localHint instead.
func maintenanceCommand(s *session.Session, cmd *cobra.Command, localHint string, run func(*maintenance, []string) error) *cobra.Command {
	noWait := cmd.Flags().Bool("no-wait", false, "return once the request is accepted, without waiting for completion")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		k, ok := t.(target.Maintainer)
		if !ok {
			return fmt.Errorf("%w: %s works only in Kubernetes; for %s, %s",
				target.ErrRefused, cmd.Name(), t, strings.ReplaceAll(localHint, "PROGRAM ", s.Program(cmd)))
		}
		out := display.WrapOutput(cmd.OutOrStdout())
		return run(&maintenance{Maintainer: k, cmd: cmd, out: out, program: s.Program(cmd), noWait: *noWait}, args)
	})
	return cmd
}

// maintenance is the state of one maintenance command.
type maintenance struct {
	target.Maintainer
	cmd     *cobra.Command
	out     io.Writer
	program string // see session.program
	noWait  bool
}

func (m *maintenance) printf(format string, args ...any) { fmt.Fprintf(m.out, format+"\n", args...) }

// refuse returns an ErrRefused error that states that nothing was changed.
func (m *maintenance) refuse(format string, args ...any) error {
	return fmt.Errorf("%w, nothing was changed: %s", target.ErrRefused, fmt.Sprintf(format, args...))
}

// observe returns the cluster's state, waiting briefly for elections in progress. It fails if no operator would apply a
// change.
func (m *maintenance) observe() (*target.Observation, error) {
	o, err := target.ObserveStable(m.cmd.Context(), m.Observe, func(o *target.Observation) bool {
		up := !slices.ContainsFunc(o.Nodes, func(n target.Node) bool { return !n.Up() })
		return up && o.DegradedReason("") != "" && o.Progress.MovesDone == o.Progress.MovesTotal
	})
	if err != nil {
		return nil, err
	}
	if err := session.StaleError(o); err != nil {
		return nil, m.refuse("%v", err)
	}
	return o, nil
}

// wait blocks until pending returns ""; see waiter.
func (m *maintenance) wait(cancelNote string, pending func(*target.Observation) string) error {
	a := session.Waiter{Target: m.Maintainer, Out: m.out, CancelNote: cancelNote + "; " + m.program + "status shows the progress"}
	_, err := a.Until(m.cmd.Context(), pending)
	return err
}

func newReplaceVolumeCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "replacevolume NODE",
		Short: "Replace a node's volume and rebuild it from other replicas",
		Long: `
Give a node a new, empty volume and rebuild its data from the other nodes. Use this when a volume is corrupt, reports I/O errors,
or is on a machine that is being removed.

The operator deletes the old volume only after confirming that all other replicas of every partition are in sync. If another
replica is missing, the command fails and changes nothing. If the node is down, it is enough that its partitions have a quorum
without it.`,
		Example:           "  kubectl kv replacevolume demo-1",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: session.FirstArgOnly(s.NodeNames),
	}
	return maintenanceCommand(s, cmd, "add a node and remove this one: PROGRAM addnode, then PROGRAM removenode NODE",
		func(k *maintenance, args []string) error {
			o, err := k.observe()
			if err != nil {
				return err
			}
			return k.replaceVolume(o, args[0])
		})
}

// replaceVolume requests a new volume for node if o shows that this is safe, and waits for the rebuild.
func (m *maintenance) replaceVolume(o *target.Observation, node string) error {
	if err := m.checkVolumeRemovable(o, node); err != nil {
		return err
	}
	start, podUID, was := time.Now(), o.Node(node).PodUID, o.IDOf(node)
	if err := m.ReplaceVolume(m.cmd.Context(), node); err != nil {
		return err
	}
	m.printf("Replacing the volume of %s. The operator deletes the old volume after confirming that it is not needed", node)
	if m.noWait {
		return nil
	}
	kept, next := false, ""
	wasDown, alsoDown := downNodes(o), ""
	err := m.wait(node+" still gets a new volume", func(o *target.Observation) string {
		n := o.Node(node)
		switch {
		case n == nil || n.PodUID == podUID:
			return "waiting for the old volume to be deleted" + session.OperatorStatus(o)
		case !n.Up():
			return fmt.Sprintf("%s is starting: %v", node, n.Err)
		case was != "" && n.Status.Node == was:
			kept = true
			return ""
		}
		if i := slices.IndexFunc(o.Nodes, func(n target.Node) bool { return n.Abandoned }); i >= 0 {
			next = o.Nodes[i].Name // the cluster cannot become complete without it
			return ""
		}
		for _, name := range downNodes(o) {
			if slices.Contains(wasDown, name) {
				alsoDown = name // likewise
				return ""
			}
		}
		return session.PendingWork(o)
	})
	switch {
	case err != nil:
		return err
	case next != "" && !kept:
		m.printf("%s has an empty volume; %s needs one too: %sreplacevolume %[2]s", node, next, m.program)
		return nil
	case alsoDown != "":
		m.printf("%s has an empty volume, and its replicas are being rebuilt; %s is still down", node, alsoDown)
		return nil
	case kept:
		return fmt.Errorf("%s restarted with its old volume because its pod was replaced at the same time; run the command again", node)
	}
	m.printf("%s rebuilt: every partition is fully replicated again after %s", node, units.Duration(time.Since(start)))
	return nil
}

// downNodes returns the names of the nodes that do not respond.
func downNodes(o *target.Observation) (names []string) {
	for i := range o.Nodes {
		if !o.Nodes[i].Up() {
			names = append(names, o.Nodes[i].Name)
		}
	}
	return names
}

// checkVolumeRemovable returns an error if the cluster currently needs the node's volume.
func (m *maintenance) checkVolumeRemovable(o *target.Observation, node string) error {
	n := o.Node(node)
	if n != nil && !n.Up() && !o.Stopped && o.HasQuorumWithout(node) {
		return nil
	}
	if err := m.checkNodeRemovable(o, node); err != nil {
		return err
	}
	if o.MinOtherReplicas(node) == 0 && !o.Node(node).Abandoned {
		return m.refuse("%s has the only replica of some partitions; raise the replication factor first: %ssetreplica 3", node, m.program)
	}
	return nil
}

// checkNodeRemovable returns an error if the cluster currently needs the node.
func (m *maintenance) checkNodeRemovable(o *target.Observation, node string) error {
	if o.Node(node) == nil {
		var names []string
		for i := range o.Nodes {
			names = append(names, o.Nodes[i].Name)
		}
		return m.refuse("node %s not found in %s; its nodes are %s", node, o.Name, strings.Join(names, ", "))
	}
	if o.Stopped {
		return m.refuse("%s is stopped, and rebuilding a volume requires running nodes: %sstart", o.Name, m.program)
	}
	if degraded := o.DegradedReason(node); degraded != "" && !o.Node(node).Abandoned {
		return m.refuse("%s is still needed because %s; see %sdoctor", node, degraded, m.program)
	}
	return nil
}

func newStopCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stop",
		Short: "Stop all nodes and keep the data",
		Long: `
Stop all nodes by setting spec.stopped. The volumes and the cluster record are kept. Clients cannot connect until you run kubectl
kv start.`,
		Args: cobra.NoArgs,
	}
	return maintenanceCommand(s, cmd, "stop its kvctl local or kvctl coordinate with Ctrl-C, which keeps the data",
		func(k *maintenance, _ []string) error {
			o, err := k.observe()
			if err != nil {
				return err
			}
			if claims := k.deletedClaims(o); len(claims) > 0 {
				return k.refuse("volume claims were deleted, and their data must be rescued first: %s; see %sdoctor",
					strings.Join(claims, ", "), k.program)
			}
			if degraded := o.DegradedReason(""); !o.Stopped && degraded != "" && o.Progress.MovesDone == o.Progress.MovesTotal {
				return k.refuse("stopped nodes cannot rebuild missing replicas, and %s; see %sdoctor", degraded, k.program)
			}
			if err := k.SetStopped(k.cmd.Context(), true); err != nil {
				return err
			}
			k.printf("Stopping %s. Its data is kept on the volumes", k)
			if k.noWait {
				return nil
			}
			err = k.wait("the nodes are still being stopped", func(o *target.Observation) string {
				if pods := nodesWithPods(o); len(pods) > 0 {
					return "waiting for pods to stop: " + strings.Join(pods, ", ") + session.OperatorStatus(o)
				}
				return ""
			})
			if err == nil {
				k.printf("%s is stopped, and all data is kept on the volumes. To start it again: %sstart", k, k.program)
			}
			return err
		})
}

// deletedClaims returns the claims that are being deleted, if the user may see them. The operator checks that too.
func (m *maintenance) deletedClaims(o *target.Observation) (claims []string) {
	_ = m.LoadVolumes(m.cmd.Context(), o)
	for i := range o.Nodes {
		if v := o.Nodes[i].Volume; v != nil && v.Deleted {
			claims = append(claims, v.Claim)
		}
	}
	return claims
}

// nodesWithPods returns the names of the nodes that have a pod.
func nodesWithPods(o *target.Observation) (names []string) {
	for i := range o.Nodes {
		if o.Nodes[i].PodUID != "" {
			names = append(names, o.Nodes[i].Name)
		}
	}
	return names
}

func newStartCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Start a stopped cluster with its existing data",
		Args:  cobra.NoArgs,
	}
	return maintenanceCommand(s, cmd, "run kvctl local or kvctl coordinate on its directory again", func(k *maintenance, _ []string) error {
		if _, err := k.observe(); err != nil {
			return err
		}
		start := time.Now()
		if err := k.SetStopped(k.cmd.Context(), false); err != nil {
			return err
		}
		k.printf("Starting %s with the data on its volumes", k)
		if k.noWait {
			return nil
		}
		err := k.wait("the nodes are still being started", func(o *target.Observation) string {
			for i := range o.Nodes {
				if n := &o.Nodes[i]; !n.Up() {
					return fmt.Sprintf("%s is not responding yet: %v", n.Name, n.Err)
				}
			}
			return session.PendingWork(o)
		})
		if err == nil {
			k.printf("%s is running again with all its data, after %s", k, units.Duration(time.Since(start)))
		}
		return err
	})
}
