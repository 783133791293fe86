package console

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/ringkv/ringkv/internal/ops/forecast"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// maxPlanNodes is the largest node count for which a plan can be requested.
const maxPlanNodes = 200

// planResponse is the forecast for a proposed change, with its duration and the commands that apply it.
type planResponse struct {
	*forecast.Forecast
	Partitions []partitionPlacement `json:"partitions"`
	Commands   []string             `json:"commands"`
	Seconds    float64              `json:"seconds"`
	PlusData   bool                 `json:"plusData,omitempty"` // see estimateDuration
}

// partitionPlacement is a partition's nodes before and after a change, as indexes in Forecast.Nodes.
type partitionPlacement struct {
	From   int   `json:"from"`
	To     int   `json:"to"`
	Before []int `json:"before"`
	After  []int `json:"after"`
}

// size serves the node count and the replication factor.
func (c *Console) size(w http.ResponseWriter, r *http.Request) {
	o := c.collector.current(r.Context()).observation
	writeJSON(w, map[string]int{"nodes": len(o.Nodes), "copies": o.ReplicationFactor()})
}

// plan serves the forecast for ?nodes= and ?copies=. It changes nothing.
func (c *Console) plan(w http.ResponseWriter, r *http.Request) {
	number := func(name string, most int) (n int, ok bool) {
		n, err := strconv.Atoi(r.URL.Query().Get(name))
		return n, err == nil && n >= 1 && n <= most
	}
	nodes, ok := number("nodes", maxPlanNodes)
	copies, ok2 := number("copies", 7)
	if !ok || !ok2 {
		http.Error(w, fmt.Sprintf("the node count must be from 1 to %d, and the replication factor from 1 to 7", maxPlanNodes),
			http.StatusBadRequest)
		return
	}
	o := c.collector.current(r.Context()).observation
	f, err := forecast.Compute(sequentialNames{}, o, forecast.Change{Nodes: nodes, ReplicationFactor: copies, HideKeys: c.hidesKeys(r)})
	if err != nil {
		http.Error(w, err.Error(), http.StatusConflict)
		return
	}
	p := planResponse{Forecast: f, Partitions: placementsOf(f), Commands: commandsFor(c.commandPrefix(), o, f)}
	p.Seconds, p.PlusData = c.estimateDuration(r.Context(), o, f)
	writeJSON(w, p)
}

func placementsOf(f *forecast.Forecast) []partitionPlacement {
	out := []partitionPlacement{}
	for _, p := range f.Placements {
		out = append(out, partitionPlacement{From: p.Slots.First, To: p.Slots.End - 1, Before: p.Before, After: p.After})
	}
	return out
}

// commandsFor returns the shell commands that carry out a plan.
func commandsFor(program string, o *target.Observation, f *forecast.Forecast) (commands []string) {
	copies := fmt.Sprintf("%ssetreplica %d", program, f.ReplicasAfter)
	commands = []string{}
	if f.ReplicasAfter < f.ReplicasBefore { // first, because fewer nodes may not support the old factor
		commands = append(commands, copies)
	}
	if o.Object != "" && f.NodesAfter != f.NodesBefore {
		commands = append(commands, fmt.Sprintf("kubectl -n %s scale %s --replicas=%d", o.Namespace, o.Object, f.NodesAfter))
	}
	if o.Object == "" {
		commands = append(commands, nodeCommands(program, f)...)
	}
	if f.ReplicasAfter > f.ReplicasBefore {
		commands = append(commands, copies)
	}
	return commands
}

// nodeCommands returns the commands that add and remove nodes: one per node, or a shell loop if there are many.
func nodeCommands(program string, f *forecast.Forecast) (commands []string) {
	const many = 4
	added, gone := 0, []string{}
	for _, n := range f.Nodes {
		if n.New {
			added++
		} else if n.Leaves {
			gone = append(gone, n.Name)
		}
	}
	if added >= many {
		commands = append(commands, fmt.Sprintf("for i in $(seq %d); do %saddnode; done", added, program))
	} else {
		commands = append(commands, slices.Repeat([]string{program + "addnode"}, added)...)
	}
	if len(gone) >= many {
		return append(commands, fmt.Sprintf("for node in %s; do %sremovenode $node; done", strings.Join(gone, " "), program))
	}
	for _, name := range gone {
		commands = append(commands, program+"removenode "+name)
	}
	return commands
}

// sequentialNames predicts node names without access to the deployment: a new node gets the next number.
type sequentialNames struct{ target.Target }

func (sequentialNames) NextName(o *target.Observation) string {
	stem, n := "n", 0
	for i := range o.Nodes {
		name := o.Nodes[i].Name
		digits := len(name)
		for digits > 0 && name[digits-1] >= '0' && name[digits-1] <= '9' {
			digits--
		}
		if number, err := strconv.Atoi(name[digits:]); err == nil && number >= n {
			stem, n = name[:digits], number
		}
	}
	return stem + strconv.Itoa(n+1)
}
