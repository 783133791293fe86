package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// blockingLoad is the workload of blocking pops and the pushes that feed them. Every element is pushed once and every
// call has a unique timeout, so the log, as replayed by queueModel, shows which call popped which element. Each
// client's reply must match.
type blockingLoad struct {
	w      *world
	queues queueModel
	calls  []*blockingCall
	pushes []*push
}

// blockingCall is one blocking command.
type blockingCall struct {
	args      []string
	process   *process
	sent      int64
	reply     string // "" until the reply arrives
	mustEnd   bool   // it has a timeout or was unblocked
	abandoned bool   // the client disconnected before the reply
}

func (c *blockingCall) String() string {
	return fmt.Sprintf("%.4f: %s on %s -> %q", time.Duration(c.sent).Seconds(), strings.Join(c.args, " "), c.process.m.name, c.reply)
}

// push is one pushed element and the reply to the push.
type push struct {
	element string
	reply   string
}

// sharedQueues is the number of lists, and of sorted sets, that all clients block on.
const sharedQueues = 3

func sharedList(i int) string { return "queue" + strconv.Itoa(i) }
func sharedSet(i int) string  { return "ranking" + strconv.Itoa(i) }
func isSet(queue string) bool { return strings.HasPrefix(queue, "ranking") }

// ownQueue returns a queue that only one client blocks on. No other client pops from it and it holds one element at a
// time, so nothing masks a lost wakeup.
func ownQueue(client int) string { return "own" + strconv.Itoa(client) }

// nextBlocking runs a push or a blocking pop, depending on the client.
func (c *clients) nextBlocking(client int, random *rand.Rand, p *process, scheduleNext func()) {
	if client%3 == 0 {
		c.w.blocking.push(client, random, p, scheduleNext)
	} else {
		c.w.blocking.wait(client, random, p, scheduleNext)
	}
}

// push pushes an element to a shared queue or to a client's own queue if that is empty.
func (b *blockingLoad) push(client int, random *rand.Rand, p *process, scheduleNext func()) {
	if random.IntN(2) == 0 {
		b.pushOwn(ownQueue(client+1+random.IntN(2)), p, scheduleNext)
		return
	}
	queue := sharedList(random.IntN(sharedQueues))
	if random.IntN(3) == 0 {
		queue = sharedSet(random.IntN(sharedQueues))
	}
	b.pushTo(queue, random.IntN(2) == 0, p, scheduleNext)
}

func (b *blockingLoad) pushOwn(queue string, p *process, done func()) {
	if p.node == nil || len(b.queues.elements[queue]) > 0 {
		done()
		return
	}
	b.pushTo(queue, false, p, done)
}

func (b *blockingLoad) pushTo(queue string, left bool, p *process, done func()) {
	x := &push{element: fmt.Sprintf("%d-%d", len(b.pushes)%10, len(b.pushes))}
	b.pushes = append(b.pushes, x)
	args := []string{"RPUSH", queue, x.element}
	switch {
	case isSet(queue):
		args = []string{"ZADD", queue, scoreOf(x.element), x.element}
	case left:
		args[0] = "LPUSH"
	}
	b.w.clients.request(p, catalog.Commands.Lookup([]byte(args[0])), bytesOf(args), done, func(reply string) {
		x.reply = reply
		done()
	})
}

func (b *blockingLoad) wait(client int, random *rand.Rand, p *process, scheduleNext func()) {
	x := &blockingCall{process: p, sent: b.w.now}
	timeout := fmt.Sprintf("0e%d", len(b.calls)) // zero, so it blocks forever
	if random.IntN(4) == 0 {
		x.mustEnd, timeout = true, fmt.Sprintf("%d.%03d%06d", random.IntN(3), random.IntN(1000), len(b.calls))
	}
	x.args = blockingArgs(client, random, timeout)
	b.calls = append(b.calls, x)

	call := command.NewCall(catalog.Commands.Lookup([]byte(x.args[0])), bytesOf(x.args), 2)
	call.Client = new(command.Client)
	call.OnComplete = func(call *command.Call) {
		if !p.dead && !p.m.fs.Stopped() {
			x.reply = string(call.Out.Buf)
			b.w.addToTrace(uint64(b.w.now), uint64(len(x.reply)))
		}
	}
	b.w.after(0, p, func() { p.submit(call) })
	if q := b.w.machines[random.IntN(len(b.w.machines))].process; x.args[1] == ownQueue(client) && q != nil {
		// Race a push with the call's check for an empty queue.
		b.w.after(between(random, 0, 10*time.Millisecond), nil, func() { b.pushOwn(ownQueue(client), q, func() {}) })
	}
	if end := between(random, 10*time.Millisecond, 4*time.Second); random.IntN(8) == 0 {
		leaves := random.IntN(2) == 0
		b.w.after(end, p, func() {
			if x.abandoned = leaves && x.reply == ""; x.abandoned {
				call.Client.Disconnect()
			} else if call.Client.Unblock() {
				x.mustEnd = true
			}
		})
	}
	b.continueAfter(x, scheduleNext)
}

// continueAfter calls scheduleNext once x has ended or its node has gone down.
func (b *blockingLoad) continueAfter(x *blockingCall, scheduleNext func()) {
	if x.reply != "" || x.abandoned || x.process.dead {
		scheduleNext()
		return
	}
	b.w.after(5*time.Millisecond, nil, func() { b.continueAfter(x, scheduleNext) })
}

// blockingArgs returns a random blocking command on one or more queues, which may be in different partitions.
func blockingArgs(client int, random *rand.Rand, timeout string) []string {
	i, side := random.IntN(sharedQueues), []string{"LEFT", "RIGHT"}[random.IntN(2)]
	switch random.IntN(8) {
	case 0:
		return []string{"BRPOP", sharedList(i), timeout}
	case 1:
		return []string{"BLPOP", sharedList(i), ownQueue(client), sharedList((i + 1) % sharedQueues), timeout}
	case 2:
		return []string{"BLMOVE", sharedList(i), "{" + sharedList(i) + "}taken", side, "LEFT", timeout}
	case 3:
		return []string{"BLMPOP", timeout, "2", sharedList(i), sharedList((i + 1) % sharedQueues), side, "COUNT", "2"}
	case 4:
		return []string{"BZPOPMIN", sharedSet(i), sharedSet((i + 1) % sharedQueues), timeout}
	}
	return []string{"BLPOP", ownQueue(client), timeout}
}

// timeoutOf returns the timeout argument, which identifies a call.
func timeoutOf(args []string) string {
	if args[0] == "BLMPOP" {
		return args[1]
	}
	return args[len(args)-1]
}

// check accounts for every element once the cluster has recovered and the load has stopped.
func (b *blockingLoad) check() {
	got := map[string]*blockingCall{}
	for _, x := range b.calls {
		b.checkReply(x)
		if x.reply == "" && !x.abandoned && !x.process.dead {
			b.checkWaiting(x)
		}
		for _, e := range elementsIn(x.reply) {
			if got[e] != nil {
				b.w.fail("an element was popped twice:\n  %v\n  %v", got[e], x)
			}
			got[e] = x
		}
	}
	if !b.w.oracle.sawAllEntries {
		return
	}
	for _, x := range b.pushes {
		if times := b.queues.pushed[x.element]; times > 1 || times == 0 && strings.HasPrefix(x.reply, ":") {
			b.w.fail("the element %s, whose push returned %q, is in the log %d times", x.element, x.reply, times)
		}
	}
	for key, elements := range b.queues.elements {
		if n := b.length(key); n != len(elements) {
			b.w.fail("%s has %d elements, but the log implies %d: %q", key, n, len(elements), elements)
		}
	}
}

// loggedReplies returns the replies that the log implies for x, or nil if the oracle missed entries.
func (b *blockingLoad) loggedReplies(x *blockingCall) []string {
	if !b.w.oracle.sawAllEntries {
		return nil
	}
	return b.queues.popReplies[timeoutOf(x.args)]
}

// checkReply compares a call's reply with the log.
func (b *blockingLoad) checkReply(x *blockingCall) {
	took := b.loggedReplies(x)
	switch {
	case len(took) > 1:
		b.w.fail("a call popped elements %d times, %q: %v", len(took), took, x)
	case !b.w.oracle.sawAllEntries || x.reply == "" || x.abandoned || strings.HasPrefix(x.reply, "-UNKNOWNRESULT"):
		// There is nothing to compare: the log is incomplete or the client does not know the outcome.
	case len(elementsIn(x.reply)) == 0 && len(took) == 1:
		b.w.fail("an element is lost: a call popped %q: %v", took, x)
	case len(elementsIn(x.reply)) > 0 && (len(took) == 0 || took[0] != x.reply):
		b.w.fail("a call popped %q according to the log, but got a different reply: %v", took, x)
	}
}

// checkWaiting verifies that a call that is still blocked has reason to be.
func (b *blockingLoad) checkWaiting(x *blockingCall) {
	switch {
	case x.mustEnd:
		b.w.fail("a call is still blocked after its timeout: %v", x)
	case len(b.loggedReplies(x)) > 0:
		b.w.fail("a call popped an element, but its client is still blocked: %v", x)
	}
	spec := catalog.Commands.Lookup([]byte(x.args[0]))
	for _, k := range spec.KeyArgs(bytesOf(x.args)) {
		if key := x.args[k.Index]; k.Flags&command.KeyDelete != 0 && b.length(key) > 0 {
			b.w.fail("a call is blocked although there are %d elements in %s: %v", b.length(key), key, x)
		}
	}
}

// length returns the length of a queue on the first running replica of its partition.
func (b *blockingLoad) length(key string) int {
	partition, name := b.w.partitionOf(key), "LLEN"
	if isSet(key) {
		name = "ZCARD"
	}
	i := slices.IndexFunc(b.w.machines, func(m *machine) bool { return m.running() != nil && m.process.replicaOf(partition) != nil })
	if i < 0 {
		b.w.fail("no node has partition %d", partition)
		return 0
	}
	call := command.NewCall(catalog.Commands.Lookup([]byte(name)), [][]byte{[]byte(name), b.w.layouts.stored(key)}, 2)
	b.w.machines[i].process.replicaOf(partition).State().View(func(st *store.Store) {
		call.Extent = st.Slots.Extent()
		new(command.ContextPool).Read(call, st, 0, partition, uint32(b.w.config.Partitions), ring.Spread)
	})
	n, err := strconv.Atoi(strings.Trim(string(call.Out.Buf), ":\r\n"))
	if err != nil {
		b.w.fail("%s %s returned %q", name, key, call.Out.Buf)
	}
	return n
}

// successfulPops returns the number of calls that returned elements.
func (b *blockingLoad) successfulPops() (n int) {
	for _, x := range b.calls {
		if len(elementsIn(x.reply)) > 0 {
			n++
		}
	}
	return n
}
