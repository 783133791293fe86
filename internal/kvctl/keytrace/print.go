package keytrace

import (
	"fmt"
	"io"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// PrintReplicas prints the nodes that store the key: "Replicas for key apple: n1 n2 n3 (...)".
func (tr *Trace) PrintReplicas(w io.Writer) {
	var names []string
	for _, c := range tr.Replicas {
		names = append(names, c.Node)
	}
	leader := "no leader right now"
	if tr.Leader != "" {
		leader = tr.Leader + " is the leader"
	}
	fmt.Fprintf(w, "Replicas for key %s: %s (slot %d, partition %d; %s)\n", tr.Key, strings.Join(names, " "), tr.Slot, tr.Partition, leader)
}

// PrintFallback prints the nodes that were skipped because they are down.
func (tr *Trace) PrintFallback(w io.Writer) {
	for i, d := range tr.Down {
		next := tr.EntryNode
		if i+1 < len(tr.Down) {
			next = tr.Down[i+1].Node
		}
		if next == "" {
			fmt.Fprintf(w, "%s is down (%s)\n", d.Node, d.Reason)
		} else {
			fmt.Fprintf(w, "%s is down, trying %s\n", d.Node, next)
		}
	}
}

// PrintPut prints the state of each replica after a write: "[n1] PUT apple = 123 -> ...".
func (tr *Trace) PrintPut(w io.Writer, value string) {
	written := tr.version()
	for _, c := range tr.Replicas {
		fmt.Fprintf(w, "[%s] PUT %s = %s -> %s\n", c.Node, tr.Key, value, c.describe(func(s *cluster.KeyStatus) string {
			switch {
			case s.Found && s.Version >= written:
				return fmt.Sprintf("ok, version %d", s.Version)
			case s.Found:
				return fmt.Sprintf("lagging, still at version %d", s.Version)
			default:
				return "lagging, not applied yet"
			}
		}))
	}
}

// PrintDel prints the state of each replica after a deletion.
func (tr *Trace) PrintDel(w io.Writer) {
	for _, c := range tr.Replicas {
		fmt.Fprintf(w, "[%s] DEL %s -> %s\n", c.Node, tr.Key, c.describe(func(s *cluster.KeyStatus) string {
			if s.Found {
				return fmt.Sprintf("lagging, still at version %d", s.Version)
			}
			return "ok, deleted"
		}))
	}
}

// version returns the key's version at the leader, or else the highest version of any replica.
func (tr *Trace) version() (v uint64) {
	for _, c := range tr.Replicas {
		switch {
		case c.Status == nil:
		case c.Status.Role == cluster.RoleLeader:
			return c.Status.Version
		default:
			v = max(v, c.Status.Version)
		}
	}
	return v
}

// describe returns the replica's state, formatted by say if it is running, followed by its role.
func (r *Replica) describe(say func(*cluster.KeyStatus) string) string {
	switch {
	case r.Status == nil:
		return "down, will catch up when it returns: " + r.Problem
	case r.Status.Replica == 0:
		return "this replica has moved to another node"
	case r.Status.State != cluster.ReplicaRunning:
		return fmt.Sprintf("this replica is %s", strings.ToLower(string(r.Status.State)))
	}
	text := say(r.Status)
	switch {
	case r.Status.Role == cluster.RoleLeader:
		return text + " (leader)"
	case r.learner || r.Status.Role == cluster.RoleLearner:
		return text + " (new replica, catching up)"
	}
	return text
}
