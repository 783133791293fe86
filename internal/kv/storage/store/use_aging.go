package store

import "sync/atomic"

// Uses age whether or not keys are being evicted. Otherwise, a cache that fills for the first time could not tell last week's reads from
// today's. All of this work follows from uses, so it ends in a store that is left alone.
const (
	// With an LFU policy, a sweep raises the idleness of the keys every idleStepSeconds, but of keys with the highest count only
	// every popularSteps times. Keys then become idle about when the default decay of Redis puts them below a new key.
	idleStepSeconds = 40
	popularSteps    = 4
	// minIdleSeconds is the shortest time after which a key is idle, and after maxIdleSteps sweeps, all keys are.
	minIdleSeconds = int64(idleness/idleStep-1) * idleStepSeconds
	maxIdleSteps   = int(idleness/idleStep) * popularSteps

	// One call to AgeUses advances a sweep by about sweepSlots. Every keysPerSweepStep new keys advance it by a segment.
	sweepSlots       = 1 << 14
	keysPerSweepStep = 32
	// censusKeys is the size of the sample by which generations are merged.
	censusKeys = 512
)

// aging is the state of the work that ages a store's uses.
type aging struct {
	now int64 // in seconds of the monotonic clock, as of the last call to AgeUses
	// usesFrom is the earliest time of a use that is recorded now.
	usesFrom int64
	// wasUsed is set if a use has changed since now did. Readers set it.
	wasUsed atomic.Bool
	newKeys int // in the current generation

	restamping, idling useSweep
	idleSteps          int // so far
	lastIdleStep       int // the one after which all keys are idle, unless they are used
	nextIdleStepAt     int64
}

func (a *aging) noteUse() {
	if !a.wasUsed.Load() {
		a.wasUsed.Store(true)
	}
}

// useSweep is a pass over the index in hash order, which misses no key while segments split and merge.
type useSweep struct {
	isRunning bool
	next      uint32 // a tag
}

// advance passes segments with at least that many slots to visit, and reports whether that has completed the sweep.
func (w *useSweep) advance(x *index, slots int, visit func(*segment)) (completed bool) {
	for w.isRunning && slots > 0 {
		seg := &x.segments[x.segmentOf(w.next)]
		visit(seg)
		slots, w.next = slots-len(seg.slots), seg.tagAfter(w.next)
		w.isRunning, completed = w.next != 0, w.next == 0
	}
	return completed
}

// AgeUses tells the store the time, in seconds of the monotonic clock. isReplaying means that the writes which it applies may be much
// older. Call it every second, and sooner if it reports more work. The caller must hold the write lock.
func (x *Evictor) AgeUses(now int64, isReplaying bool) (more bool) {
	if x == nil {
		return false
	}
	a := &x.aging
	if now != a.now {
		x.startSecond(now, isReplaying)
	}
	x.restamp(sweepSlots)
	if a.idling.advance(&x.keys.index, sweepSlots, x.raiseIdleness) {
		x.survey.isValid = false
	}
	return a.restamping.isRunning || a.idling.isRunning
}

func (x *Evictor) startSecond(now int64, isReplaying bool) {
	a, g := &x.aging, &x.generations
	if a.now, a.usesFrom = now, now; isReplaying {
		a.usesFrom = anyTime.from
	}
	if a.wasUsed.Swap(false) {
		x.beginGeneration()
		a.lastIdleStep, x.survey.isValid = a.idleSteps+maxIdleSteps, false
	} else {
		g.of(g.current).from = a.usesFrom
	}
	g.endPast(now)
	if x.schemes.has(byFrequency) && now >= a.nextIdleStepAt && a.idleSteps < a.lastIdleStep && !a.idling.isRunning {
		a.idling.isRunning, a.idleSteps, a.nextIdleStepAt = true, a.idleSteps+1, now+idleStepSeconds
	}
}

// stampNewKey returns the stamp of a key that is about to be inserted.
func (x *Evictor) stampNewKey() use {
	a := &x.aging
	if a.newKeys++; a.newKeys%keysPerSweepStep == 0 && !x.isChildCopy { // the stamps of a copy are levels
		if x.restamp(1); a.newKeys >= x.keys.Len()/generationShare {
			x.beginGeneration()
		}
	}
	return x.generations.current
}

func (x *Evictor) beginGeneration() {
	if !x.schemes.has(byRecency) {
		return
	}
	a, g := &x.aging, &x.generations
	g.begin(a.usesFrom)
	if a.newKeys = 0; g.len >= mergeAbove && !a.restamping.isRunning {
		var keys [stamps]int
		x.sampleUses(censusKeys, func(_ entry, u use, by scheme) {
			if by == byRecency {
				keys[g.rank(u)]++
			}
		})
		g.merge(keys[:])
		a.restamping.isRunning = true
	}
}

// restamp advances the sweep that replaces retired stamps.
func (x *Evictor) restamp(slots int) {
	g := &x.generations
	if x.aging.restamping.advance(&x.keys.index, slots, func(seg *segment) {
		for i, e := range seg.slots {
			if u := seg.uses.get(i); g.isRetired(u) && x.schemeAt(e, u) == byRecency {
				seg.uses.set(i, u.with(g.of(u).stamp))
			}
		}
	}) {
		g.freeRetired()
	}
}

func (x *Evictor) raiseIdleness(seg *segment) {
	withPopular := x.aging.idleSteps%popularSteps == 0
	for i, e := range seg.slots {
		if u := seg.uses.get(i); !u.isIdle() && (withPopular || u.count() < maxUses) && x.schemeAt(e, u) == byFrequency {
			seg.uses.set(i, u+idleStep)
		}
	}
}

// lastUse returns when a key was last used. A popular key with an LFU policy counts as more recent than it is.
func (x *Evictor) lastUse(u use, by scheme) period {
	switch now := x.aging.now; {
	case by == byRecency:
		return x.generations.of(u).period
	case by != byFrequency:
		return anyTime
	case u.isIdle():
		return period{anyTime.from, now - minIdleSeconds}
	case u&idleness <= idleStep: // the sweep may have only just passed
		return period{now - idleStepSeconds, anyTime.until}
	}
	return anyTime
}

// isIdle reports whether a key has not been used for at least minIdleSeconds.
func (x *Evictor) isIdle(u use, by scheme) bool {
	return x.lastUse(u, by).until <= x.aging.now-minIdleSeconds
}
