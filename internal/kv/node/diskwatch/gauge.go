package diskwatch

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

const (
	// sickDebt is the delay at which a disk is sick. It leaves half of the default command timeout for another leader to execute the
	// writes that have waited.
	sickDebt = 800 * time.Millisecond
	// laggingDebt is reached well before that. If all disks become slow at once, a leader thus knows that no other would do better.
	laggingDebt = 200 * time.Millisecond
	// A sample with only prompt syncs takes promptCredit off the debt, and promptStreak of them in a row clear it. Even a slow disk has
	// some, because a sync can end before a second sample sees it.
	promptCredit, promptStreak = 25 * time.Millisecond, 10
	// recovery is how long a disk counts as recovering. It bounds how often leadership can move between slow disks.
	recovery = 30 * time.Second
)

// sample is what a disk has done since the previous sample.
type sample struct {
	elapsed time.Duration
	// write and read are the ages of the oldest operations that were already waiting at the previous sample, or 0.
	write, read time.Duration
	// synced is set if a write has been synced.
	synced bool
}

// gauge derives a disk's condition from samples. One that stalls and one that is always slow both run up a debt of time.
//
// Reads count only if they stall. The leader serves all of them, so slow ones may only mean that it is busy, as its successor would be.
type gauge struct {
	debt       time.Duration
	oldest     time.Duration // the age of the oldest operation
	wasDelayed bool          // an operation was waiting at the previous sample
	streak     int           // prompt samples since the last delay
	// sickFor is the time since the disk became sick, or 0. delayedFor is its value at the last delay.
	sickFor, delayedFor time.Duration
	recoversFor         time.Duration
}

func (g *gauge) add(s sample) {
	g.oldest = max(s.write, s.read)
	isDelayed := s.write > 0 || g.oldest >= sickDebt
	switch {
	case g.oldest >= sickDebt:
		g.debt, g.streak = sickDebt, 0
	case isDelayed:
		g.debt, g.streak = min(g.debt+s.elapsed, sickDebt), 0
	case s.synced && !g.wasDelayed:
		g.repay()
	}
	g.wasDelayed = isDelayed
	isSick := g.debt == sickDebt || (g.debt > 0 && g.sickFor > 0)
	if !isSick {
		g.sickFor = 0
		g.recoversFor = max(g.recoversFor-s.elapsed, 0)
		return
	}
	g.sickFor += s.elapsed
	g.recoversFor = recovery
	if isDelayed {
		g.delayedFor = g.sickFor
	}
}

func (g *gauge) repay() {
	g.debt = max(g.debt-promptCredit, 0)
	g.streak++
	if g.streak >= promptStreak {
		g.debt = 0
	}
}

func (g *gauge) status() cluster.DiskStatus {
	sick := g.delayedFor.Milliseconds()
	switch {
	case g.oldest >= sickDebt:
		return cluster.DiskStatus{Condition: cluster.DiskStalled, SickMillis: sick, StalledMillis: g.oldest.Milliseconds()}
	case g.sickFor > 0:
		return cluster.DiskStatus{Condition: cluster.DiskSlow, SickMillis: sick}
	case g.debt >= laggingDebt:
		return cluster.DiskStatus{Condition: cluster.DiskLagging}
	case g.recoversFor > 0:
		return cluster.DiskStatus{Condition: cluster.DiskRecovering}
	}
	return cluster.DiskStatus{}
}
