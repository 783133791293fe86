package replica

import (
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// reservedKeys holds the keys whose reads wait until blocked clients have been served. Only the owner changes it, and any goroutine may
// read it.
type reservedKeys struct {
	count atomic.Int32 // lets reads skip the lock
	mu    sync.RWMutex
	since map[string]int64 // Unix milliseconds
}

// delay reports whether a read must wait, and if so marks it as locked. A read waits only for the reservations that it found on its first
// attempt, so that a busy key cannot starve it.
func (k *reservedKeys) delay(c *command.Call, now int64) bool {
	if !c.RespectsReservations() {
		return false
	}
	k.mu.RLock()
	defer k.mu.RUnlock()
	c.Locked = c.Spec.AnyKey(c.Args, func(key []byte) bool {
		since, reserved := k.since[string(key)]
		if reserved && c.FirstTried == 0 {
			c.FirstTried = max(now, since)
		}
		return reserved && since <= c.FirstTried
	})
	return c.Locked
}

// DelayReads makes the reads of a key wait until ResumeReads.
func (l *Leader) DelayReads(key string) {
	k := &l.r.reads.reserved
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.since == nil {
		k.since = map[string]int64{}
	}
	k.since[key] = l.Now()
	k.count.Store(int32(len(k.since)))
}

// ResumeReads undoes DelayReads. The waiting reads are retried in the next round.
func (l *Leader) ResumeReads(key string) {
	k := &l.r.reads.reserved
	k.mu.Lock()
	delete(k.since, key)
	k.count.Store(int32(len(k.since)))
	k.mu.Unlock()
	l.r.reads.requeueParked(&l.r.queue)
}
