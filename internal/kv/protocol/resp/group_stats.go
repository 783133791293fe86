package resp

import (
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// recordSlow adds a call to the slow log and the latency monitor if it reached their thresholds.
func (c *conn) recordSlow(call *command.Call, elapsed time.Duration) {
	if call.Spec == nil {
		return // the call was superseded; see replaceReply
	}
	s := c.server
	if s.slowlog.isSlow(elapsed) {
		args := call.Args
		if call.Spec == execSpec || call.Spec == watchSpec {
			args = [][]byte{[]byte(call.Spec.Name)}
		}
		s.slowlog.add(c, args, elapsed)
	}
	if s.latency.isSlow(elapsed) {
		s.latency.add(call.Spec, elapsed)
	}
}

// recordGroupStats adds the group to the statistics.
func (c *conn) recordGroupStats() {
	now := time.Now()
	elapsed := now.Sub(c.readAt)
	if g := &c.group; !g.waited {
		// The calls executed together, so each gets an equal share of the time.
		share := now.Sub(c.groupStart) / time.Duration(max(g.size, 1))
		if s := c.server; s.slowlog.isSlow(share) || s.latency.isSlow(share) {
			for _, call := range c.calls[:g.size] {
				if call.Spec != nil {
					c.recordSlow(call, share)
				}
			}
		}
	}
	c.groupStart = now
	run := statsBatch{shard: c.shard, took: elapsed}
	for _, call := range c.calls[:c.group.size] {
		if call.Out.IsError() {
			c.server.stats.countError(call.Out.Buf)
		}
		run.add(call.Spec, call.Out.Buf)
	}
	run.flush()
}
