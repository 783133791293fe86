// Package ring computes which nodes should hold which keys. It is pure: it has no clock, I/O or state, and its results
// do not depend on the order of the members.
//
//	key --CRC16--> slot (16384) --slot range--> partition --placement--> nodes
//
// History and SlotMap tell which slots each partition has. Arrange places the slots on replica sets: few groups of nodes, disjoint if
// possible, so that a cluster needs few partitions.
//
//   - Zones take priority. The nodes of a set are spread across zones as evenly as the number of nodes in each zone allows. When that
//     conflicts with an even load, a node's share is its part of what its zone must hold.
//   - Load is bounded in both directions, so that a new node gets its share.
//   - Within these constraints, data stays where it is.
//
// Every node has many points (virtual nodes) on a 64-bit consistent hash ring. Walking clockwise from a slot's point gives its order of
// preference, which decides wherever those rules leave a choice. (This is consistent hashing with bounded loads: Mirrokni, Thorup,
// Zadimoghaddam, 2016.)
package ring

import (
	"cmp"
	"hash/fnv"
	"slices"
	"sort"
	"sync"
)

// Member is a node on the ring.
type Member struct {
	ID   string
	Zone string // the empty string is an ordinary zone
	// Weight scales the number of virtual nodes and the share of the replicas; 0 means 1.
	Weight int
}

// Ring is an immutable consistent hash ring. It is safe for concurrent use.
type Ring struct {
	members   []Member // sorted by ID, without duplicates
	zone      []int    // by member: index of its zone in the sorted list of zones
	zones     int
	positions [][]uint64 // by member: the positions of its virtual nodes, sorted

	once   sync.Once // builds points lazily; a placement that changes nothing does not need them
	points []point   // all virtual nodes, sorted by position
}

type point struct {
	position uint64
	member   int32
}

// New returns a ring with virtualNodes points, at least one, per unit of each member's weight. Of members with the same
// ID, only the first is used.
func New(members []Member, virtualNodes int) *Ring {
	virtualNodes = max(virtualNodes, 1)
	r := &Ring{members: distinct(members)}
	r.positions = make([][]uint64, len(r.members))
	r.indexZones()
	for i, m := range r.members {
		count := virtualNodes * max(m.Weight, 1)
		positions := make([]uint64, count)
		seed := hashString(m.ID)
		for v := range positions {
			positions[v] = mix(seed + uint64(v)*0x9e3779b97f4a7c15)
		}
		slices.Sort(positions)
		r.positions[i] = positions
	}
	return r
}

// sorted returns all virtual nodes in ring order.
func (r *Ring) sorted() []point {
	r.once.Do(func() {
		for i, positions := range r.positions {
			for _, position := range positions {
				r.points = append(r.points, point{position, int32(i)})
			}
		}
		slices.SortFunc(r.points, func(a, b point) int {
			if a.position == b.position { // extremely unlikely, but keep the order deterministic
				return cmp.Compare(a.member, b.member)
			}
			return cmp.Compare(a.position, b.position)
		})
	})
	return r.points
}

func distinct(members []Member) []Member {
	sorted := slices.Clone(members)
	slices.SortStableFunc(sorted, func(a, b Member) int { return cmp.Compare(a.ID, b.ID) })
	return slices.CompactFunc(sorted, func(a, b Member) bool { return a.ID == b.ID })
}

func (r *Ring) indexZones() {
	var names []string
	for _, m := range r.members {
		names = append(names, m.Zone)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	r.zones = len(names)
	r.zone = make([]int, len(r.members))
	for i, m := range r.members {
		r.zone[i], _ = slices.BinarySearch(names, m.Zone)
	}
}

// zoneSizes returns the number of members in each zone.
func (r *Ring) zoneSizes() []int {
	sizes := make([]int, r.zones)
	for _, z := range r.zone {
		sizes[z]++
	}
	return sizes
}

// PreferenceAt returns all nodes in a slot's order of preference. Zones take priority: no zone gets a second node before every zone
// has one.
func (r *Ring) PreferenceAt(slot uint16) []string {
	return r.names(r.order(slotPoint(slot)))
}

// order returns the members clockwise from position, spread across zones: the ith member of every zone precedes the (i+1)th of any.
func (r *Ring) order(position uint64) (out []int) {
	if len(r.members) == 0 {
		return nil
	}
	met, placeInZone := make([]int, r.zones), make([]int, len(r.members))
	r.walk(position, func(member int) bool {
		met[r.zone[member]]++
		placeInZone[member], out = met[r.zone[member]], append(out, member)
		return true
	})
	slices.SortStableFunc(out, func(a, b int) int { return cmp.Compare(placeInZone[a], placeInZone[b]) })
	return out
}

// walk calls fn with each member once, clockwise from position, until fn
// returns false.
func (r *Ring) walk(position uint64, fn func(member int) bool) {
	seen := make([]bool, len(r.members))
	left := len(r.members)
	points := r.sorted()
	for i := after(points, position); left > 0; i = (i + 1) % len(points) {
		member := points[i].member
		if seen[member] {
			continue
		}
		seen[member] = true
		left--
		if !fn(int(member)) {
			return
		}
	}
}

// after returns the index of the first point at or after position.
func after(points []point, position uint64) int {
	i := sort.Search(len(points), func(i int) bool { return points[i].position >= position })
	return i % len(points)
}

func (r *Ring) names(members []int) []string {
	names := make([]string, len(members))
	for i, m := range members {
		names[i] = r.members[m].ID
	}
	return names
}

// slotPoint maps the slots, in order, to evenly spaced points on the ring.
func slotPoint(slot uint16) uint64 { return uint64(slot) << 50 }

func hashString(s string) uint64 {
	h := fnv.New64a()
	h.Write([]byte(s)) // never fails
	return mix(h.Sum64())
}

// mix is the splitmix64 finalizer (Steele, Lea, Flood, 2014): each bit of x affects about half the bits of the result.
// FNV alone distributes short names poorly.
func mix(x uint64) uint64 {
	x ^= x >> 30
	x *= 0xbf58476d1ce4e5b9
	x ^= x >> 27
	x *= 0x94d049bb133111eb
	return x ^ x>>31
}
