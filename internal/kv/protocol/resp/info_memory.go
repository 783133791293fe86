package resp

import (
	"fmt"
	"runtime/metrics"
	"strconv"
)

// memoryInfo returns process memory fields that complement the backend's fields about data size.
func (s *Server) memoryInfo(backend []InfoSection) InfoSection {
	data, err := strconv.ParseUint(fieldOf(backend, "Memory", "used_memory"), 10, 64)
	if err != nil {
		return InfoSection{Name: "Memory"}
	}
	limit, _ := strconv.ParseUint(fieldOf(backend, "Memory", "maxmemory"), 10, 64)       // 0 if unlimited
	peak, _ := strconv.ParseUint(fieldOf(backend, "Memory", "used_memory_peak"), 10, 64) // 0 if it is unknown
	allocated, active, mapped := heapStats()
	resident, total := residentMemory(), machineMemory()
	known, scriptBytes := s.scripts.Count()
	return InfoSection{"Memory", append([]InfoField{
		{"used_memory_human", humanBytes(data)},
		{"maxmemory_human", humanBytes(limit)},
		numberField("used_memory_rss", resident),
		{"used_memory_rss_human", humanBytes(resident)},
		{"used_memory_peak_human", humanBytes(peak)},
		{"used_memory_peak_perc", percent(data, peak)},
		numberField("used_memory_dataset", data),
		{"used_memory_dataset_perc", percent(data, data)},
		numberField("total_system_memory", total),
		{"total_system_memory_human", humanBytes(total)},
		numberField("allocator_allocated", allocated),
		numberField("allocator_active", active),
		numberField("allocator_resident", mapped),
		{"allocator_frag_ratio", ratio(active, allocated)},
		numberField("allocator_frag_bytes", int64(active-allocated)),
		{"allocator_rss_ratio", ratio(mapped, active)},
		numberField("allocator_rss_bytes", int64(mapped-active)),
		{"rss_overhead_ratio", ratio(resident, mapped)},
		numberField("rss_overhead_bytes", int64(resident-mapped)),
		{"mem_fragmentation_ratio", ratio(resident, data)},
		numberField("mem_fragmentation_bytes", int64(resident-data)),
		numberField("mem_clients_normal", s.clientsMemory()),
		numberField("number_of_cached_scripts", known),
		numberField("used_memory_scripts_eval", scriptBytes),
		numberField("used_memory_scripts", scriptBytes),
		{"used_memory_scripts_human", humanBytes(uint64(scriptBytes))},
	}, s.budgetInfo()...)}
}

// heapStats returns the bytes of the Go heap that are in objects, in spans with objects, and obtained from the OS.
func heapStats() (allocated, active, mapped uint64) {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"}, {Name: "/memory/classes/heap/free:bytes"},
	}
	metrics.Read(samples)
	allocated = samples[0].Value.Uint64()
	active = allocated + samples[1].Value.Uint64()
	return allocated, active, active + samples[2].Value.Uint64()
}

// clientsMemory returns the bytes that all connections hold.
func (s *Server) clientsMemory() (bytes int64) {
	for _, c := range s.connections() {
		bytes += c.memory()
	}
	return bytes
}

func ratio(a, b uint64) string {
	if b == 0 {
		return "0.00"
	}
	return fmt.Sprintf("%.2f", float64(a)/float64(b))
}

func percent(a, b uint64) string {
	if b == 0 {
		return "0.00%"
	}
	return fmt.Sprintf("%.2f%%", 100*float64(a)/float64(b))
}

// humanBytes formats a size like the _human fields of Redis.
func humanBytes(n uint64) string {
	f, unit := float64(n), 0
	for ; f >= 1024 && unit < 6; unit++ {
		f /= 1024
	}
	if unit == 0 {
		return strconv.FormatUint(n, 10) + "B"
	}
	return fmt.Sprintf("%.2f%c", f, "BKMGTPE"[unit])
}
