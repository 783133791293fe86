//go:build linux

package chaos

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/nodemetrics"
	"github.com/ringkv/ringkv/internal/respclient"
)

// usage is the total resource usage of a cluster's nodes that last the whole run, sampled while the cluster is healthy and under load.
type usage struct {
	at         time.Duration
	resident   float64 // resident set size in bytes
	heap       float64 // heap goal of the last GC in bytes, about twice the live heap
	files      float64 // open file descriptors, including sockets
	goroutines float64
	disk       float64 // bytes on the volumes
	cold       float64 // bytes in value files, which disk includes
	requests   float64 // requests to the bucket per minute, since the previous sample
}

// growthLimit is how much a resource may grow between the warm-up and the end without counting as a leak: a fraction
// plus a fixed amount.
type growthLimit struct {
	name   string
	of     func(usage) float64
	share  float64
	amount float64
	unit   float64
	suffix string
}

// growthLimits are the pass criteria of a soak test: about twice the growth of a healthy run (see measured in
// usage_test.go). A real leak grows with every operation, fault or move, and exceeds these limits within half an hour.
var growthLimits = []growthLimit{
	// Memory is still warming up in a short run, and the runtime is slow to release it.
	{"resident memory", func(u usage) float64 { return u.resident }, 0.25, 64 << 20, 1 << 20, "MiB"},
	// The amount of data is constant after the warm-up, but each move changes the number of replicas on a node.
	{"heap goal", func(u usage) float64 { return u.heap }, 0.25, 24 << 20, 1 << 20, "MiB"},
	// Clients reconnect after each fault, to the nodes in a different order.
	{"open files", func(u usage) float64 { return u.files }, 0.10, 25, 1, ""},
	{"goroutines", func(u usage) float64 { return u.goroutines }, 0.10, 40, 1, ""},
	// Segments are 64 MiB, and each node may have one more or one fewer at any moment.
	{"disk", func(u usage) float64 { return u.disk }, 0.10, 5 * 64 << 20, 1 << 20, "MiB"},
	// The rate depends on how many rounds have a backup, and on how often the standby falls back to the bucket.
	{"bucket requests", func(u usage) float64 { return u.requests }, 0.25, 30, 1, "per minute"},
}

// addNode adds the usage of the node whose metrics are at address, and whose files take the given number of bytes.
func (u *usage) addNode(ctx context.Context, address string, disk int64) error {
	s, err := nodemetrics.Read(ctx, address, respclient.Login{})
	if err != nil {
		return err
	}
	u.resident += s.Sum("process_resident_memory_bytes")
	u.heap += s.Sum("go_memstats_next_gc_bytes")
	u.files += s.Sum("process_open_fds")
	u.goroutines += s.Sum("go_goroutines")
	u.disk += float64(disk)
	u.cold += s.Sum("ringkv_tier_bytes")
	return nil
}

// diskUsed returns the total size of the node's files in bytes.
func (m *machine) diskUsed() (int64, error) {
	if m.disk != nil {
		u, err := m.disk.fs().Usage("/")
		return int64(u.Total - u.Free), err
	}
	return dirSize(m.volume)
}

// dirSize returns the total size of the files in dir in bytes.
func dirSize(dir string) (sum int64, err error) {
	err = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil // the node deletes files all the time
		}
		if err != nil || d.IsDir() {
			return err
		}
		info, err := d.Info()
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err == nil {
			sum += info.Size()
		}
		return err
	})
	return sum, err
}

// checkGrowth compares the averages of the second fifth of the samples, which follows the warm-up, and of the last
// fifth. It returns a Markdown table and a problem for each exceeded limit.
func checkGrowth(samples []usage) (table string, problems []string) {
	var b strings.Builder
	fifth := max(1, len(samples)/5)
	early, late := samples[min(fifth, len(samples)-1):min(2*fifth, len(samples))], samples[len(samples)-fifth:]
	b.WriteString("| of the nodes together | after the warm-up | at the end | allowed |\n|---|---|---|---|\n")
	for _, g := range growthLimits {
		before, after := average(early, g.of), average(late, g.of)
		allowed := before*(1+g.share) + g.amount
		fmt.Fprintf(&b, "| %s | %.0f %s | %.0f %s | %.0f %s |\n",
			g.name, before/g.unit, g.suffix, after/g.unit, g.suffix, allowed/g.unit, g.suffix)
		if after > allowed {
			problems = append(problems, fmt.Sprintf("%s grew from %.0f to %.0f %s", g.name, before/g.unit, after/g.unit, g.suffix))
		}
	}
	b.WriteString("\nAfter each round:\n\n| at |")
	for _, g := range growthLimits {
		b.WriteString(" " + strings.TrimSpace(g.name+" "+g.suffix) + " |")
	}
	b.WriteString("\n|---|" + strings.Repeat("---|", len(growthLimits)) + "\n")
	for _, u := range samples {
		fmt.Fprintf(&b, "| %v |", u.at.Round(time.Second))
		for _, g := range growthLimits {
			fmt.Fprintf(&b, " %.0f |", g.of(u)/g.unit)
		}
		b.WriteString("\n")
	}
	return b.String(), problems
}

func average(samples []usage, of func(usage) float64) float64 {
	sum := 0.0
	for _, u := range samples {
		sum += of(u)
	}
	return sum / float64(len(samples))
}
