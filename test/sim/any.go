package sim

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/replica"
)

// staleRead is a read of a key pair that any replica may serve. The result may be out of date, but it must match some
// prefix of the partition's log.
type anyRead struct {
	tag   string
	at    int64            // time of the reply
	from  *replica.Replica // the replica that served it; nil if it was forwarded
	reply string
	sum   int  // sum of the transfers visible in the reply
	last  bool // sent after convergence, so it must see every transfer
}

func (r *anyRead) String() string {
	return fmt.Sprintf("%.4f: LOOK %s on any replica -> %q", time.Duration(r.at).Seconds(), r.tag, r.reply)
}

// nextStaleRead reads a random key pair from any replica.
func (c *clients) nextAny(_ int, random *rand.Rand, p *process, again func()) {
	c.lookAnywhere(p, pairTag(random.IntN(pairCount)), false)
	again()
}

// submitStaleRead submits a read of a key pair to p and records the result.
func (c *clients) lookAnywhere(p *process, tag string, last bool) {
	tx := new(command.Transaction)
	for _, name := range []string{"a", "b"} {
		args := bytesOf([]string{"GET", tag + name})
		tx.Add(catalog.Commands.Lookup(args[0]), args, 2)
	}
	spec, args := tx.Command(nil)
	call := command.NewCall(spec, args, 2)
	call.ReadAny = true
	read := &anyRead{tag: tag, last: last}
	c.w.after(0, p, func() {
		var here *replica.Replica
		if placement, ok := p.node.Placement(); ok { // other nodes may learn of a split before this one
			here = p.replicaOf(placement.Partition([]byte(tag)))
		}
		submitting := true
		call.OnComplete = func(call *command.Call) {
			if p.dead || p.m.fs.Stopped() || call.Out.IsError() {
				return
			}
			read.at, read.reply = c.w.now, string(call.Out.Buf)
			if submitting { // a synchronous reply comes from the local replica
				if read.from = here; here == nil || here.Status().State == cluster.ReplicaEmpty {
					c.w.fail("%s has no copy that it could answer from: %v", p.m.name, read)
				}
			}
			c.anyReads = append(c.anyReads, read)
		}
		p.node.Submit([]*command.Call{call})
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
func (c *clients) lookAtLast() {
	if c.w.failure != nil || !slices.Contains(c.w.config.Loads, "any") {
		return
	}
	answered, asked := len(c.anyReads), 0
	for _, m := range c.w.machines {
		if m.running() == nil {
			continue
		}
		for i := range pairCount {
			c.lookAnywhere(m.process, pairTag(i), true)
			asked++
		}
	}
	c.w.runUntil(c.w.now + int64(5*time.Second))
	if answered = len(c.anyReads) - answered; answered != asked {
		c.w.fail("all is well, but %d of %d reads that any replica may answer are answered", answered, asked)
	}
}

// checkStaleReads verifies that every stale read saw both keys as of the same point in the log, that it saw no transfer
// submitted after the read returned, that no replica went back in time, and that the final reads saw every transfer.
func (c *clients) checkAny() {
	shows := map[string][]*operation{} // by tag, in log order
	for _, o := range c.ops {
		if o.args[0] == "TRANSFER" && o.landed > 0 {
			shows[o.key] = append(shows[o.key], o)
		}
	}
	places := map[string]map[int]int{} // by tag and sum: the number of transfers in that prefix
	for i := range pairCount {
		tag := pairTag(i)
		slices.SortFunc(shows[tag], func(a, b *operation) int { return cmp.Or(cmp.Compare(a.log, b.log), cmp.Compare(a.index, b.index)) })
		sum := 0
		places[tag] = map[int]int{0: 0}
		for n, o := range shows[tag] {
			sum += o.id
			places[tag][sum] = n + 1
		}
	}
	newest := map[*replica.Replica]*operation{} // the latest transfer seen on each replica, in any pair
	for _, r := range c.anyReads {
		if !r.decode() {
			c.w.fail("any replica may be behind, but not in between: %v", r)
			continue
		}
		if !c.w.oracle.whole {
			continue
		}
		place, known := places[r.tag][r.sum]
		shown, missing := shows[r.tag][:place], shows[r.tag][place:]
		before := newest[r.from]
		switch {
		case !known:
			c.w.fail("a replica shows what was never there: %v", r)
		case place > 0 && shown[place-1].call > r.at:
			c.w.fail("a replica shows what was only asked for later: %v", r)
		case before != nil && len(missing) > 0 && !missing[0].isBehind(before):
			c.w.fail("a replica goes back: it has shown the second of these, and now not the first:\n  %v\n  %v\n  %v", missing[0], before, r)
		case r.last && len(missing) > 0:
			c.w.fail("a replica that has nothing to wait for shows transfer %d of %d: %v", place, len(shows[r.tag]), r)
		}
		if place > 0 && r.from != nil && (before == nil || shown[place-1].isBehind(before)) {
			newest[r.from] = shown[place-1]
		}
	}
}

// decode sets r.sum from the reply and reports whether the two keys are consistent.
func (r *anyRead) decode() bool {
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
