package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// newKeepCommands returns the commands about volumes and machines.
func newKeepCommands(s *session) []*cobra.Command {
	return []*cobra.Command{newReplaceVolumeCommand(s), newEmptyMachineCommand(s), newStopCommand(s), newStartCommand(s)}
}

// keep completes a command for a target.Keeper. On a cluster of this machine it refuses,
// and says what to do instead.
func (s *session) keep(cmd *cobra.Command, instead string, run func(*keeping, []string) error) *cobra.Command {
	noWait := cmd.Flags().Bool("no-wait", false, "return when it is asked for, before it is done")
	cmd.RunE = s.on(func(cmd *cobra.Command, t target.Target, args []string) error {
		k, ok := t.(target.Keeper)
		if !ok {
			return fmt.Errorf("%w: %s is for KVClusters in Kubernetes; for %s, %s", target.ErrRefused, cmd.Name(), t, strings.ReplaceAll(instead, "PROGRAM ", s.program(cmd)))
		}
		return run(&keeping{Keeper: k, cmd: cmd, out: forPeople(cmd.OutOrStdout()), program: s.program(cmd), noWait: *noWait}, args)
	})
	return cmd
}

// keeping is a run of one of these commands.
type keeping struct {
	target.Keeper
	cmd     *cobra.Command
	out     io.Writer
	program string // see session.program
	noWait  bool
}

func (k *keeping) say(format string, args ...any) { fmt.Fprintf(k.out, format+"\n", args...) }

// refuse is an error that says that nothing was changed.
func (k *keeping) refuse(format string, args ...any) error {
	return fmt.Errorf("%w, nothing was changed: %s", target.ErrRefused, fmt.Sprintf(format, args...))
}

// look observes, and refuses to go on where nobody would do what is asked for. An
// election that has just begun is waited for.
func (k *keeping) look() (*target.Observation, error) {
	o, err := target.Steady(k.cmd.Context(), k.Observe, func(o *target.Observation) bool {
		up := !slices.ContainsFunc(o.Nodes, func(n target.Node) bool { return !n.Up() })
		return up && o.Lacking("") != "" && o.Progress.MovesDone == o.Progress.MovesTotal
	})
	if err != nil {
		return nil, err
	}
	if err := unattended(o); err != nil {
		return nil, k.refuse("%v", err)
	}
	return o, nil
}

// wait awaits what was asked for; see waiting.
func (k *keeping) wait(goesOn string, left func(*target.Observation) string) error {
	a := waiting{target: k.Keeper, out: k.out, goesOn: goesOn + "; " + k.program + "status shows how far it is"}
	_, err := a.until(k.cmd.Context(), left)
	return err
}

func newReplaceVolumeCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "replacevolume NODE",
		Short: "Give a node a new, empty volume, and fill it from the others",
		Long: `Give a node a new, empty volume, and fill it from the others: for a volume that is
damaged, full of errors, or on a machine that goes.

The old volume is deleted by the operator, and only when it has proof that every
partition has all its other copies in order. While another copy is missing, the command
refuses and changes nothing.`,
		Example:           "  kubectl kv replacevolume demo-1",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: only(s.nodeNames),
	}
	return s.keep(cmd, "add a node and remove this one: PROGRAM addnode, then PROGRAM removenode NODE", func(k *keeping, args []string) error {
		o, err := k.look()
		if err != nil {
			return err
		}
		return k.replaceVolume(o, args[0])
	})
}

// replaceVolume asks for a new volume if o says that this does no harm, and awaits it.
func (k *keeping) replaceVolume(o *target.Observation, node string) error {
	if err := k.spareVolume(o, node); err != nil {
		return err
	}
	began, life, was := time.Now(), o.Node(node).Life, o.IDOf(node)
	if err := k.ReplaceVolume(k.cmd.Context(), node); err != nil {
		return err
	}
	k.say("%s gets a new volume. The old one is deleted when the operator has proof that all other copies are whole", node)
	if k.noWait {
		return nil
	}
	kept := false
	err := k.wait(node+" gets its new volume all the same", func(o *target.Observation) string {
		n := o.Node(node)
		switch {
		case n == nil || n.Life == life:
			return "the old volume is still there" + answer(o, began)
		case !n.Up():
			return fmt.Sprintf("%s starts: %v", node, n.Err)
		case was != "" && n.Status.Node == was:
			kept = true
			return ""
		}
		return unfilled(o)
	})
	switch {
	case err != nil:
		return err
	case kept:
		return fmt.Errorf("%s came back with its old volume: somebody replaced its pod in the same moment; ask again", node)
	}
	k.say("%s is filled: every partition has all its copies again, after %s", node, units.Duration(time.Since(began)))
	return nil
}

// spareVolume refuses if the cluster cannot do without the volume of a node now.
func (k *keeping) spareVolume(o *target.Observation, node string) error {
	if err := k.spare(o, node); err != nil {
		return err
	}
	if o.Beside(node) == 0 {
		return k.refuse("%s has the only copy of some partitions; ask for more copies first: %ssetcopies 3", node, k.program)
	}
	return nil
}

// spare refuses if the cluster cannot do without a node now.
func (k *keeping) spare(o *target.Observation, node string) error {
	if o.Node(node) == nil {
		var names []string
		for i := range o.Nodes {
			names = append(names, o.Nodes[i].Name)
		}
		return k.refuse("there is no node %s in %s: there are %s", node, o.Name, strings.Join(names, ", "))
	}
	if o.Stopped {
		return k.refuse("%s is stopped, and only nodes that run can fill a new volume: %sstart", o.Name, k.program)
	}
	if lacking := o.Lacking(node); lacking != "" {
		return k.refuse("%s is needed, since %s; see %sdoctor", node, lacking, k.program)
	}
	return nil
}

// unfilled says what a cluster still lacks until every copy is there and all is as
// wanted.
func unfilled(o *target.Observation) string {
	switch lacking := o.Lacking(""); {
	case o.Progress.MovesDone < o.Progress.MovesTotal:
		return progressLine(o.Summarize())
	case lacking != "":
		return lacking
	case !o.Ready():
		return "not all is as wanted yet" + reason(o)
	}
	return ""
}

// reason is what the operator says it waits for, as the end of a sentence.
func reason(o *target.Observation) string {
	for _, said := range [][]string{o.Notes, o.Blocked} {
		if len(said) > 0 {
			return ": " + said[0]
		}
	}
	return ""
}

// silence is how long the operator may take to say something about a wish.
const silence = 30 * time.Second

// answer is reason for a wish of then: an operator of an earlier release knows nothing of
// it, and would be waited for without end.
func answer(o *target.Observation, then time.Time) string {
	if why := reason(o); why != "" || time.Since(then) < silence {
		return why
	}
	return ": the operator says nothing about it, and may be older than this program: upgrade it"
}

func newStopCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "stop",
		Short: "Stop all nodes and keep the data",
		Long: `Stop all nodes and keep the data: their volumes and the record of the cluster stay.
Clients cannot connect until kubectl kv start. It sets spec.stopped.`,
		Args: cobra.NoArgs,
	}
	return s.keep(cmd, "end its kvctl local or kvctl coordinate with Ctrl-C: its data stays", func(k *keeping, _ []string) error {
		o, err := k.look()
		if err != nil {
			return err
		}
		if lacking := o.Lacking(""); !o.Stopped && lacking != "" && o.Progress.MovesDone == o.Progress.MovesTotal {
			return k.refuse("only nodes that run can make missing copies, and %s; see %sdoctor", lacking, k.program)
		}
		began := time.Now()
		if err := k.SetStopped(k.cmd.Context(), true); err != nil {
			return err
		}
		k.say("%s stops. Its data stays on the volumes", k)
		if k.noWait {
			return nil
		}
		err = k.wait("the nodes stop all the same", func(o *target.Observation) string {
			if pods := running(o); len(pods) > 0 {
				return "still there: " + strings.Join(pods, ", ") + answer(o, began)
			}
			return ""
		})
		if err == nil {
			k.say("%s is stopped: no node runs, all data is on the volumes. To start it again: %sstart", k, k.program)
		}
		return err
	})
}

// running are the nodes that have a pod.
func running(o *target.Observation) (names []string) {
	for i := range o.Nodes {
		if o.Nodes[i].Life != "" {
			names = append(names, o.Nodes[i].Name)
		}
	}
	return names
}

func newStartCommand(s *session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Start the nodes of a stopped cluster again, with all their data",
		Args:  cobra.NoArgs,
	}
	return s.keep(cmd, "run kvctl local or kvctl coordinate on its folder again", func(k *keeping, _ []string) error {
		if _, err := k.look(); err != nil {
			return err
		}
		began := time.Now()
		if err := k.SetStopped(k.cmd.Context(), false); err != nil {
			return err
		}
		k.say("%s starts with the data on its volumes", k)
		if k.noWait {
			return nil
		}
		err := k.wait("the nodes start all the same", func(o *target.Observation) string {
			for i := range o.Nodes {
				if n := &o.Nodes[i]; !n.Up() {
					return fmt.Sprintf("%s does not answer yet: %v", n.Name, n.Err)
				}
			}
			return unfilled(o)
		})
		if err == nil {
			k.say("%s runs again with all its data, after %s", k, units.Duration(time.Since(began)))
		}
		return err
	})
}
