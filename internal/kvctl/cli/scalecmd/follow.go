package scalecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

// mergeReportInterval is how often a merge that has not ended is reported again.
const mergeReportInterval = 10 * time.Second

// errStoppedFollowing is returned when the user interrupts the wait.
var errStoppedFollowing = errors.New("stopped waiting, but the change was accepted and continues; " +
	"check its progress with the status command")

// follow prints the progress of a rebalance until the cluster reaches its desired state.
func follow(ctx context.Context, t target.Target, before *target.Observation, w io.Writer) error {
	start := time.Now()
	var printedKey, currentKey string
	var since time.Time // when currentKey last changed
	for {
		o, err := t.Observe(ctx)
		if err != nil && ctx.Err() == nil {
			return err
		}
		if err != nil {
			return errStoppedFollowing
		}
		staleErr := session.StaleError(o)
		if staleErr != nil {
			return session.ErrRecorded(staleErr)
		}
		printMoves(w, target.Changes(before, o))
		before = o
		if o.Ready() {
			s := o.Summarize()
			fmt.Fprintf(w, "[Coordinator] Rebalance complete: %s, %s, replication factor %d, after %s\n", units.Plural(len(s.Nodes), "node"),
				units.Plural(s.Keys, "key"), s.ReplicationFactor, units.Duration(time.Since(start)))
			return nil
		}
		key, line := activityLine(o, time.Since(start))
		if key != currentKey {
			currentKey, since = key, time.Now()
		}
		// Delay notes and obstacles briefly, so that a node that is starting or a change of leader is not reported as a fault.
		transient := (len(o.Blocked) > 0 || (len(o.Notes) > 0 && line == o.Notes[0])) && time.Since(since) < display.PrintInterval
		if line != "" && key != printedKey && !transient {
			fmt.Fprintln(w, "[Coordinator] "+line)
			printedKey = key
		}
		if tasks.Sleep(ctx, session.FollowInterval) != nil {
			return errStoppedFollowing
		}
	}
}

// activityLine describes the cluster's current activity. key changes only when the line is worth printing again, which
// for a progress bar is every 10%.
func activityLine(o *target.Observation, elapsed time.Duration) (key, line string) {
	p, merges := o.Progress, mergeLine(o)
	switch {
	case len(o.Blocked) > 0:
		line = "waiting: " + o.Blocked[0].Line()
	case p.MovesDone < p.MovesTotal:
		s := o.Summarize()
		return fmt.Sprint("tenth ", int(10*display.ShareDone(s))), display.ProgressLine(s)
	case merges != "":
		return fmt.Sprintf("%d partitions, %d", len(o.Partitions()), elapsed/mergeReportInterval), units.Duration(elapsed) + ": " + merges
	case len(o.Notes) > 0:
		line = o.Notes[0]
	}
	return line, line
}

// mergeLine describes the merges that are in progress, or returns "" if no partition is being merged.
func mergeLine(o *target.Observation) string {
	if o.Record == nil || o.Record.Map == nil {
		return ""
	}
	m, partitions := o.Record.Map, o.Partitions()
	merging, bytes := 0, uint64(0)
	for _, p := range partitions {
		if m.MergeOf(p.ID).Number != 0 {
			merging, bytes = merging+1, bytes+p.Bytes
		}
	}
	if merging == 0 {
		return ""
	}
	return fmt.Sprintf("merging %d of %d partitions (%s); Ctrl-C ends only the wait", merging, len(partitions), units.Bytes(bytes))
}

// printMoves prints node changes, followed by the added and removed replicas grouped by node.
func printMoves(w io.Writer, changes []target.Change) {
	type group struct {
		kind target.ChangeKind
		node string
	}
	copies := map[group][]target.Change{}
	for _, c := range changes {
		switch c.Kind {
		case target.ReplicaAdded, target.ReplicaRemoved:
			g := group{c.Kind, c.Node}
			copies[g] = append(copies[g], c)
		case target.NodeChanged:
			fmt.Fprintln(w, "[Rebalance]", c.Text)
		}
	}
	groups := slices.SortedFunc(maps.Keys(copies), func(a, b group) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.node, b.node))
	})
	for _, g := range groups {
		verb, way := "Copied", "to"
		if g.kind == target.ReplicaRemoved {
			verb, way = "Removed", "from"
		}
		fmt.Fprintf(w, "[Rebalance] %s %s %s %s\n", verb, partitionList(copies[g]), way, g.node)
	}
}

// partitionList formats partitions and their total key count: "partitions 3, 7 and 12 more (938 keys)".
func partitionList(changes []target.Change) string {
	const limit = 8
	var names []string
	var keys uint64
	for i, c := range changes {
		keys += c.Keys
		if i < limit {
			names = append(names, strconv.Itoa(int(c.Partition)))
		}
	}
	text := "partition "
	if len(changes) > 1 {
		text = "partitions "
	}
	text += strings.Join(names, ", ")
	if more := len(changes) - limit; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Sprintf("%s (%s)", text, units.Plural(keys, "key"))
}
