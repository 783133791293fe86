//go:build linux

package chaos

import (
	"fmt"
	"strings"
	"time"

	"github.com/ringkv/ringkv/test/clients"
)

// report returns a Markdown summary of the run. usage is the resource table of a soak test, or "".
func (c *chaos) report(judged clients.CheckStats, usage string) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	line("# Chaos test report\n")
	c.mu.Lock()
	defer c.mu.Unlock()
	line("Seed %d, %v: %d nodes, replication factor %d, %d partitions, which became up to %d.\n",
		c.seed, c.now().Round(time.Second), nodes, replicas, partitions, c.mostPartitions)
	for _, m := range c.caps.missing() {
		line("- %s", m)
	}
	if len(c.problems) == 0 {
		line("**No invariant was violated.** %d histories with %d operations are linearizable, every key was read back, "+
			"and replicas agreed %d times.\n",
			judged.Histories, judged.Operations, c.compared)
	} else {
		line("## Broken promises\n")
		for _, p := range c.problems {
			line("```\n%s\n```\n", p)
		}
	}
	line("Mixed workload: %v.\n", c.mixed.Summary)
	var faults []string
	for _, fault := range allKinds {
		if fault.enabled(c.caps, c.soak != nil) {
			faults = append(faults, fault.name)
		}
	}
	b.WriteString(c.load.Report(faults))
	line("")
	for _, followed := range []string{countDiskFailureExit, countVolumeReplaced} {
		line("- %s: %d", followed, c.counts[followed])
	}
	if usage != "" {
		line("\n## Resource usage\n\n%s", usage)
	}
	return b.String()
}
