package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/replica"
)

// staleRead is a read of a key pair that any replica may serve. The result may be out of date, but it must match some
// prefix of the partition's log.
type staleRead struct {
	tag       string
	repliedAt int64            // time of the reply
	from      *replica.Replica // the replica that served it; nil if it was forwarded
	reply     string
	sum       int  // sum of the transfers visible in the reply
	final     bool // sent after convergence, so it must see every transfer
}

func (r *staleRead) String() string {
	return fmt.Sprintf("%.4f: LOOK %s on any replica -> %q", time.Duration(r.repliedAt).Seconds(), r.tag, r.reply)
}

// nextStaleRead reads a random key pair from any replica.
func (c *clients) nextStaleRead(_ int, random *rand.Rand, p *process, scheduleNext func()) {
	c.submitStaleRead(p, pairTag(random.IntN(pairCount)), false)
	scheduleNext()
}

// submitStaleRead submits a read of a key pair to p and records the result.
func (c *clients) submitStaleRead(p *process, tag string, last bool) {
	tx := new(command.Transaction)
	for _, name := range []string{"a", "b"} {
		args := bytesOf([]string{"GET", tag + name})
		tx.Add(catalog.Commands.Lookup(args[0]), args, 2)
	}
	spec, args := tx.Command(nil)
	call := command.NewCall(spec, args, 2)
	call.ReadAny = true
	read := &staleRead{tag: tag, final: last}
	c.w.after(0, p, func() {
		var here *replica.Replica
		if placement, ok := p.node.Placement(); ok { // other nodes may learn of a split before this one
			here = p.replicaOf(placement.Partition(p.node.Layout().Convert([]byte(tag))))
		}
		submitting := true
		call.OnComplete = func(call *command.Call) {
			if p.dead || p.m.fs.Stopped() || call.Out.IsError() {
				return
			}
			read.repliedAt, read.reply = c.w.now, string(call.Out.Buf)
			if submitting { // a synchronous reply comes from the local replica
				if read.from = here; here == nil || here.Status().State == cluster.ReplicaEmpty {
					c.w.fail("%s has no replica to serve the read from: %v", p.m.name, read)
				}
			}
			c.staleReads = append(c.staleReads, read)
		}
		p.submit(call)
		submitting = false
	})
}

// replicaOf returns the node's replica of a partition, or nil.
func (p *process) replicaOf(partition uint32) *replica.Replica {
	for _, r := range p.node.Replicas() {
		if r.Partition() == partition {
			return r
		}
	}
	return nil
}

// submitFinalStaleReads reads every pair from every node once the cluster has recovered and the load has stopped.
func (c *clients) submitFinalStaleReads() {
	if c.w.failure != nil || !slices.Contains(c.w.config.Loads, "any") {
		return
	}
	answered, requested := len(c.staleReads), 0
	for _, m := range c.w.machines {
		if m.running() == nil {
			continue
		}
		for i := range pairCount {
			c.submitStaleRead(m.process, pairTag(i), true)
			requested++
		}
	}
	c.w.runUntil(c.w.now + int64(5*time.Second))
	if answered = len(c.staleReads) - answered; answered != requested {
		c.w.fail("the cluster is healthy, but only %d of %d stale reads succeeded", answered, requested)
	}
}

// checkStaleReads verifies that every stale read saw both keys as of the same point in the log, that it saw no transfer
// submitted after the read returned, that no replica went back in time, and that the final reads saw every transfer.
func (c *clients) checkStaleReads() {
	transfers := map[string][]*operation{} // by tag, in log order
	for _, o := range c.ops {
		if o.args[0] == "TRANSFER" && o.timesLogged > 0 {
			transfers[o.key] = append(transfers[o.key], o)
		}
	}
	prefixLens := map[string]map[int]int{} // by tag and sum: the number of transfers in that prefix
	for i := range pairCount {
		tag := pairTag(i)
		c.w.sortByLog(transfers[tag])
		sum := 0
		prefixLens[tag] = map[int]int{0: 0}
		for n, o := range transfers[tag] {
			sum += o.id
			prefixLens[tag][sum] = n + 1
		}
	}
	newest := map[*replica.Replica]*operation{} // the latest transfer seen on each replica, in any pair
	for _, r := range c.staleReads {
		if !r.decode() {
			c.w.fail("a replica returned a partial transaction: %v", r)
			continue
		}
		if !c.w.oracle.sawAllEntries {
			continue
		}
		prefixLen, known := prefixLens[r.tag][r.sum]
		shown, missing := transfers[r.tag][:prefixLen], transfers[r.tag][prefixLen:]
		before := newest[r.from]
		switch {
		case !known:
			c.w.fail("a replica returned a value that was never written: %v", r)
		case prefixLen > 0 && shown[prefixLen-1].call > r.repliedAt:
			c.w.fail("a replica returned a write from the future: %v", r)
		case before != nil && len(missing) > 0 && !c.w.loggedAfter(missing[0], before):
			c.w.fail("a replica's reads went backwards: it returned the second of these, and now lacks the first:\n  %v\n  %v\n  %v",
				missing[0], before, r)
		case r.final && len(missing) > 0:
			c.w.fail("a caught-up replica returned transfer %d of %d: %v", prefixLen, len(transfers[r.tag]), r)
		}
		if prefixLen > 0 && r.from != nil && (before == nil || c.w.loggedAfter(shown[prefixLen-1], before)) {
			newest[r.from] = shown[prefixLen-1]
		}
	}
}

// decode sets r.sum from the reply and reports whether the two keys are consistent.
func (r *staleRead) decode() bool {
	if r.reply == "*2\r\n$-1\r\n$-1\r\n" {
		return true
	}
	words := strings.Fields(r.reply)
	if len(words) != 5 {
		return false
	}
	a, errA := strconv.Atoi(words[2])
	b, errB := strconv.Atoi(words[4])
	r.sum = a
	return errA == nil && errB == nil && a == -b
}
