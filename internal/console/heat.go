package console

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/ringview"
	"github.com/ringkv/ringkv/internal/tasks"
)

const (
	// heatInterval is the duration of one column of the heat map.
	heatInterval = 10 * time.Second
	// maxHeatColumns is the number of columns that a node keeps: 15 minutes' worth.
	maxHeatColumns = int(15 * time.Minute / heatInterval)
	// maxHotKeys is the number of hot keys shown.
	maxHotKeys = 50
)

// HeatColumn counts the key accesses of a node's clients during one interval, by range of hash slots.
type HeatColumn struct {
	At     int64    `json:"at"` // start, in Unix seconds
	Reads  []uint64 `json:"reads"`
	Writes []uint64 `json:"writes"`
}

// heatLog holds one node's heat map for the last 15 minutes.
type heatLog struct {
	count func() cluster.SlotHeat

	mu      sync.Mutex
	columns []HeatColumn      // oldest first; guarded by mu
	prev    *cluster.SlotHeat // guarded by mu
}

// sample appends the column that has just ended. The first call only sets the baseline.
func (h *heatLog) sample(now time.Time) {
	counted := h.count()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.prev != nil {
		h.columns = append(h.columns, HeatColumn{
			At: now.Add(-heatInterval / 2).Truncate(heatInterval).Unix(), Reads: difference(&counted.Reads, &h.prev.Reads),
			Writes: difference(&counted.Writes, &h.prev.Writes),
		})
		h.columns = h.columns[max(0, len(h.columns)-maxHeatColumns):]
	}
	h.prev = &counted
}

func difference(now, before *[cluster.HeatRanges]uint64) []uint64 {
	out := make([]uint64, len(now))
	for i := range now {
		out[i] = now[i] - before[i]
	}
	return out
}

// after returns the columns that started after the given Unix time.
func (h *heatLog) after(at int64) []HeatColumn {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.columns, func(c HeatColumn) bool { return c.At > at })
	if i < 0 {
		return nil
	}
	return slices.Clone(h.columns[i:])
}

// partitionLeader describes a partition's slot range and leader.
type partitionLeader struct {
	ID        int    `json:"id"`
	FirstSlot int    `json:"firstSlot"`
	LastSlot  int    `json:"lastSlot"`
	Leader    string `json:"leader,omitempty"`
}

// heat serves the heat map after ?since=, with the current partitions.
func (c *Console) heat(w http.ResponseWriter, r *http.Request) {
	after, err := strconv.ParseInt(r.URL.Query().Get("since"), 10, 64)
	if err != nil {
		http.Error(w, "since must be a time in Unix seconds, or 0", http.StatusBadRequest)
		return
	}
	reports, silent := c.collector.gather(r.Context(), url.Values{"part": {partHeat}, "since": {strconv.FormatInt(after, 10)}})
	columns := map[int64]HeatColumn{}
	for _, report := range reports {
		for _, one := range report.Heat {
			sum, known := columns[one.At]
			if !known {
				sum = HeatColumn{At: one.At, Reads: make([]uint64, cluster.HeatRanges), Writes: make([]uint64, cluster.HeatRanges)}
				columns[one.At] = sum
			}
			addTo(sum.Reads, one.Reads)
			addTo(sum.Writes, one.Writes)
		}
	}
	all := []HeatColumn{}
	for at, column := range columns {
		// Withhold the newest column until all nodes have had time to record it.
		if time.Since(time.Unix(at, 0)) > heatInterval+pollInterval {
			all = append(all, column)
		}
	}
	slices.SortFunc(all, func(a, b HeatColumn) int { return int(a.At - b.At) })
	view := ringview.New(c.collector.current(r.Context()).observation)
	partitions, nodes := []partitionLeader{}, []string{}
	for _, n := range view.Nodes {
		nodes = append(nodes, n.Name)
	}
	for _, p := range view.Partitions {
		partitions = append(partitions, partitionLeader{ID: p.ID, FirstSlot: p.FirstSlot, LastSlot: p.LastSlot, Leader: p.Leader})
	}
	writeJSON(w, map[string]any{"seconds": heatInterval.Seconds(), "columns": all, "partitions": partitions, "nodes": nodes, "silent": silent})
}

func addTo(sum, more []uint64) {
	for i, n := range more[:min(len(sum), len(more))] {
		sum[i] += n
	}
}

// hotKeys serves the most frequently accessed keys across all nodes.
func (c *Console) hotKeys(w http.ResponseWriter, r *http.Request) {
	reports, silent := c.collector.gather(r.Context(), url.Values{"part": {partHotKeys}})
	var answers [][]cluster.HotKey
	for _, report := range reports {
		answers = append(answers, report.HotKeys)
	}
	keys := cluster.MergeHotKeys(answers...)
	writeJSON(w, map[string]any{"keys": keys[:min(len(keys), maxHotKeys)], "silent": silent})
}

// runAligned calls f immediately and then at every multiple of length until ctx is canceled. The alignment allows
// samples from different nodes to be summed.
func runAligned(ctx context.Context, length time.Duration, f func(now time.Time)) {
	f(time.Now())
	for {
		now := time.Now()
		if tasks.Sleep(ctx, now.Truncate(length).Add(length).Sub(now)) != nil {
			return
		}
		f(time.Now())
	}
}
