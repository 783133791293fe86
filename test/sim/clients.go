package sim

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// clients generates load and records every operation and its result.
//
// The keys are registers (SET, SET with GET, SET with NX), counters (INCRBY) and lists (APPEND). Each write carries a
// unique ID that is visible in its log entry, so the log shows which writes with an unknown outcome were applied, and
// that none was applied twice.
type clients struct {
	cachedBytes int // see Result.CachedBytes

	w       *world
	ops     []*operation
	byToken map[string]*operation
	stopped bool

	versions   map[version]string // the value observed for each version
	staleReads []*staleRead
}

type outcome uint8

const (
	pending  outcome = iota
	answered         // the reply is known
	unknown          // it may have been applied, or may still be
	rejected         // it was definitely not applied
)

// operation is one client command. If the leader is paused during a read, the read's call time is moved to the moment
// the leader resumes, so the result must be current as of then. This is stricter than linearizability, and exercises
// the lease check that follows the read.
type operation struct {
	layoutChanges int // in its partition, before it was logged
	id            int
	client        int
	key           string
	args          []string
	spec          *command.Spec // if nil, args is sent
	raw           [][]byte      // sent instead of args if spec is set
	write         bool
	call          int64
	ret           int64
	outcome       outcome
	reply         string
	timesLogged   int        // number of times it appears in the log
	index         uint64     // its position in the log
	partition     uint32     // the partition whose log contains it
	prev          *operation // the preceding write in the same pipeline
	routingKey    string     // a key in the partition that logs it; "" means key

	// Overrides for the history, which otherwise gets args and the raw reply.
	commands        [][]string
	guardKey, guard string                    // as in history.Operation
	decode          func(reply string) string // converts a non-error reply

	idempotent bool   // sent several times but executed once
	firstReply string // the first reply to any attempt

	// For expiring keys. Times are in Unix milliseconds.
	ttl       int64
	low, high int64 // bounds on the clock that a read may have used
	minTime   int64 // timestamp of the partition's newest entry at submission
	entryTime int64 // timestamp of the log entry

	lost bool // removed from the log by a cluster-wide power loss
}

func (o *operation) String() string {
	return fmt.Sprintf("%v (%d times in the log)", o.toHistory(), o.timesLogged)
}

// token returns the string that identifies a write in the log, or "".
func token(args [][]byte) string {
	switch name := strings.ToUpper(string(args[0])); {
	case len(args) >= 3 && (name == "SET" || name == "APPEND"):
		return strings.TrimRight(string(args[2]), ",")
	case len(args) == 3 && (name == "INCRBY" || name == "LPUSH" || name == "RPUSH"):
		return string(args[2])
	case len(args) == 4 && name == "HINCRBY":
		return string(args[3])
	case len(args) > 2 && name == "RINGKV.EXEC":
		return markIn(args[1])
	case len(args) == 5 && (name == "RINGKV.WRITE" || name == "RINGKV.DELETE"):
		return string(args[4])
	case len(args) > 2 && name == "RINGKV.WRITEONCE":
		return string(args[2])
	}
	return ""
}

const (
	clientCount = 5
	keyCount    = 12
)

func (c *clients) start() {
	for i := range clientCount {
		c.w.after(time.Duration(i)*time.Millisecond, nil, func() { c.next(i) })
	}
}

// next sends a client's next command, or a pipeline of two commands on one key.
func (c *clients) next(client int) {
	if c.stopped {
		return
	}
	random := c.w.clientRandom(client)
	scheduleNext := func() {
		c.w.after(between(random, time.Millisecond, 60*time.Millisecond), nil, func() { c.next(client) })
	}
	m := c.w.machines[random.IntN(len(c.w.machines))]
	n := random.IntN(keyCount)
	kind, write, pipelined := n%3, random.IntN(2) == 0, random.IntN(6) == 0
	if m.process == nil || m.process.node == nil {
		scheduleNext()
		return
	}
	var batch []*operation
	batch = append(batch, c.newKeyOp(client, n, kind, write, random.IntN(6)))
	if pipelined {
		second := c.newKeyOp(client, n, kind, true, random.IntN(6))
		if write {
			second.prev = batch[0]
		}
		batch = append(batch, second)
	}
	c.submit(m.process, batch, scheduleNext)
}

func (c *clients) newKeyOp(client, n, kind int, write bool, variant int) *operation {
	o := &operation{id: len(c.ops) + 1, client: client, write: write}
	id := strconv.Itoa(o.id)
	o.key = []string{"register", "counter", "list"}[kind] + strconv.Itoa(n)
	switch {
	case !write:
		o.args = []string{"GET", o.key}
	case kind == 1:
		o.args = []string{"INCRBY", o.key, id}
	case kind == 2:
		o.args = []string{"APPEND", o.key, id + ","}
	case variant == 0:
		o.args = []string{"SET", o.key, id, "NX"}
	case variant <= 2:
		o.args = []string{"SET", o.key, id, "GET"}
	default:
		o.args = []string{"SET", o.key, id}
	}
	c.ops = append(c.ops, o)
	if write {
		c.byToken[id] = o
	}
	return o
}

// submit sends batch to p as one pipeline. It calls done when all replies have arrived or the client times out.
func (c *clients) submit(p *process, batch []*operation, done func()) {
	calls := make([]*command.Call, len(batch))
	remaining, finished := len(batch), false
	for i, o := range batch {
		o.call = c.w.now
		spec, args := o.spec, o.raw
		if spec == nil {
			args = bytesOf(o.args)
			spec = catalog.Commands.Lookup(args[0])
		}
		calls[i] = command.NewCall(spec, args, 2)
		calls[i].OnComplete = func(call *command.Call) {
			if o.outcome == pending && !p.dead && !p.m.fs.Stopped() {
				o.low, o.high = max(o.low+c.w.minClockOffset, o.minTime), c.w.maxWallMillis() // clocks may have jumped since submission
				o.complete(c.w.now, string(call.Out.Buf))
				c.w.addToTrace(uint64(o.id), uint64(o.outcome))
				if remaining--; remaining == 0 && !finished {
					finished = true
					done()
				}
			}
		}
	}
	c.w.after(0, p, func() {
		if p.pauseInRead && !batch[0].write && len(c.w.leaderships(p)) > 0 {
			// Pause right after Submit reads the clock, when the lease is still valid.
			p.pauseInRead, p.pauseCountdown, p.pauseAfterClockRead = false, 1, true
			p.onResume = func() { batch[0].call = c.w.now }
		}
		p.submit(calls...)
	})
	// After a timeout the client moves on, but a late reply is still recorded.
	timeout := between(c.w.random("patience"), 200*time.Millisecond, 6*time.Second)
	c.w.after(timeout, nil, func() {
		if !finished {
			finished = true
			done()
		}
	})
}

func (o *operation) complete(now int64, reply string) {
	o.ret, o.reply = now, reply
	switch {
	case strings.HasPrefix(reply, "-UNKNOWNRESULT"):
		o.outcome = unknown
	case strings.HasPrefix(reply, "-"):
		o.outcome = rejected
	default:
		o.outcome = answered
		if o.decode != nil {
			o.reply = o.decode(reply)
		}
	}
}

// longestReplyGaps returns the longest interval between two successful replies for each kind of operation.
func (c *clients) longestReplyGaps() map[string]time.Duration {
	last, longest := map[string]int64{}, map[string]time.Duration{}
	answers := slices.DeleteFunc(slices.Clone(c.ops), func(o *operation) bool { return o.outcome != answered })
	slices.SortFunc(answers, func(a, b *operation) int { return cmp.Compare(a.ret, b.ret) })
	for _, o := range answers {
		kind := o.args[0]
		if at, seen := last[kind]; seen {
			longest[kind] = max(longest[kind], time.Duration(o.ret-at))
		}
		last[kind] = o.ret
	}
	return longest
}
