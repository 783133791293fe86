package capacity

import (
	"fmt"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const (
	mib    = 1 << 20
	second = int64(time.Second)
)

func follower(partition uint32, bytes int64) Replica {
	return Replica{Partition: partition, Member: true, Data: bytes, Live: bytes}
}

func leading(partition uint32, bytes int64) Replica {
	return Replica{Partition: partition, Member: true, Leader: true, Data: bytes, Live: bytes, Due: math.MaxInt64}
}

func outcome(l *Ledger, now int64, partition uint32) Outcome {
	return l.Check(now, Demand{Partition: partition, Payload: 100}, Urgency{Since: 1000}).Outcome
}

// The follower was started without a limit of its own; see absent_test.go.
func TestFullFollowerBlocksItsPartitionsUntilReportExpires(t *testing.T) {
	l := New("a", 0)
	l.Update(leading(0, 10*mib), Garbage{})
	l.Update(leading(1, 10*mib), Garbage{})
	l.Receive(0, "b", Report{Name: "b", MemoryLimit: 64 * mib, Replicas: []Replica{follower(0, 10*mib), leading(2, 54*mib)}})
	require.False(t, l.TryReserve(0, 1))
	require.Equal(t, Verdict{Outcome: Refuse, Node: "b", Used: 64 * mib, Limit: 64 * mib}, l.Check(0, Demand{}, Urgency{}))
	require.Equal(t, Admit, outcome(l, 0, 1))
	require.Zero(t, l.Headroom(0, 0))
	require.EqualValues(t, math.MaxInt64, l.Headroom(0, 1))

	l.Tick(reportTTL + 1)
	require.Equal(t, Admit, outcome(l, reportTTL+1, 0))
}

func TestFollowerIsProjectedAtLeaderSize(t *testing.T) {
	l := New("a", 0)
	l.Update(leading(0, 70*mib), Garbage{})
	l.Receive(0, "b", Report{Name: "b", MemoryLimit: 64 * mib, Replicas: []Replica{follower(0, mib)}})
	require.Equal(t, Refuse, outcome(l, 0, 0), "a lagging follower is projected at the leader's size")
	l.Receive(0, "b", Report{Name: "b", MemoryLimit: 64 * mib, Replicas: []Replica{follower(0, 70*mib)}})
	_, freed := l.Update(leading(0, 60*mib), Garbage{})
	require.True(t, freed)
	require.Equal(t, Admit, outcome(l, 0, 0), "a follower that has yet to apply a delete must not block writes")
}

func TestWritesInFlightAddUp(t *testing.T) {
	l := New("a", 100*mib)
	l.Update(leading(0, 10*mib), Garbage{})
	grow := Demand{Growth: 60 * mib}
	require.Equal(t, Admit, l.Admit(0, grow, Urgency{}).Outcome)
	require.Equal(t, Wait, l.Admit(0, grow, Urgency{}).Outcome)
	l.Update(leading(0, 10*mib), Garbage{})
	require.Equal(t, Admit, l.ReserveTxn(0, []Demand{grow}, Urgency{}).Outcome, "the first write completed without using its reservation")
	require.Equal(t, Wait, l.Admit(0, grow, Urgency{}).Outcome)
	l.ReleaseTxn([]Demand{grow})
	l.Update(leading(0, 70*mib), Garbage{})
	require.Equal(t, Refuse, l.Admit(0, Demand{Growth: 31 * mib}, Urgency{}).Outcome)
	require.Equal(t, Admit, l.Admit(0, Demand{Growth: 29 * mib}, Urgency{}).Outcome)
}

// A caller reads the clock before it takes the ledger's lock, so a report can be newer than the time of a decision.
func TestLateReportOfTheFormerLeaderHidesNoWrites(t *testing.T) {
	l := New("a", 24*mib)
	l.Update(leading(0, 0), Garbage{})
	l.Update(leading(1, 0), Garbage{})
	require.Equal(t, Admit, l.Admit(0, Demand{Partition: 0, Growth: 20 * mib}, Urgency{}).Outcome)
	l.Receive(2, "b", Report{Name: "b", Replicas: []Replica{leading(0, 0), follower(1, 0)}})
	require.Equal(t, Wait, l.Check(1, Demand{Partition: 1, Growth: 10 * mib}, Urgency{}).Outcome)
}

// Five leaders fill one node as fast as they are allowed to, and see each other's reports two rounds late.
func TestLeadersShareFollowerHeadroom(t *testing.T) {
	const leaders, limit = 5, 64 * mib
	ledgers, sizes, reports := make([]*Ledger, leaders), make([]int64, leaders), make([]Report, leaders)
	small := Report{Name: "small", MemoryLimit: limit}
	for i := range ledgers {
		ledgers[i] = New(fmt.Sprint(i), 0)
		ledgers[i].Update(leading(uint32(i), 0), Garbage{})
		reports[i].Replicas = []Replica{leading(uint32(i), 0)}
		small.Replicas = append(small.Replicas, follower(uint32(i), 0))
	}
	total := int64(0)
	for round := range int64(50) {
		now := round * 2 * minReportInterval
		for i, l := range ledgers {
			l.Receive(now, "small", small)
			for j, r := range reports {
				if j != i {
					l.Receive(now, fmt.Sprint(j), r)
				}
			}
		}
		for i, l := range ledgers {
			l.Announce(now, func(b []byte) { reports[i], _ = Decode(b) })
			for l.Admit(now, Demand{Partition: uint32(i), Growth: mib / 4}, Urgency{}).Outcome == Admit {
				sizes[i], total = sizes[i]+mib/4, total+mib/4
				l.Update(leading(uint32(i), sizes[i]), Garbage{})
			}
		}
	}
	require.InEpsilon(t, limit, total, 0.05)
}

func TestWritesWaitForExpiredKeyDeletion(t *testing.T) {
	l := New("a", 64*mib)
	full := leading(0, 64*mib)
	full.Due = 999
	l.Update(full, Garbage{})
	require.Equal(t, Wait, outcome(l, 0, 0))
	require.Equal(t, Refuse, l.Check(0, Demand{}, Urgency{Since: 1000, Overdue: true}).Outcome)
	full.Due = 1000
	l.Update(full, Garbage{})
	require.Equal(t, Refuse, outcome(l, 0, 0))
}

func TestPinnedGarbageThrottlesWrites(t *testing.T) {
	l := New("a", 100*mib)
	garbage, last := int64(0), int64(0)
	for now := int64(0); now < 10*second; now += second / 10 {
		for l.Update(leading(0, 60*mib), Garbage{Bytes: garbage, Frozen: true}); l.MayApply(now); garbage += 4096 {
			l.Update(leading(0, 60*mib), Garbage{Bytes: garbage + 4096, Frozen: true})
		}
		require.Equal(t, Wait, outcome(l, now, 0))
		require.Greater(t, garbage, last, "writes never stall")
		last = garbage
	}
	require.Less(t, garbage, int64(40*mib))
	require.True(t, l.SnapshotsAreUrgent())
	require.True(t, l.IsStarved())
	require.Equal(t, Admit, l.Check(10*second, Demand{}, Urgency{Overdue: true}).Outcome)
	p, _ := l.Update(leading(0, 60*mib), Garbage{Bytes: garbage, Compactable: true})
	require.True(t, p.Collect)
	require.False(t, l.MaySnapshot())
	require.Equal(t, Admit, outcome(l, 10*second, 0))
}

// A node whose snapshot does not fit lifts the limit of its log, and a follower that is catching up would then fill the volume.
func TestSnapshotStillFitsWhileItsPredecessorIsBeingFreed(t *testing.T) {
	var v Volume
	f := Files{Capacity: 24 << 20, Snapshots: 6 << 20, Log: 7 << 20, Segment: 1 << 20}
	require.EqualValues(t, 10<<20, v.Plan(capacityWindow, f, 6<<20).SnapshotSpace)
	f.Capacity -= 6 << 20
	require.EqualValues(t, 10<<20, v.Plan(capacityWindow*3/2, f, 6<<20).SnapshotSpace)
	require.EqualValues(t, 4<<20, v.Plan(capacityWindow*2, f, 6<<20).SnapshotSpace, "other files have taken the space")
}

func TestVolumeOfThreeTimesDataSuffices(t *testing.T) {
	const volume = 957 * mib // what ext4 leaves of 1 GiB
	var v Volume
	d := v.Plan(0, Files{Capacity: volume, Snapshots: 342 * mib, Log: 30 * mib, Segment: 30 * mib, Ballast: 31 * mib}, 342*mib)
	require.Greater(t, d.DataLimit, int64(2*342*mib))
	require.False(t, d.Tight || d.Trim)
}

func TestReportRoundTripAndCorruption(t *testing.T) {
	r := Report{
		Name: "n1", MemoryLimit: mib, Disk: Disk{Known: true, Tight: true, DataLimit: -5, LogHeadroom: 7},
		Replicas: []Replica{leading(3, 9), {Partition: 4, Data: 1, Live: 2, Reserved: 3, Due: 4}},
	}
	b := r.Encode()
	got, ok := Decode(append(b, "a later field"...))
	require.True(t, ok)
	require.Equal(t, r, got)
	for n := range b {
		_, ok := Decode(b[:n])
		require.False(t, ok, n)
	}
}
