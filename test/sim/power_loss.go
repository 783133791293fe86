package sim

import (
	"slices"
	"time"

	"github.com/ringkv/ringkv/test/history"
)

// powerLoss describes a cluster-wide power loss under interval sync. Each partition may lose up to one interval of its
// most recent writes and continues from there: it loses a suffix of its log, never entries in the middle.
type powerLoss struct {
	at int64 // simulated time; 0 if there was no power loss
	// since is the time from which writes may be lost.
	since int64
	terms map[uint32]uint64 // by partition, the term of the last entry before the loss
	// truncatedAt is the first lost index of each partition.
	truncatedAt map[uint32]uint64
	// firstNewIndex is each partition's first entry after the loss. Between truncatedAt and this index there may be
	// entries that an earlier leader never committed, because the entries that overwrote them were lost.
	firstNewIndex map[uint32]uint64
	lostEntries   map[entryKey]entry
}

type entryKey struct {
	partition uint32
	index     uint64
}

// preparePowerLoss prepares for a cluster-wide power loss and reports whether one is allowed. There is at most one per
// run, and none while a process is paused or down and so cannot sync.
func (o *oracle) preparePowerLoss() bool {
	if o.powerLoss.at > 0 || len(o.w.config.Loads) > 0 {
		return false
	}
	slowest := int64(1)
	for _, m := range o.w.machines {
		if !m.removed && m.running() == nil {
			return false
		}
		slowest = max(slowest, m.diskSlowdown)
	}
	o.inspect()
	// A sync starts within one interval, measured on a slightly slow clock, and then takes time to complete.
	lag := 1100*time.Millisecond + 2*maxSyncLatency*time.Duration(slowest)
	o.powerLoss = powerLoss{
		at: o.w.now, since: o.w.now - int64(lag), terms: map[uint32]uint64{}, truncatedAt: map[uint32]uint64{},
		firstNewIndex: map[uint32]uint64{}, lostEntries: map[entryKey]entry{},
	}
	for p, log := range o.logs {
		for _, e := range log {
			o.powerLoss.terms[p] = max(o.powerLoss.terms[p], e.term)
		}
	}
	o.allowQuarantine = true // a replica with a longer log than the others is quarantined
	o.w.watchers.mayLoseWrites = true
	clear(o.w.watchers.changes)
	return true
}

// maxSyncLatency is the longest that a sync takes on a disk that has not been slowed down.
const maxSyncLatency = 30 * time.Millisecond

// revealsTruncation reports whether e is the first entry to show where the log was truncated. If known is set, was is
// the entry previously seen at that index.
func (l *powerLoss) revealsTruncation(partition uint32, index uint64, e entry, known bool, was entry) bool {
	if l.at == 0 || l.firstNewIndex[partition] > 0 {
		return false
	}
	if e.term > l.terms[partition] {
		l.firstNewIndex[partition] = index
	}
	return l.truncatedAt[partition] == 0 && (l.firstNewIndex[partition] > 0 || known && !was.same(e))
}

// lostEntry reports whether e is an entry that one replica still has but the others lost.
func (l *powerLoss) lostEntry(partition uint32, index uint64, e entry) bool {
	gone, known := l.lostEntries[entryKey{partition, index}]
	return known && gone.same(e)
}

// mayHaveLost reports whether the power loss may have discarded the acknowledged write o.
func (l *powerLoss) mayHaveLost(o *operation) bool {
	return l.at > 0 && (o.lost || o.ret >= l.since && o.ret <= l.at)
}

// hasKept reports whether o was logged before the power loss, and has survived it.
func (l *powerLoss) hasKept(o *operation) bool {
	begin := l.firstNewIndex[o.partition] // 0 if the partition was merged before
	return o.timesLogged > 0 && (begin == 0 || o.index>>20 < begin)
}

// truncate removes the lost entries, starting at index from, from the oracle's log.
func (o *oracle) truncate(partition uint32, from uint64) {
	o.powerLoss.truncatedAt[partition] = from
	o.times[partition] = 0
	log := o.logs[partition]
	for i, e := range log {
		if i < from {
			continue
		}
		if e.seen < o.powerLoss.since {
			o.w.fail("entry %d of partition %d, applied at %.4f, is lost: longer than the interval before the power loss at %.4f",
				i, partition, time.Duration(e.seen).Seconds(), time.Duration(o.powerLoss.at).Seconds())
		}
		for _, op := range e.ops {
			op.timesLogged--
			op.lost = true
		}
		o.powerLoss.lostEntries[entryKey{partition, i}] = e
		delete(log, i)
	}
	o.last[partition] = min(o.last[partition], from-1)
	o.w.logf("partition %d continues from entry %d after the power loss", partition, from)
}

// recordPowerLoss adds an operation to each key's history that resets the key to the result of the writes that survived
// the power loss.
func (c *clients) recordPowerLoss() {
	l := &c.w.oracle.powerLoss
	if l.at == 0 || !c.w.oracle.sawAllEntries {
		return
	}
	byKey := map[string][]*operation{}
	var keys []string
	for _, o := range c.ops {
		if byKey[o.key] == nil {
			keys = append(keys, o.key)
		}
		byKey[o.key] = append(byKey[o.key], o)
	}
	for _, key := range keys {
		kept := slices.DeleteFunc(byKey[key], func(o *operation) bool { return !l.hasKept(o) })
		c.w.sortByLog(kept)
		var s history.State
		for _, o := range kept {
			_, s = o.toHistory().Apply(s)
		}
		c.ops = append(c.ops, &operation{
			id: len(c.ops) + 1, client: -1, key: key, args: []string{"RESTORE", string(s)}, call: l.at, ret: l.at, outcome: answered,
		})
	}
}
