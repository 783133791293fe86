package sim

import (
	"math/rand/v2"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/catalog"
)

// Expiring keys are checked against the simulated clocks. A write uses the timestamp of its log entry, which the oracle
// sees, so its expiry time is known to the millisecond. A read uses the clock of the leader that serves it. That clock
// lies between the slowest and the fastest clock of the run, and is never earlier than a log entry.

// expiringKeys is the number of keys that are written with a TTL.
const expiringKeys = 3

// nextExpiry reads a key or sets it with a TTL, sometimes with NX.
func (c *clients) nextExpiry(client int, random *rand.Rand, p *process, again func()) {
	key := "expiring" + strconv.Itoa(random.IntN(expiringKeys))
	if random.IntN(2) == 0 {
		o := c.add(client, key, "PEEK", false)
		o.raw = bytesOf([]string{"GET", key})
		c.submitTimed(p, o, again)
		return
	}
	o := c.add(client, key, "LEND", true)
	o.ttl = 1 + random.Int64N(2000)<<random.IntN(3)
	o.raw = bytesOf([]string{"SET", key, o.args[2], "PX", strconv.FormatInt(o.ttl, 10)})
	if random.IntN(2) == 0 {
		o.args[0] = "LENDFIRST"
		o.raw = append(o.raw, []byte("NX"))
	}
	c.submitTimed(p, o, again)
}

// submitTimed submits an operation on an expiring key.
func (c *clients) submitTimed(p *process, o *operation, done func()) {
	o.spec = catalog.Commands.Lookup(o.raw[0])
	o.low = epoch + c.w.now/1e6
	o.floor = c.w.oracle.times[c.w.partitionOf(o.key)]
	c.submit(p, []*operation{o}, done)
}

// expiringSetStep is the model of SET with a TTL.
func lendStep(s state, o *operation) (reply string, next state) {
	if o.args[0] == "LENDFIRST" && s.present && s.expire >= o.stamp {
		return state{}.bulk(), s
	}
	return "+OK\r\n", state{present: true, value: o.args[2], expire: o.stamp + o.ttl}
}

// isValidExpiringRead reports whether the reply to read o is possible in state s.
func mayShow(s state, o *operation) bool {
	if o.reply == (state{}).bulk() {
		return !s.present || s.expire < o.high
	}
	return s.bulk() == o.reply && s.expire >= o.low
}

// recordClockOffset widens the known range of wall clock offsets to include m's. Lease reads extrapolate from the last
// tick using the monotonic clock, which drifts by up to 5% in the simulation.
func (w *world) noteClock(m *machine) {
	const reckoning = 20 // milliseconds, for a lease of 315 ms
	w.slowest, w.fastest = min(w.slowest, m.wall-reckoning), max(w.fastest, m.wall+reckoning)
}

// maxWallMillis returns an upper bound on every wall clock of the run so far, in Unix milliseconds.
func (w *world) latest() int64 { return epoch + w.now/1e6 + w.fastest }
