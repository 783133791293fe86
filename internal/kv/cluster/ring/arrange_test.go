package ring

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/seeds"
)

var threeZones = []string{"a", "b", "c"}

func arrange(from Placement, list []Member, rf int) Placement {
	return Arrange(ArrangeInput{Partitions: from, Members: list, VirtualNodes: 32, ReplicationFactor: rf})
}

// requireValid checks that every partition is assigned to rf distinct members.
func requireValid(t testing.TB, a [][]string, list []Member, partitions, rf int) {
	t.Helper()
	require.Len(t, a, partitions)
	for p, nodes := range a {
		require.Len(t, nodes, min(rf, len(list)), "replicas of partition %d", p)
		for i, n := range nodes {
			require.True(t, slices.ContainsFunc(list, func(m Member) bool { return m.ID == n }), "%s must be a member", n)
			require.NotContains(t, nodes[:i], n, "replicas must be on distinct nodes")
		}
	}
}

// requireSpread checks that each partition's replicas are spread across zones as evenly as the zones' sizes allow: no
// replica could move to a zone that has two fewer.
func requireSpread(t testing.TB, a [][]string, list []Member) {
	t.Helper()
	zoneOf, size := map[string]string{}, map[string]int{}
	for _, m := range list {
		zoneOf[m.ID] = m.Zone
		size[m.Zone]++
	}
	for p, nodes := range a {
		count := map[string]int{}
		for _, n := range nodes {
			count[zoneOf[n]]++
		}
		for full := range size {
			for free, nodes := range size {
				require.False(t, count[full] >= count[free]+2 && count[free] < nodes, "partition %d: %v", p, count)
			}
		}
	}
}

// requireArranged checks the nodes and zones of each arc, and that every node is within a part of its share.
func requireArranged(t *testing.T, p Placement, list []Member, rf int, part float64) {
	t.Helper()
	var sets [][]string
	for i, arc := range p {
		require.Positive(t, arc.Slots.Len())
		require.True(t, i == 0 && arc.Slots.First == 0 || arc.Slots.First == p[i-1].Slots.End)
		sets = append(sets, arc.Nodes)
	}
	require.Equal(t, Slots, p[len(p)-1].Slots.End)
	requireValid(t, sets, list, len(sets), rf)
	requireSpread(t, sets, list)
	a := newArranger(ArrangeInput{Members: list, ReplicationFactor: rf})
	require.LessOrEqual(t, a.deviation(a.loads(p)), part, "%v", p.Held())
}

func TestNewClustersHaveFewPartitions(t *testing.T) {
	for _, c := range []struct{ nodes, rf, inOneZone, inThreeZones int }{
		{1, 1, 1, 1}, {3, 3, 1, 1}, {4, 3, 4, 2}, {5, 3, 4, 2}, {6, 3, 2, 2}, {7, 3, 5, 4}, {8, 3, 5, 4}, {9, 3, 3, 3}, {12, 3, 4, 4},
		{90, 3, 30, 30}, {5, 1, 5, 5}, {6, 2, 3, 3}, {15, 5, 3, 3},
	} {
		for want, zones := range map[*int][]string{&c.inOneZone: nil, &c.inThreeZones: threeZones} {
			list := members(c.nodes, zones...)
			p := arrange(nil, list, c.rf)
			requireArranged(t, p, list, c.rf, 0.002)
			require.Len(t, p, *want, "%+v in the zones %v", c, zones)
		}
	}
}

// Invariant I5. Whole sets, and nodes in zones of their own size, get their share directly from the others.
func TestScalingMovesOnlyTheShareOfTheNodesThatChange(t *testing.T) {
	for _, c := range []struct {
		zones []string
		sizes []int
	}{{nil, []int{3, 5, 3, 4, 3, 6, 9, 12, 30, 33, 9, 3}}, {threeZones, []int{3, 4, 5, 6, 7, 8, 9, 10, 12, 11, 9, 6, 5, 3}}} {
		var p Placement
		for _, n := range c.sizes {
			next, held, least := arrange(p, members(n, c.zones...), 3), p.Held(), 0
			requireArranged(t, next, members(n, c.zones...), 3, tolerance)
			for node, slots := range next.Held() {
				least += max(slots-held[node], 0)
			}
			require.LessOrEqual(t, p.MovesTo(next), least+least/20, "to %d nodes in the zones %v", n, c.zones)
			p = next
		}
	}
}

func TestThirdSetTakesTheMiddle(t *testing.T) {
	require.Len(t, arrange(arrange(arrange(nil, members(3), 3), members(6), 3), members(9), 3), 3)
}

func TestLargeClusterMovesFewPieces(t *testing.T) {
	before := arrange(nil, members(90), 3)
	after := arrange(before, members(93), 3)
	requireArranged(t, after, members(93), 3, tolerance)
	require.LessOrEqual(t, len(after), len(before)+10)
}

func TestArcsBeginAtRequestedPartitionsIfThatBalances(t *testing.T) {
	in := ArrangeInput{Members: members(9), ReplicationFactor: 3, Unit: Slots / 64}
	require.Equal(t, []int{22 * in.Unit, 21 * in.Unit, 21 * in.Unit}, lengths(Arrange(in)))
	in.Unit = Slots / 4
	require.Equal(t, []int{5462, 5461, 5461}, lengths(Arrange(in)))
}

func lengths(p Placement) (all []int) {
	for _, arc := range p {
		all = append(all, arc.Slots.Len())
	}
	slices.Sort(all)
	slices.Reverse(all)
	return all
}

func TestRandomChangesOfMembers(t *testing.T) {
	base := seeds.Pick(t)
	for run := range uint64(long.Pick(60, 3000)) {
		random := rand.New(rand.NewPCG(base, run))
		all := members(2+random.IntN(24), []string{"a", "b", "c", "d"}[:random.IntN(5)]...)
		var p Placement
		for range 8 {
			random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
			in := ArrangeInput{Partitions: p, Members: all[:1+random.IntN(len(all))], ReplicationFactor: 1 + random.IntN(5), Compact: run%4 == 0}
			p = Arrange(in)
			requireArranged(t, p, in.Members, in.ReplicationFactor, loadBound)
			sets, _ := p.Sets()
			require.LessOrEqual(t, len(sets), len(in.Members)+3)
			require.True(t, !in.Compact || len(p) == len(sets))
			require.Equal(t, p, Rearrange(p, in), "a placement must not change while it is being reached")
			in.Members = slices.Clone(in.Members)
			slices.Reverse(in.Members)
			require.Equal(t, p, Arrange(in), "the order of the members")
		}
	}
}

// Invariant I20: a standby of the same size needs hardly more memory, although it cannot choose its partitions.
func TestWholePartitionsBalanceLikeThePrimary(t *testing.T) {
	for _, zones := range [][]string{nil, threeZones} {
		var primary, standby Placement
		for _, n := range []int{3, 4, 5, 6, 7, 9, 12, 11, 9, 8, 6, 3} {
			list := members(n, zones...)
			primary = arrange(primary, list, 3)
			in := ArrangeInput{ReplicationFactor: 3, Whole: true}
			for _, m := range list {
				in.Members = append(in.Members, Member{ID: "standby " + m.ID, Zone: m.Zone})
			}
			for _, arc := range primary {
				in.Partitions = append(in.Partitions, Arc{arc.Slots, standby.NodesAt(arc.Slots.First)})
			}
			standby = Rearrange(standby, in)
			t.Run(fmt.Sprint(n, zones), func(t *testing.T) { requireArranged(t, standby, in.Members, 3, tolerance) })
			for _, arc := range primary {
				require.Len(t, standby.Within(arc.Slots), 1)
			}
		}
	}
}

func TestFewWholePartitionsGoToDifferentNodes(t *testing.T) {
	in := ArrangeInput{Partitions: arrange(nil, members(6), 3), Members: members(7), ReplicationFactor: 3, Whole: true}
	for _, slots := range Arrange(in).Held() {
		require.Equal(t, Slots/2, slots)
	}
}

func TestTransportFindsTheLeastCost(t *testing.T) {
	// Sending along the cheapest edge first would cost 101.
	require.Equal(t, [][]int{{0, 1}, {1, 0}}, transport([]int{1, 1}, []int{1, 1}, [][]int64{{1, 2}, {2, 100}}))
}

func TestCompleteKeepsWhatTheZonesAllow(t *testing.T) {
	in := ArrangeInput{Members: members(6, threeZones...), ReplicationFactor: 3}
	require.Equal(t, []string{"n0", "n1", "n5"}, NewCompleter(in).Complete([]string{"gone", "n0", "n3", "n1", "n5", "n2"}, 0))
}
