package clients

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ringkv/ringkv/test/history"
)

// Report returns a Markdown summary of the operations' outcomes and the longest outage for each kind of fault. Run must
// have returned.
func (l *Load) Report(faults []string) string {
	var b strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&b, format+"\n", args...) }
	l.mu.Lock()
	defer l.mu.Unlock()
	line("## Operations\n")
	line("| kind | ok | refused | unknown | longest time without a success in a partition |")
	line("|---|---|---|---|---|")
	longest := l.Outages.longest()
	operations := []string{kindRead, kindWrite, kindCAS, kindTxn}
	for _, kind := range operations {
		n := func(o history.Outcome) int { return l.counts[countKey{kind, o}] }
		line("| %s | %d | %d | %d | %s |", kind, n(history.Answered), n(history.Refused), n(history.Unknown), longest[""][kind])
	}
	line("\nRefused because:\n")
	for _, why := range slices.Sorted(maps.Keys(l.refused)) {
		line("- %s: %d", why, l.refused[why])
	}
	line("\n## Faults, and the longest time without a success during each\n")
	line("| fault | times | %s |", strings.Join(operations, " | "))
	line("|---|---|%s", strings.Repeat("---|", len(operations)))
	for _, fault := range faults {
		var cells []string
		for _, kind := range operations {
			cells = append(cells, seconds(longest[fault][kind]))
		}
		line("| %s | %d | %s |", fault, l.Outages.FaultCount(fault), strings.Join(cells, " | "))
	}
	return b.String()
}

// String returns the outage's duration, partition and start time.
func (o outage) String() string {
	return fmt.Sprintf("%.1f s: partition %d, from %.1f s on", o.length().Seconds(), o.partition, o.from.Seconds())
}

func seconds(o outage) string {
	if o.length() == 0 {
		return ""
	}
	return fmt.Sprintf("%.1f s", o.length().Seconds())
}
