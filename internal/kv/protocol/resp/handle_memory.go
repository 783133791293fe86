package resp

import (
	"fmt"
	"runtime/debug"
	"runtime/metrics"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// memoryFields holds the fields of INFO memory by name.
type memoryFields map[string]string

func (s *Server) memoryFields() memoryFields {
	backend, figures := s.options.Backend.Info(), memoryFields{}
	for _, section := range append(backend, s.memoryInfo(backend)) {
		if section.Name == "Memory" {
			for _, f := range section.Fields {
				figures[f.Name] = f.Value
			}
		}
	}
	return figures
}

func (m memoryFields) float(name string) float64 {
	f, _ := strconv.ParseFloat(strings.TrimSuffix(m[name], "%"), 64) // 0 if it is unknown
	return f
}

// memoryStatsFields maps MEMORY STATS names to INFO fields. An empty field name means that ringkv has no equivalent.
var memoryStatsFields = [][2]string{
	{"peak.allocated", "used_memory_peak"}, {"total.allocated", "used_memory"}, {"startup.allocated", ""}, {"replication.backlog", ""},
	{"clients.slaves", ""}, {"clients.normal", "mem_clients_normal"}, {"cluster.links", ""}, {"aof.buffer", ""},
	{"lua.caches", "used_memory_scripts_eval"}, {"functions.caches", ""}, {"overhead.total", ""},
	{"keys.count", "keys"}, {"keys.bytes-per-key", "bytes-per-key"}, {"dataset.bytes", "used_memory_dataset"},
	{"dataset.percentage", "used_memory_dataset_perc"}, {"peak.percentage", "used_memory_peak_perc"},
	{"allocator.allocated", "allocator_allocated"}, {"allocator.active", "allocator_active"}, {"allocator.resident", "allocator_resident"},
	{"allocator-fragmentation.ratio", "allocator_frag_ratio"}, {"allocator-fragmentation.bytes", "allocator_frag_bytes"},
	{"allocator-rss.ratio", "allocator_rss_ratio"}, {"allocator-rss.bytes", "allocator_rss_bytes"},
	{"rss-overhead.ratio", "rss_overhead_ratio"}, {"rss-overhead.bytes", "rss_overhead_bytes"},
	{"fragmentation", "mem_fragmentation_ratio"}, {"fragmentation.bytes", "mem_fragmentation_bytes"},
}

// MEMORY STATS
func memoryStats(c *conn, _ [][]byte, r *command.Reply) {
	keys := &c.server.stats.keys[0]
	answer := func(r *command.Reply) {
		figures, count := c.server.memoryFields(), int64(0)
		if known := keys.counts.Load(); known != nil {
			for _, d := range known.databases {
				count += d.keys
			}
		}
		figures["keys"] = strconv.FormatInt(count, 10)
		figures["bytes-per-key"] = strconv.FormatInt(int64(figures.float("used_memory"))/max(count, 1), 10)
		r.Map(len(memoryStatsFields))
		for _, shown := range memoryStatsFields {
			r.BulkString(shown[0])
			if value := figures[shown[1]]; strings.ContainsAny(value, ".%") {
				r.Double(figures.float(shown[1]))
			} else {
				r.Int(int64(figures.float(shown[1])))
			}
		}
	}
	if !c.replyAsync(r, func(r *command.Reply) {
		keys.refresh(c.server.options.Backend, listenerInfo{})
		answer(r)
	}) {
		answer(r)
	}
}

// MEMORY DOCTOR
func memoryDoctor(c *conn, _ [][]byte, r *command.Reply) {
	const (
		nearlyFull  = 0.9
		maxRSSRatio = 2 // relative to the data size
		minRSS      = 256 << 20
	)
	m := c.server.memoryFields()
	used, limit, resident := m.float("used_memory"), m.float("maxmemory"), m.float("used_memory_rss")
	text := fmt.Sprintf("The data uses %s, and the process uses %s.", m["used_memory_human"], m["used_memory_rss_human"])
	healthy := true
	if limit > 0 && used > nearlyFull*limit {
		healthy = false
		text += fmt.Sprintf("\nThis node is close to its data limit of %s, at which writes fail with OOM. Add a node or memory, or "+
			"delete keys.",
			m["maxmemory_human"])
	}
	if resident > minRSS && resident > maxRSSRatio*used {
		healthy = false
		text += "\nThe process uses much more memory than its data. Some of it may be free, for example after many keys were deleted; " +
			"MEMORY PURGE releases it. MEMORY STATS shows the memory used by clients."
	}
	if healthy {
		text += "\nNo action is needed."
	}
	r.Verbatim(text + "\n")
}

// MEMORY MALLOC-STATS
func mallocStats(_ *conn, _ [][]byte, r *command.Reply) {
	var samples []metrics.Sample
	for _, d := range metrics.All() {
		if strings.HasPrefix(d.Name, "/memory/classes/") && d.Kind == metrics.KindUint64 {
			samples = append(samples, metrics.Sample{Name: d.Name})
		}
	}
	metrics.Read(samples)
	var b strings.Builder
	for _, s := range samples {
		fmt.Fprintf(&b, "%s %d\n", s.Name, s.Value.Uint64())
	}
	r.Verbatim(b.String())
}

// purging is set while free memory is being returned to the OS, which briefly uses all CPUs.
var purging atomic.Bool

// MEMORY PURGE
func memoryPurge(_ *conn, _ [][]byte, r *command.Reply) {
	if purging.CompareAndSwap(false, true) {
		go func() {
			defer purging.Store(false)
			debug.FreeOSMemory()
		}()
	}
	r.OK()
}
