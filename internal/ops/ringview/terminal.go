package ringview

import (
	"fmt"
	"io"
	"math"
	"strings"
	"text/tabwriter"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/units"
)

// Terminal renders the view as text: a circle in which each letter identifies the leader of the partition at that
// position, followed by a table of nodes. If color is true, the letters are colored with ANSI escape sequences.
func (v *View) Terminal(w io.Writer, color bool) error {
	for _, line := range v.circle(color) {
		fmt.Fprintln(w, line)
	}
	fmt.Fprintf(w, "\n%s: %s, %s each; the ring shows their leaders\n\n",
		v.Title, units.Plural(len(v.Partitions), "partition"), units.Plural(v.ReplicationFactor, "replica"))
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "\tNODE\tSTATE\tVNODES\tOWNS\tLEADERS\tREPLICAS\tKEYS\tSPREAD")
	most := uint64(1)
	for _, n := range v.Nodes {
		most = max(most, n.Keys)
	}
	for i, n := range v.Nodes {
		bar := strings.Repeat("█", int(math.Round(16*float64(n.Keys)/float64(most))))
		fmt.Fprintf(t, "%c\t%s\t%s\t%d\t%.1f%%\t%d\t%d\t%s\t%s\n",
			letter(i), n.Name, n.State, n.VirtualNodes, 100*n.Owns, n.Leads, n.Replicas, units.Count(n.Keys), bar)
	}
	return t.Flush()
}

// letter returns the symbol for node i. Letters repeat after Z.
func letter(i int) rune { return rune('A' + i%26) }

// circle returns the lines of the ring, assuming that a character is about twice as tall as it is wide.
func (v *View) circle(color bool) []string {
	const radius, thickness = 10.0, 3.2
	rows, columns := int(2*radius)+1, int(4*radius)+3
	index := map[string]int{}
	for i, n := range v.Nodes {
		index[n.Name] = i
	}
	var owners [ring.Slots]*Partition
	for i := range v.Partitions {
		for slot := v.Partitions[i].FirstSlot; slot <= v.Partitions[i].LastSlot; slot++ {
			owners[slot] = &v.Partitions[i]
		}
	}
	var lines []string
	for row := range rows {
		var b strings.Builder
		for column := range columns {
			x, y := float64(column)/2-radius-0.5, float64(row)-radius
			r := math.Hypot(x, y)
			if r > radius+0.3 || r < radius-thickness || len(v.Partitions) == 0 {
				b.WriteByte(' ')
				continue
			}
			part := math.Atan2(x, -y) / (2 * math.Pi)
			if part < 0 {
				part++
			}
			i, led := 0, false
			if p := owners[min(int(part*ring.Slots), ring.Slots-1)]; p != nil {
				i, led = index[p.Leader]
			}
			switch {
			case !led:
				b.WriteByte('?')
			case color:
				fmt.Fprintf(&b, "\x1b[%dm%c\x1b[0m", 31+i%6, letter(i))
			default:
				b.WriteRune(letter(i))
			}
		}
		lines = append(lines, strings.TrimRight(b.String(), " "))
	}
	return lines
}
