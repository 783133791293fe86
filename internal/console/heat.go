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
)

const (
	// heatTime is how long a column of the heat map is.
	heatTime = 10 * time.Second
	// heatKept is how many a node remembers: a quarter of an hour.
	heatKept = int(15 * time.Minute / heatTime)
	// mostHot is how many hot keys are shown.
	mostHot = 50
)

// HeatColumn is how often a node's clients used keys in a few seconds, by where they lie: see cluster.SlotHeat.
type HeatColumn struct {
	At     int64    `json:"at"` // when it began, in Unix seconds
	Reads  []uint64 `json:"reads"`
	Writes []uint64 `json:"writes"`
}

// heatLog is the last quarter of an hour of one node.
type heatLog struct {
	count func() cluster.SlotHeat

	mu      sync.Mutex
	columns []HeatColumn      // oldest first; guarded by mu
	before  *cluster.SlotHeat // guarded by mu
}

// sample adds the column that has just ended. The first sample only says from where to count.
func (h *heatLog) sample(now time.Time) {
	counted := h.count()
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.before != nil {
		h.columns = append(h.columns, HeatColumn{
			At: now.Add(-heatTime / 2).Truncate(heatTime).Unix(), Reads: difference(&counted.Reads, &h.before.Reads), Writes: difference(&counted.Writes, &h.before.Writes),
		})
		h.columns = h.columns[max(0, len(h.columns)-heatKept):]
	}
	h.before = &counted
}

func difference(now, before *[cluster.HeatRanges]uint64) []uint64 {
	out := make([]uint64, len(now))
	for i := range now {
		out[i] = now[i] - before[i]
	}
	return out
}

// after returns the columns that began after a time.
func (h *heatLog) after(at int64) []HeatColumn {
	h.mu.Lock()
	defer h.mu.Unlock()
	i := slices.IndexFunc(h.columns, func(c HeatColumn) bool { return c.At > at })
	if i < 0 {
		return nil
	}
	return slices.Clone(h.columns[i:])
}

// lead says who leads a partition, and where it lies.
type lead struct {
	ID        int    `json:"id"`
	FirstSlot int    `json:"firstSlot"`
	LastSlot  int    `json:"lastSlot"`
	Leader    string `json:"leader,omitempty"`
}

// heat serves where clients used keys after ?since=, and which partitions lie there now.
func (c *Console) heat(w http.ResponseWriter, r *http.Request) {
	after, err := strconv.ParseInt(r.URL.Query().Get("since"), 10, 64)
	if err != nil {
		http.Error(w, "since must be a time in Unix seconds, or 0", http.StatusBadRequest)
		return
	}
	reports, silent := c.look.answers(r.Context(), url.Values{"part": {partHeat}, "since": {strconv.FormatInt(after, 10)}})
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
		// The newest may not have come from all nodes yet: it is told when it surely has.
		if time.Since(time.Unix(at, 0)) > heatTime+lookEvery {
			all = append(all, column)
		}
	}
	slices.SortFunc(all, func(a, b HeatColumn) int { return int(a.At - b.At) })
	view := ringview.Of(c.look.now(r.Context()).observation)
	partitions, nodes := []lead{}, []string{}
	for _, n := range view.Nodes {
		nodes = append(nodes, n.Name)
	}
	for _, p := range view.Partitions {
		partitions = append(partitions, lead{ID: p.ID, FirstSlot: p.FirstSlot, LastSlot: p.LastSlot, Leader: p.Leader})
	}
	send(w, map[string]any{"seconds": heatTime.Seconds(), "columns": all, "partitions": partitions, "nodes": nodes, "silent": silent})
}

func addTo(sum, more []uint64) {
	for i, n := range more[:min(len(sum), len(more))] {
		sum[i] += n
	}
}

// hotKeys serves the keys that clients of all nodes use most.
func (c *Console) hotKeys(w http.ResponseWriter, r *http.Request) {
	reports, silent := c.look.answers(r.Context(), url.Values{"part": {partHotKeys}})
	var answers [][]cluster.HotKey
	for _, report := range reports {
		answers = append(answers, report.HotKeys)
	}
	keys := cluster.Hottest(answers...)
	send(w, map[string]any{"keys": keys[:min(len(keys), mostHot)], "silent": silent})
}

// atEach calls f at each end of a slot of time until ctx ends. Slots begin at whole multiples of their length, so that those
// of all nodes can be added up.
func atEach(ctx context.Context, length time.Duration, f func(now time.Time)) {
	f(time.Now())
	for {
		now := time.Now()
		select {
		case <-time.After(now.Truncate(length).Add(length).Sub(now)):
			f(time.Now())
		case <-ctx.Done():
			return
		}
	}
}
