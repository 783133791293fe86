package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/catalog"
	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/kv/ring"
)

// blockingLoad is the workload of blocking pops and the pushes that feed them. Every element is pushed once and every
// call has a unique timeout, so the log, as replayed by queueModel, shows which call popped which element. Each
// client's reply must match.
type waits struct {
	w      *world
	queues queues
	calls  []*wait
	pushes []*push
}

// blockingCall is one blocking command.
type wait struct {
	args    []string
	process *process
	sent    int64
	reply   string // "" until the reply arrives
	ends    bool   // it has a timeout or was unblocked
	left    bool   // the client disconnected before the reply
}

func (x *wait) String() string {
	return fmt.Sprintf("%.4f: %s on %s -> %q", time.Duration(x.sent).Seconds(), strings.Join(x.args, " "), x.process.m.name, x.reply)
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
func (c *clients) nextWaiting(client int, random *rand.Rand, p *process, again func()) {
	if client%3 == 0 {
		c.w.waits.push(client, random, p, again)
	} else {
		c.w.waits.wait(client, random, p, again)
	}
}

// push pushes an element to a shared queue or to a client's own queue if that is empty.
func (s *waits) push(client int, random *rand.Rand, p *process, again func()) {
	if random.IntN(2) == 0 {
		s.pushOwn(ownQueue(client+1+random.IntN(2)), p, again)
		return
	}
	queue := sharedList(random.IntN(sharedQueues))
	if random.IntN(3) == 0 {
		queue = sharedSet(random.IntN(sharedQueues))
	}
	s.pushTo(queue, random.IntN(2) == 0, p, again)
}

func (s *waits) pushOwn(queue string, p *process, done func()) {
	if p.node == nil || len(s.queues.of[queue]) > 0 {
		done()
		return
	}
	s.pushTo(queue, false, p, done)
}

func (s *waits) pushTo(queue string, left bool, p *process, done func()) {
	x := &push{element: fmt.Sprintf("%d-%d", len(s.pushes)%10, len(s.pushes))}
	s.pushes = append(s.pushes, x)
	args := []string{"RPUSH", queue, x.element}
	switch {
	case isSet(queue):
		args = []string{"ZADD", queue, scoreOf(x.element), x.element}
	case left:
		args[0] = "LPUSH"
	}
	s.w.clients.request(p, catalog.Commands.Lookup([]byte(args[0])), bytesOf(args), done, func(reply string) {
		x.reply = reply
		done()
	})
}

func (s *waits) wait(client int, random *rand.Rand, p *process, again func()) {
	x := &wait{process: p, sent: s.w.now}
	timeout := fmt.Sprintf("0e%d", len(s.calls)) // zero, so it blocks forever
	if random.IntN(4) == 0 {
		x.ends, timeout = true, fmt.Sprintf("%d.%03d%06d", random.IntN(3), random.IntN(1000), len(s.calls))
	}
	x.args = waitArgs(client, random, timeout)
	s.calls = append(s.calls, x)

	call := command.NewCall(catalog.Commands.Lookup([]byte(x.args[0])), bytesOf(x.args), 2)
	call.Client = new(command.Client)
	call.OnComplete = func(call *command.Call) {
		if !p.dead && !p.m.fs.Stopped() {
			x.reply = string(call.Out.Buf)
			s.w.note(uint64(s.w.now), uint64(len(x.reply)))
		}
	}
	s.w.after(0, p, func() { p.node.Submit([]*command.Call{call}) })
	if q := s.w.machines[random.IntN(len(s.w.machines))].process; x.args[1] == ownQueue(client) && q != nil {
		// Race a push with the call's check for an empty queue.
		s.w.after(between(random, 0, 10*time.Millisecond), nil, func() { s.pushOwn(ownQueue(client), q, func() {}) })
	}
	if end := between(random, 10*time.Millisecond, 4*time.Second); random.IntN(8) == 0 {
		leaves := random.IntN(2) == 0
		s.w.after(end, p, func() {
			if x.left = leaves && x.reply == ""; x.left {
				call.Client.Leave()
			} else if call.Client.Unblock() {
				x.ends = true
			}
		})
	}
	s.goOn(x, again)
}

// continueAfter calls scheduleNext once x has ended or its node has gone down.
func (s *waits) goOn(x *wait, again func()) {
	if x.reply != "" || x.left || x.process.dead {
		again()
		return
	}
	s.w.after(5*time.Millisecond, nil, func() { s.goOn(x, again) })
}

// blockingArgs returns a random blocking command on one or more queues, which may be in different partitions.
func waitArgs(client int, random *rand.Rand, timeout string) []string {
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
func (s *waits) check() {
	got := map[string]*wait{}
	for _, x := range s.calls {
		s.checkReply(x)
		if x.reply == "" && !x.left && !x.process.dead {
			s.checkWaiting(x)
		}
		for _, e := range elementsIn(x.reply) {
			if got[e] != nil {
				s.w.fail("an element was handed out twice:\n  %v\n  %v", got[e], x)
			}
			got[e] = x
		}
	}
	if !s.w.oracle.whole {
		return
	}
	for _, x := range s.pushes {
		if times := s.queues.pushed[x.element]; times > 1 || times == 0 && strings.HasPrefix(x.reply, ":") {
			s.w.fail("the element %s, whose push was answered %q, is in the log %d times", x.element, x.reply, times)
		}
	}
	for key, elements := range s.queues.of {
		if n := s.length(key); n != len(elements) {
			s.w.fail("%s has %d elements, and the log says %d: %q", key, n, len(elements), elements)
		}
	}
}

// loggedReplies returns the replies that the log implies for x, or nil if the oracle missed entries.
func (s *waits) took(x *wait) []string {
	if !s.w.oracle.whole {
		return nil
	}
	return s.queues.took[timeoutOf(x.args)]
}

// checkReply compares a call's reply with the log.
func (s *waits) checkReply(x *wait) {
	took := s.took(x)
	switch {
	case len(took) > 1:
		s.w.fail("a call took elements %d times, %q: %v", len(took), took, x)
	case !s.w.oracle.whole || x.reply == "" || x.left || strings.HasPrefix(x.reply, "-UNKNOWNRESULT"):
		// There is nothing to compare: the log is incomplete or the client does not know the outcome.
	case len(elementsIn(x.reply)) == 0 && len(took) == 1:
		s.w.fail("an element is lost: a call took %q: %v", took, x)
	case len(elementsIn(x.reply)) > 0 && (len(took) == 0 || took[0] != x.reply):
		s.w.fail("a call took %q by the log, and was told otherwise: %v", took, x)
	}
}

// checkWaiting verifies that a call that is still blocked has reason to be.
func (s *waits) checkWaiting(x *wait) {
	switch {
	case x.ends:
		s.w.fail("a call waits on after its time: %v", x)
	case len(s.took(x)) > 0:
		s.w.fail("a call took an element, and its client waits on: %v", x)
	}
	spec := catalog.Commands.Lookup([]byte(x.args[0]))
	for _, k := range spec.KeyArgs(bytesOf(x.args)) {
		if key := x.args[k.Index]; k.Flags&command.KeyDelete != 0 && s.length(key) > 0 {
			s.w.fail("a call waits beside %d elements of %s: %v", s.length(key), key, x)
		}
	}
}

// length returns the length of a queue on the first running replica of its partition.
func (s *waits) length(key string) int {
	partition, name := s.w.partitionOf(key), "LLEN"
	if isSet(key) {
		name = "ZCARD"
	}
	i := slices.IndexFunc(s.w.machines, func(m *machine) bool { return m.running() != nil && m.process.replicaOf(partition) != nil })
	if i < 0 {
		s.w.fail("nobody has partition %d", partition)
		return 0
	}
	call := command.NewCall(catalog.Commands.Lookup([]byte(name)), bytesOf([]string{name, key}), 2)
	st := s.w.machines[i].process.replicaOf(partition).Store()
	call.Splits = st.Splits()
	new(command.Contexts).Read(call, st, 0, partition, uint32(s.w.config.Partitions), ring.Spread)
	n, err := strconv.Atoi(strings.Trim(string(call.Out.Buf), ":\r\n"))
	if err != nil {
		s.w.fail("%s %s is answered %q", name, key, call.Out.Buf)
	}
	return n
}

// successfulPops returns the number of calls that returned elements.
func (s *waits) handedOut() (n int) {
	for _, x := range s.calls {
		if len(elementsIn(x.reply)) > 0 {
			n++
		}
	}
	return n
}
