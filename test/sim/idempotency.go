package sim

import (
	"fmt"
	"github.com/ringkv/ringkv/internal/kv/commands/operations"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"
)

// idempotentKeys is the number of counters that are incremented with idempotency keys.
const idempotentKeys = 2

// nextIdempotentWrite reads a counter or increments it with an idempotency key. The increment is sent repeatedly to
// random nodes, possibly while an earlier attempt is in flight. The history records one increment, whatever happens to
// the attempts.
func (c *clients) nextIdempotentWrite(client int, random *rand.Rand, p *process, scheduleNext func()) {
	key := "once" + strconv.Itoa(random.IntN(idempotentKeys))
	if random.IntN(3) == 0 {
		o := c.newOp(client, key, "GET", false)
		o.args = o.args[:2]
		c.submit(p, []*operation{o}, scheduleNext)
		return
	}
	o := c.newOp(client, key, "ONCE", true)
	o.call = c.w.now
	o.commands = [][]string{{"INCRBY", key, o.args[2]}}
	ops := []operations.Op{{Kind: operations.OpIncrement, Key: []byte(key), Delta: int64(o.id)}}
	o.spec, o.raw = operations.WriteArgs(ops, false, operations.NewIdempotency("once "+o.args[2], ops, false))
	c.byToken[token(o.raw)] = o
	o.idempotent = true
	c.attempt(o, random, 1+random.IntN(4), scheduleNext)
}

// attempt sends o to a random node and retries after a delay until it succeeds or has been sent the given number of
// times. It sometimes resends a write that has already succeeded.
func (c *clients) attempt(o *operation, random *rand.Rand, times int, done func()) {
	if p := c.w.machines[random.IntN(len(c.w.machines))].process; p != nil && p.node != nil {
		c.request(p, o.spec, o.raw, func() {}, func(reply string) { c.recordAttemptReply(o, reply) })
	}
	c.w.after(between(random, 5*time.Millisecond, 300*time.Millisecond)<<random.IntN(5), nil, func() {
		if times > 1 && !c.stopped && (o.outcome == pending || random.IntN(2) == 0) {
			c.attempt(o, random, times-1, done)
		} else {
			done()
		}
	})
}

// recordAttemptReply records the reply to one attempt of an idempotent write. All successful replies must be identical,
// including the version. An error only means that this attempt had no effect or an unknown outcome.
func (c *clients) recordAttemptReply(o *operation, reply string) {
	switch {
	case strings.HasPrefix(reply, "-KEYREUSED"):
		c.w.fail("a resent write with an idempotency key returned %q: %v", reply, o)
	case strings.HasPrefix(reply, "-"):
	case o.outcome == pending:
		o.firstReply = reply
		o.complete(c.w.now, c.toIntegerReply(o, reply))
		c.w.addToTrace(uint64(o.id), uint64(o.outcome))
	case o.firstReply != reply:
		c.w.fail("a write with an idempotency key returned %q and then %q: %v", o.firstReply, reply, o)
	}
}

// toIntegerReply converts the reply to an increment into the reply that INCRBY would give.
func (c *clients) toIntegerReply(o *operation, reply string) string {
	results, err := operations.DecodeResults([]byte(reply))
	if err != nil || len(results) != 1 || results[0].Status != operations.OpDone {
		c.w.fail("an increment returned %q: %v", reply, o)
		return reply
	}
	return fmt.Sprintf(":%s\r\n", results[0].Value)
}
