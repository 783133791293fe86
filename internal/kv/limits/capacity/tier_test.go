package capacity

import (
	"testing"

	"github.com/stretchr/testify/require"
)

const tierLimit = 100 << 20

func TestTieredNodeIsFullOnlyWhenSpillingFreesNothing(t *testing.T) {
	l := New("a", tierLimit)
	l.EnableTiering()
	verdict := func() Verdict { return l.Check(0, Demand{Payload: 100}, Urgency{Overdue: true}) }
	for _, c := range []struct {
		live                 int64
		needsSpill, isBehind bool
	}{{80 << 20, false, false}, {90 << 20, true, false}, {101 << 20, true, true}} {
		l.Update(Replica{Member: true, Leader: true, Data: c.live, Live: c.live, Cold: 10 * tierLimit}, Garbage{})
		require.Equal(t, c.needsSpill, l.NeedsSpill())
		require.Equal(t, c.isBehind, l.IsSpillBehind())
		require.Equal(t, Admit, verdict().Outcome)
	}
	for _, volumeIsFull := range []bool{false, true} {
		l.SetSpillFloor(101<<20, volumeIsFull)
		require.False(t, l.IsSpillBehind(), "deletes and followers must not wait")
		require.Equal(t, Refuse, verdict().Outcome)
		require.Equal(t, volumeIsFull, verdict().CannotSpill)
	}
}

func TestOnlyAFollowerWithoutTieringNeedsMemoryForTheColdData(t *testing.T) {
	for isTiered, want := range map[bool]Outcome{true: Admit, false: Refuse} {
		l := New("leader", tierLimit)
		l.EnableTiering()
		l.Update(Replica{Member: true, Leader: true, Data: tierLimit / 2, Live: tierLimit / 2, Cold: tierLimit}, Garbage{})
		l.Receive(0, "id", Report{
			Name: "follower", MemoryLimit: tierLimit, OwnLimit: tierLimit, Tier: Tier{Enabled: isTiered},
			Replicas: []Replica{{Member: true, Data: tierLimit / 2, Live: tierLimit / 2}},
		})
		require.Equal(t, want, l.Check(0, Demand{Payload: 100}, Urgency{Overdue: true}).Outcome)
		l.Tick(2 * reportTTL)
		require.Equal(t, want, l.Check(2*reportTTL, Demand{Payload: 100}, Urgency{Overdue: true}).Outcome, "while it is down")
	}
}

func TestReportCarriesTiering(t *testing.T) {
	r := Report{Name: "a", Tier: Tier{Enabled: true, Full: true, Spillable: 7, ColdLimit: 9}, Replicas: []Replica{{Cold: 8}, {Partition: 1}}}
	decoded, ok := Decode(r.Encode())
	require.True(t, ok)
	require.Equal(t, r, decoded)
}

func TestGrowingValueFilesReduceTheSpaceOfTheLogAtOnce(t *testing.T) {
	var v Volume
	before := v.Plan(0, Files{Capacity: 1000 << 20, Segment: 1 << 20}, 0)
	after := v.Plan(1, Files{Capacity: 400 << 20, Side: 600 << 20, Segment: 1 << 20}, 0)
	require.EqualValues(t, 600<<20, before.LogHeadroom-after.LogHeadroom)
}

func TestPartitionsShareTheEvictionForFullValueFiles(t *testing.T) {
	l := New("a", tierLimit)
	l.EnableTiering()
	l.Update(Replica{Partition: 0, Member: true, Leader: true, Cold: 600 << 20}, Garbage{})
	l.Update(Replica{Partition: 1, Member: true, Leader: true, Cold: 300 << 20}, Garbage{})
	l.SetValueLimit(2000 << 20)
	require.Zero(t, l.ColdExcess(0, 0))
	l.SetValueLimit(750 << 20) // of which a cache may use 600 MiB
	require.InEpsilon(t, 200<<20, l.ColdExcess(0, 0), 0.01)
	require.InEpsilon(t, 100<<20, l.ColdExcess(0, 1), 0.01)
}

func TestClientsCannotBorrowWhatASmallContainerLacks(t *testing.T) {
	l := New("a", 96*mib)
	l.SetHeapLimit(96 * mib)
	l.EnableTiering()
	l.Update(Replica{Data: 60 * mib, Live: 60 * mib}, Garbage{})
	require.EqualValues(t, 60*mib+96*mib-l.Spill().Limit, l.Unlendable())
	require.Greater(t, l.Unlendable(), uint64(80*mib))
}

func TestLapsCountOnlyTheTimeThatAWriteWaits(t *testing.T) {
	var d Delay
	require.Zero(t, d.Lap(100, true))
	require.EqualValues(t, 20, d.Lap(120, true))
	require.EqualValues(t, 5, d.Lap(125, false))
	require.Zero(t, d.Lap(200, false))
}

func TestWriteWaitsForSpillingInsteadOfBeingRefused(t *testing.T) {
	l := New("a", tierLimit)
	l.EnableTiering()
	outcome := func(live, growth int64) Outcome {
		l.Update(Replica{Member: true, Leader: true, Data: live, Live: live}, Garbage{})
		return l.Check(0, Demand{Growth: growth}, Urgency{}).Outcome
	}
	require.Equal(t, Wait, outcome(94<<20, 20<<20))
	require.Equal(t, Admit, outcome(94<<20, 10<<20))
	require.Equal(t, Admit, outcome(79<<20, 20<<20))
	require.Equal(t, Wait, outcome(85<<20, 20<<20))
	require.Equal(t, Admit, l.Check(0, Demand{Growth: 20 << 20}, Urgency{Overdue: true}).Outcome)
	require.Equal(t, Wait, outcome(85<<20, 30<<20))
	require.Equal(t, Refuse, outcome(85<<20, tierLimit))
	l.SetSpillFloor(94<<20, false)
	require.Equal(t, Refuse, outcome(94<<20, 20<<20))
}

func TestOnlyACacheWaitsForSpaceOnItsVolume(t *testing.T) {
	for evictable, want := range map[int64]Outcome{80 * mib: Wait, 0: Refuse} {
		r := leading(0, 80*mib)
		r.Cold = 800 * mib
		l := newCache(r, evictable)
		l.EnableTiering()
		l.SetValueLimit(1000 * mib)
		l.SetDisk(Disk{Known: true, DataLimit: 150 * mib})
		require.Equal(t, want, l.Check(0, Demand{Payload: 100}, Urgency{}).Outcome)
	}
}

func TestFollowerSpillsBelowItsTargetForAWaitingWrite(t *testing.T) {
	write := Demand{Growth: 40 * mib}
	for name, ask := range map[string]func(l *Ledger, now int64) Verdict{
		"in one partition":  func(l *Ledger, now int64) Verdict { return l.Admit(now, write, Urgency{}) },
		"across partitions": func(l *Ledger, now int64) Verdict { return l.ReserveTxn(now, []Demand{write}, Urgency{}) },
	} {
		t.Run(name, func(t *testing.T) {
			l, peer := New("a", 0), New("b", tierLimit)
			peer.EnableTiering()
			l.Update(leading(0, 500*mib), Garbage{})
			peer.Update(follower(0, 85*mib), Garbage{})
			deliverReport(t, 0, peer, l)
			require.Equal(t, Wait, ask(l, 0).Outcome)

			now := minReportInterval
			deliverReport(t, now, l, peer)
			peer.Tick(now)
			require.True(t, peer.NeedsSpill())
			require.EqualValues(t, 58*mib, peer.Spill().Target)
			require.EqualValues(t, 58*mib, peer.Spill().Urgent, "hot values must go too, and none may return")

			peer.Update(follower(0, 58*mib), Garbage{})
			deliverReport(t, now, peer, l)
			require.Equal(t, Admit, ask(l, now).Outcome)
		})
	}
}

func TestWaitingWriteHurriesASnapshotInsteadOfSpillingWhatItPins(t *testing.T) {
	l := New("a", tierLimit)
	l.EnableTiering()
	l.Update(leading(0, 85*mib), Garbage{Frozen: true})
	require.False(t, l.SnapshotsAreUrgent())
	require.Equal(t, Wait, l.Admit(0, Demand{Growth: 40 * mib}, Urgency{}).Outcome)
	l.Tick(0)
	require.Greater(t, l.Spill().Urgent, l.Spill().Used)
	require.True(t, l.SnapshotsAreUrgent())

	l.SetSpillRest(85 * mib)
	require.False(t, l.NeedsSpill())
	require.Equal(t, Wait, l.Admit(0, Demand{Growth: 40 * mib}, Urgency{}).Outcome, "a rest is no floor")

	l.Update(leading(0, 85*mib), Garbage{})
	require.True(t, l.NeedsSpill())
	require.False(t, l.MaySnapshot())
}

func TestNodeWithoutALimitNeedNotSpill(t *testing.T) {
	unlimited, tiered := New("a", 0), New("b", tierLimit)
	require.False(t, unlimited.AllSpill())
	tiered.EnableTiering()
	deliverReport(t, 0, tiered, unlimited)
	deliverReport(t, 0, unlimited, tiered)
	require.True(t, tiered.AllSpill())
	require.True(t, unlimited.AllSpill())
}

func deliverReport(t *testing.T, now int64, from, to *Ledger) {
	from.Announce(now, func(b []byte) {
		r, ok := Decode(b)
		require.True(t, ok)
		to.Receive(now, r.Name, r)
	})
}
