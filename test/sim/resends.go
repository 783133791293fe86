package sim

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/respclient"
)

// resendLoad checks that ringkv never runs a write twice, nor one that was still waiting when its client left; see Config.Resends.
//
// Its clients time out, hang up and send their requests again. Each attempt at a write adds 1 to a counter of its own, which is a member
// of one or two sorted sets. So the final values show exactly how often each attempt ran, and the log shows when it was proposed.
type resendLoad struct {
	w      *world
	writes []*attemptedWrite
	// troubledAt lists the times at which a node could not reach another one that was running.
	troubledAt []int64
	// lockedAfter has a lower bound for the time of the latest lock of each transaction.
	lockedAfter map[string]int64
	seenLocks   map[heldLock]bool
	result      ResendResult
}

// heldLock is a transaction's lock on one key.
type heldLock struct{ txn, key string }

// ResendResult counts what the clients of Config.Resends have met.
type ResendResult struct {
	Writes, Swaps int
	// Abandoned writes had no reply when their client hung up. Withdrawn counts those that did not run while all links worked.
	Abandoned, Withdrawn int
}

// attemptedWrite is one attempt at a command, a transaction or a script.
type attemptedWrite struct {
	id      int
	keys    []string
	outcome outcome
	reply   string
	sentAt  int64
	// leftAt is when the client hung up, or 0. nodeSurvived is set if its node still ran at withdrawnBy.
	leftAt       int64
	withdrawnBy  int64
	nodeSurvived bool
	// proposedAfter is a lower bound for the time at which the write was proposed, or its commit began.
	proposedAfter int64
	ran           map[string]int // by key
}

func (a *attemptedWrite) String() string {
	return fmt.Sprintf("write %d of %v, sent at %v, left at %v, reply %q, ran %v",
		a.id, a.keys, time.Duration(a.sentAt), time.Duration(a.leftAt), a.reply, a.ran)
}

const (
	resendClients = 8
	resendKeys    = 6
	// maxResends is the default of go-redis.
	maxResends = 3
	// withdrawalTime is how long a node may take to withdraw a write from another one.
	withdrawalTime = 50 * time.Millisecond
	// throttledDelay is added beside a throttled node. Both searches of the client's node can wait for a slice, and so can the other node.
	throttledDelay = 3 * cpuPeriod
	// incrementScript discovers its second key.
	incrementScript = "redis.call('ZINCRBY', ARGV[3], ARGV[1], ARGV[2]) return redis.call('ZINCRBY', KEYS[1], ARGV[1], ARGV[2])"
)

// loggedIncrement matches the increment and the member in the encoding of a command.
var loggedIncrement = regexp.MustCompile(`(?s)\x011.try(\d+)`)

func resendKey(n int) string { return "exact" + strconv.Itoa(n%resendKeys) }

func (l *resendLoad) newClient(name string) *libraryClient {
	return &libraryClient{w: l.w, random: l.w.random("library " + name)}
}

func (l *resendLoad) start() {
	for i := range resendClients {
		c := l.newClient(strconv.Itoa(i))
		l.w.after(time.Duration(i)*time.Millisecond, nil, func() { l.send(c, c.random.Uint32(), 0) })
	}
	l.swap(l.newClient("swaps"))
	l.overload()
	l.watchLinks()
}

// send makes an attempt at the request that a random number describes.
func (l *resendLoad) send(c *libraryClient, request uint32, resends int) {
	w := l.w
	if w.clients.stopped {
		return
	}
	commands, writes := l.build(int(request))
	c.do(commands, between(c.random, 60*time.Millisecond, 1500*time.Millisecond), func(r exchangeResult) {
		again := false
		for i, a := range writes {
			if a != nil {
				l.record(a, r, i)
				again = again || a.outcome == pending || strings.HasPrefix(a.reply, command.ClusterDown)
			}
		}
		if again && resends < maxResends {
			w.after(8*time.Millisecond<<resends, nil, func() { l.send(c, request, resends+1) })
		} else {
			w.after(between(c.random, time.Millisecond, 60*time.Millisecond), nil, func() { l.send(c, c.random.Uint32(), 0) })
		}
	})
}

// build returns a pipeline, and for each command the write whose outcome its reply tells, or nil.
func (l *resendLoad) build(request int) (commands [][]string, writes []*attemptedWrite) {
	add := func(a *attemptedWrite, args ...string) { commands, writes = append(commands, args), append(writes, a) }
	newWrite := func(keys ...string) (a *attemptedWrite, member string) {
		a = &attemptedWrite{id: len(l.writes), keys: keys, sentAt: l.w.now, ran: map[string]int{}}
		l.writes = append(l.writes, a)
		return a, "try" + strconv.Itoa(a.id)
	}
	first, second := resendKey(request>>8), resendKey(request>>8+1+request>>16%(resendKeys-1))
	add(nil, "SELECT", strconv.Itoa(request>>4%3/2))
	switch request % 5 {
	case 0:
		a, member := newWrite(first, second)
		add(nil, "MULTI")
		add(nil, "ZINCRBY", first, "1", member)
		add(nil, "ZINCRBY", second, "1", member)
		add(a, "EXEC")
	case 1:
		a, member := newWrite(first, second)
		add(a, "EVAL", incrementScript, "1", first, "1", member, second)
	case 2:
		for _, key := range []string{first, second, first} {
			a, member := newWrite(key)
			add(a, "ZINCRBY", key, "1", member)
		}
	default:
		a, member := newWrite(first)
		add(a, "ZINCRBY", first, "1", member)
	}
	return commands, writes
}

// record notes the outcome of a write, which is told by reply i.
func (l *resendLoad) record(a *attemptedWrite, r exchangeResult, i int) {
	switch {
	case r.node == nil:
		a.outcome = rejected
	case i >= len(r.replies):
		a.leftAt = l.w.now
		a.withdrawnBy = a.leftAt + int64(withdrawalTime)
		l.w.after(withdrawalTime, nil, func() { l.awaitWithdrawal(a, r.node) })
	case r.replies[i].Err() == nil:
		a.outcome = answered
	default:
		a.outcome, a.reply = rejected, string(r.replies[i].Text)
		if strings.HasPrefix(a.reply, command.UnknownResult) {
			a.outcome = unknown
		}
	}
}

// awaitWithdrawal extends the time for a withdrawal if a node has had to wait for its CPU, and then notes whether p has survived.
func (l *resendLoad) awaitWithdrawal(a *attemptedWrite, p *process) {
	note := func() { a.nodeSurvived = !p.dead && !p.m.fs.Stopped() }
	wasThrottled := func(m *machine) bool { return m.throttledUntil+int64(cpuPeriod) > a.leftAt }
	if !slices.ContainsFunc(l.w.machines, wasThrottled) {
		note()
		return
	}
	a.withdrawnBy += int64(throttledDelay)
	l.w.after(throttledDelay, nil, note)
}

// swap keeps swapping database 1, in which a third of the requests run, with database 2.
func (l *resendLoad) swap(c *libraryClient) {
	if l.w.clients.stopped {
		return
	}
	c.do([][]string{{"SWAPDB", "1", "2"}}, 10*time.Second, func(r exchangeResult) {
		if len(r.replies) > 0 && r.replies[0].Err() == nil {
			l.result.Swaps++
		}
		l.w.after(between(c.random, 100*time.Millisecond, 2*time.Second), nil, func() { l.swap(c) })
	})
}

// overload slows all disks now and then, so that writes and locks wait for longer than the clients do.
func (l *resendLoad) overload() {
	w, random := l.w, l.w.random("overload")
	setSlowdown := func(n int64) {
		for _, m := range w.machines {
			m.diskSlowdown = n
		}
	}
	w.after(between(random, time.Second, 6*time.Second), nil, func() {
		if w.now < int64(w.config.Duration) {
			setSlowdown(50 + random.Int64N(250))
			w.after(between(random, 200*time.Millisecond, 2*time.Second), nil, func() {
				setSlowdown(1)
				l.overload()
			})
		}
	})
}

func (l *resendLoad) watchLinks() {
	w := l.w
	for _, a := range w.machines {
		isCutOff := func(b *machine) bool {
			areUp := a.process != nil && !a.process.dead && b.process != nil && !b.process.dead
			return areUp && !w.network.reachable(a.process, b.process)
		}
		if slices.ContainsFunc(w.machines, isCutOff) {
			l.troubledAt = append(l.troubledAt, w.now)
			break
		}
	}
	w.after(inspectInterval, nil, l.watchLinks)
}

// recordLocks notes the locks that are new since the last inspection. The log would show them too late: a leader grants a lock at once, but
// reports its applied index only after the sync that follows.
func (l *resendLoad) recordLocks(st *store.Store) {
	for key, encoded := range st.AllMetadata(store.Transactions) {
		lock, ok := command.ParseLock(encoded)
		held := heldLock{string(lock.ID), key}
		if ok && !l.seenLocks[held] {
			l.seenLocks[held] = true
			l.lockedAfter[held.txn] = l.w.now - int64(inspectInterval)
		}
	}
}

// recordCommand looks for writes in a logged command. committed is set for a step of a transaction that takes effect.
func (l *resendLoad) recordCommand(args [][]byte, committed bool, batchTime int64) {
	proposedAfter := l.w.now - (l.w.maxWallMillis()-batchTime+1)*int64(time.Millisecond)
	switch step := catalog.Commands.Lookup(args[0]).Step; {
	case strings.HasPrefix(string(args[0]), "ringkv.copy"): // the log of a partition that is being merged
		return
	case step == command.StepLock, step == command.StepFinish, step != 0 && !committed:
		return
	case step != 0: // the commit begins once the last lock has been granted, and is then past withdrawing
		proposedAfter = min(proposedAfter, cmp.Or(l.lockedAfter[string(args[1])], proposedAfter))
	}
	for _, m := range loggedIncrement.FindAllSubmatch(batch.AppendCommand(nil, args), -1) {
		id, _ := strconv.Atoi(string(m[1]))
		if id < len(l.writes) {
			l.writes[id].proposedAfter = max(l.writes[id].proposedAfter, proposedAfter)
		}
	}
}

// readBack reads the counters after the cluster has recovered and the clients have stopped.
func (l *resendLoad) readBack() {
	var commands [][]string
	for _, database := range []string{"0", "1", "2"} {
		commands = append(commands, []string{"SELECT", database})
		for n := range resendKeys {
			commands = append(commands, []string{"ZRANGE", resendKey(n), "0", "-1", "WITHSCORES"})
		}
	}
	w, c := l.w, l.newClient("read back")
	var replies []respclient.Reply
	hasFailed := func(r respclient.Reply) bool { return r.Err() != nil }
	for end := w.now + int64(time.Minute); len(replies) < len(commands) || slices.ContainsFunc(replies, hasFailed); {
		if w.now > end || w.failure != nil {
			w.fail("the counters cannot be read from the healed cluster: %v", replies)
			return
		}
		c.do(commands, time.Second, func(r exchangeResult) { replies = r.replies })
		w.runUntil(w.now + int64(1100*time.Millisecond))
	}
	for i, reply := range replies {
		for pair := range slices.Chunk(reply.Elements, 2) {
			id, _ := strconv.Atoi(strings.TrimPrefix(string(pair[0].Text), "try"))
			times, _ := strconv.Atoi(string(pair[1].Text))
			l.writes[id].ran[commands[i][1]] += times
		}
	}
}

func (l *resendLoad) check() {
	l.result.Writes = len(l.writes)
	for _, a := range l.writes {
		ran := len(a.ran) > 0
		switch {
		case ran && slices.ContainsFunc(a.keys, func(key string) bool { return a.ran[key] != 1 }):
			l.w.fail("a write did not run exactly once in each of its keys: %v", a)
		case a.outcome == answered && !ran:
			l.w.fail("an acknowledged write is lost: %v", a)
		case a.outcome == rejected && ran:
			l.w.fail("a write that was refused has run: %v", a)
		case a.leftAt == 0:
			continue
		case !l.couldBeWithdrawn(a):
		case !ran:
			l.result.Withdrawn++
		case a.proposedAfter > a.withdrawnBy:
			l.w.fail("a write was proposed at %v, after its client had left: %v", time.Duration(a.proposedAfter), a)
		}
		l.result.Abandoned++
	}
}

// couldBeWithdrawn reports whether the node of an abandoned write could reach all others until it had time to withdraw the write.
func (l *resendLoad) couldBeWithdrawn(a *attemptedWrite) bool {
	next, _ := slices.BinarySearch(l.troubledAt, a.sentAt-int64(inspectInterval))
	return a.nodeSurvived && (next == len(l.troubledAt) || l.troubledAt[next] > a.withdrawnBy)
}
