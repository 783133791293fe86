package sim

import (
	"math/rand/v2"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
)

// Expiring keys are checked against the simulated clocks. A write uses the timestamp of its log entry, which the oracle
// sees, so its expiry time is known to the millisecond. A read uses the clock of the leader that serves it. That clock
// lies between the slowest and the fastest clock of the run, and is never earlier than a log entry.

// expiringKeys is the number of keys that are written with a TTL.
const expiringKeys = 3

// nextExpiry reads a key or sets it with a TTL, sometimes with NX.
func (c *clients) nextExpiry(client int, random *rand.Rand, p *process, scheduleNext func()) {
	key := "expiring" + strconv.Itoa(random.IntN(expiringKeys))
	if random.IntN(2) == 0 {
		o := c.newOp(client, key, "GET-EXPIRING", false)
		o.raw = bytesOf([]string{"GET", key})
		c.submitTimed(p, o, scheduleNext)
		return
	}
	o := c.newOp(client, key, "SET-PX", true)
	o.ttl = 1 + random.Int64N(2000)<<random.IntN(3)
	o.raw = bytesOf([]string{"SET", key, o.args[2], "PX", strconv.FormatInt(o.ttl, 10)})
	if random.IntN(2) == 0 {
		o.args[0] = "SET-PX-NX"
		o.raw = append(o.raw, []byte("NX"))
	}
	c.submitTimed(p, o, scheduleNext)
}

// submitTimed submits an operation on an expiring key.
func (c *clients) submitTimed(p *process, o *operation, done func()) {
	o.spec = catalog.Commands.Lookup(o.raw[0])
	o.low = epoch + c.w.now/1e6
	partition := c.w.partitionOf(o.key)
	o.minTime = c.w.oracle.times[partition]
	// The map may name a partition that no longer holds the key, but the key's own time never goes back.
	if c.w.config.Layouts || c.w.isGivingKeysAway(partition) {
		o.minTime = c.w.layouts.writtenAt[o.key]
	}
	c.submit(p, []*operation{o}, done)
}

// expiringSetStep is the model of SET with a TTL.
func expiringSetStep(s expiringValue, o *operation) (reply string, next expiringValue) {
	if o.args[0] == "SET-PX-NX" && s.present && s.expire >= o.entryTime {
		return expiringValue{}.bulk(), s
	}
	return "+OK\r\n", expiringValue{present: true, value: o.args[2], expire: o.entryTime + o.ttl}
}

// isValidExpiringRead reports whether the reply to read o is possible in state s.
func isValidExpiringRead(s expiringValue, o *operation) bool {
	if o.reply == (expiringValue{}).bulk() {
		return !s.present || s.expire < o.high
	}
	return s.bulk() == o.reply && s.expire >= o.low
}

// recordClockOffset widens the known range of wall clock offsets to include m's. Lease reads extrapolate from the last
// tick using the monotonic clock, which drifts by up to 5% in the simulation.
func (w *world) recordClockOffset(m *machine) { w.recordOffset(m.clockOffset) }

func (w *world) recordOffset(millis int64) {
	const maxDrift = 20 // milliseconds, for a lease of 315 ms
	w.minClockOffset, w.maxClockOffset = min(w.minClockOffset, millis-maxDrift), max(w.maxClockOffset, millis+maxDrift)
}

// recordNodeTime adds the time of a node that ignores its wall clock, and so also extrapolates.
func (p *process) recordNodeTime() {
	if p.node == nil {
		return
	}
	if wall, isUsed := p.node.Time().At(p.monotonic(), p.wall()); isUsed {
		offset := time.Duration(wall - p.w.now - epoch*1e6)
		p.w.recordOffset(offset.Milliseconds())
		if len(p.node.Replicas()) > 0 {
			p.w.timeError = max(p.w.timeError, offset.Abs())
		}
	}
}

// maxWallMillis returns an upper bound on every wall clock of the run so far, in Unix milliseconds.
func (w *world) maxWallMillis() int64 { return epoch + w.now/1e6 + w.maxClockOffset }
