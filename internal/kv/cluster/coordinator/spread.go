package coordinator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// UnevenZones explains why nodes in the given zones, one entry per node, cannot hold equal shares of the data. It returns ""
// if they can. The replicas of a partition are spread evenly across zones, however few nodes a zone has.
func UnevenZones(zones []string, replicationFactor int) string {
	size, nodes := zoneSizes(zones), len(zones)
	if len(size) < 2 || nodes <= replicationFactor {
		return ""
	}
	// Each zone holds between fewest and most replicas of each partition. Its fair share must lie in that range.
	fewest, most := replicationFactor/len(size), (replicationFactor+len(size)-1)/len(size)
	uneven := false
	var sizes []string
	for _, zone := range slices.Sorted(maps.Keys(size)) {
		share := size[zone] * replicationFactor
		uneven = uneven || share < fewest*nodes || share > most*nodes
		sizes = append(sizes, fmt.Sprintf("%d in %s", size[zone], cmp.Or(zone, "no zone")))
	}
	if !uneven {
		return ""
	}
	even := len(size) * slices.Max(slices.Collect(maps.Values(size)))
	return fmt.Sprintf("the zones have different numbers of nodes (%s), so the smallest zone fills up first and limits the capacity "+
		"of the cluster. Use a multiple of %d nodes, such as %d, with the same number in each zone", strings.Join(sizes, ", "), len(size), even)
}

// CriticalZones returns the named zones that get several replicas of a partition, and so many that the others are no quorum. zones is as
// in UnevenZones.
func CriticalZones(zones []string, replicationFactor int) (critical []string) {
	size, most := zoneSizes(zones), 0
	for placed := 0; placed < min(replicationFactor, len(zones)); most++ {
		for _, nodes := range size {
			if nodes > most {
				placed++
			}
		}
	}
	for _, zone := range slices.Sorted(maps.Keys(size)) {
		if replicas := min(size[zone], most); zone != "" && replicas > 1 && 2*replicas >= replicationFactor {
			critical = append(critical, zone)
		}
	}
	return critical
}

func zoneSizes(zones []string) map[string]int {
	size := map[string]int{}
	for _, zone := range zones {
		size[zone]++
	}
	return size
}

// majorityMachine returns the machine that runs several of the group's voters, and so many that the others are no quorum. It
// returns "" if there is none.
func (g *group) majorityMachine() string {
	if g.config == nil {
		return ""
	}
	voters, on := len(g.config.Voters), map[string]int{}
	for _, r := range g.config.Voters {
		if n := g.v.nodes[r.Node]; n != nil && n.slot.Machine != "" {
			if on[n.slot.Machine]++; on[n.slot.Machine] > 1 && 2*on[n.slot.Machine] >= voters {
				return n.slot.Machine
			}
		}
	}
	return ""
}
