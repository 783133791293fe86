package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
)

// pairLoad is the workload of a pair. A write appends its ID to up to three keys in one transaction, and a read gets the last IDs of
// some keys. The final values therefore tell which writes took effect and in what order, without a look at either cluster's log.
type pairLoad struct {
	*pair
	ops     []*pairOp // by ID
	stopped bool
}

const (
	pairKeys                    = 8
	pairClients, standbyReaders = 4, 2
	idDigits                    = 6
)

func pairKey(i int) string { return "appended" + strconv.Itoa(i) }

// pairOp is an operation on one cluster of a pair.
type pairOp struct {
	operation
	site *site
	keys []int
	// stale is set for a read of a standby, and promotions is pair.promotions at that time.
	stale      bool
	promotions int
	// results has a number for each key: for a write the number of IDs in it afterwards, for a read the last ID or 0.
	results []int
}

func (o *pairOp) String() string {
	kind := "read"
	if o.write {
		kind = "write"
	} else if o.stale {
		kind = "stale read"
	}
	return fmt.Sprintf("%s %d of keys %v on %s from %v to %v: %q", kind, o.id, o.keys, o.site.name, time.Duration(o.call),
		time.Duration(o.ret), o.reply)
}

func (l *pairLoad) start() {
	l.ops = []*pairOp{{}} // no operation has the ID 0
	for client := range pairClients + standbyReaders {
		l.next(client)
	}
	l.nextUnchecked()
}

// next schedules a client's next operation. Half of the clients stay with one cluster, whatever its role.
func (l *pairLoad) next(client int) {
	random := l.sites[0].clientRandom(client)
	l.after(l.thinkTime(random, 80*time.Millisecond), nil, func() {
		s, stale := l.promoted, client >= pairClients
		if stale {
			s = s.other()
		} else if client < len(l.sites) {
			s = l.sites[client]
		}
		switch m := s.anyMachine(); {
		case l.stopped:
		case m.running() == nil || stale && !m.process.node.IsStandby():
			l.next(client)
		default:
			l.submit(m.process, l.newOp(s, stale, random), func() { l.next(client) })
		}
	})
}

// thinkTime returns a client's pause between two operations. Most of a run's cost is in the load, so it is light without faults.
func (l *pairLoad) thinkTime(random *rand.Rand, longest time.Duration) time.Duration {
	if l.now > l.admin.until {
		longest *= 5
	}
	return between(random, time.Millisecond, longest)
}

func (l *pairLoad) newOp(s *site, stale bool, random *rand.Rand) *pairOp {
	o := &pairOp{site: s, stale: stale, promotions: l.promotions}
	o.id, o.write, o.call = len(l.ops), !stale && random.IntN(3) > 0, l.now
	o.keys = random.Perm(pairKeys)[:1+random.IntN(3)]
	if !o.write && random.IntN(2) == 0 {
		o.keys = random.Perm(pairKeys)
	}
	var lines [][]string
	for _, k := range o.keys {
		if o.write {
			lines = append(lines, []string{"APPEND", pairKey(k), fmt.Sprintf("%0*d", idDigits, o.id)})
		} else {
			lines = append(lines, []string{"GETRANGE", pairKey(k), strconv.Itoa(-idDigits), "-1"})
		}
	}
	if o.raw = bytesOf(lines[0]); len(lines) > 1 {
		o.setTransaction(nil, lines...)
	} else {
		o.spec = catalog.Commands.Lookup(o.raw[0])
	}
	l.ops = append(l.ops, o)
	return o
}

// submit sends o to p. It calls done when the reply has arrived or the client times out.
func (l *pairLoad) submit(p *process, o *pairOp, done func()) {
	finish := func() {
		if next := done; next != nil {
			done = nil
			next()
		}
	}
	call := command.NewCall(o.spec, o.raw, 2)
	call.ReadAny = o.stale
	call.OnComplete = func(call *command.Call) {
		if p.dead || p.m.fs.Stopped() {
			return
		}
		if o.complete(l.now, string(call.Out.Buf)); o.stale && o.promotions != l.promotions {
			o.outcome = unknown // a primary makes no promise about stale reads
		}
		if o.outcome == answered {
			l.parse(o)
		}
		l.addToTrace(uint64(o.id), uint64(o.outcome))
		finish()
	}
	l.after(0, p, func() { p.submit(call) })
	l.after(2*time.Second, nil, finish)
}

// parse sets the results of an operation that has succeeded.
func (l *pairLoad) parse(o *pairOp) {
	for word := range strings.FieldsSeq(o.reply) {
		if n, err := strconv.Atoi(word); err == nil || word == "$0" {
			o.results = append(o.results, n)
		} else if n, err := strconv.Atoi(word[1:]); err == nil && word[0] == ':' {
			o.results = append(o.results, n/idDigits)
		}
	}
	if len(o.results) != len(o.keys) {
		l.fail("unexpected reply to %v", o)
	}
}

// nextUnchecked sends writes whose effect depends on time or chance. Only the comparison of the clusters checks them.
func (l *pairLoad) nextUnchecked() {
	if l.stopped {
		return
	}
	random := l.sites[0].random("unchecked")
	l.after(l.thinkTime(random, 200*time.Millisecond), nil, l.nextUnchecked)
	n := strconv.Itoa(random.IntN(20))
	args := bytesOf([][]string{
		{"SET", "expiring" + n, n, "PX", strconv.Itoa(1 + random.IntN(2000))}, {"INCR", "expiring" + n},
		{"SADD", "set", n, n + "0", n + "00"}, {"SPOP", "set"},
	}[random.IntN(4)])
	if m := l.promoted.anyMachine(); m.running() != nil {
		p := m.process
		l.after(0, p, func() { p.submit(command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)) })
	}
}

// awaitWrite returns "" once a cluster has acknowledged a write that began after a time, and otherwise its last reply.
func (l *pairLoad) awaitWrite(s *site, since int64) (why string) {
	why = "no reply"
	for _, o := range l.ops {
		if o.write && o.site == s && o.call >= since && o.outcome != pending {
			if why = o.reply; o.outcome == answered {
				return ""
			}
		}
	}
	return why
}

// readFinal returns the IDs in a key of a cluster that no longer changes.
func (l *pairLoad) readFinal(s *site, key int) (ids []int) {
	reply, waiting := "-no reply", false
	l.await("serve "+pairKey(key)+" on "+s.name, func() string {
		if reply[0] != '-' {
			return ""
		}
		if m := s.anyMachine(); !waiting && m.running() != nil {
			p, args := m.process, bytesOf([]string{"GET", pairKey(key)})
			call := command.NewCall(catalog.Commands.Lookup(args[0]), args, 2)
			call.ReadAny, waiting = p.node.IsStandby(), true
			call.OnComplete = func(call *command.Call) { reply, waiting = string(call.Out.Buf), false }
			l.after(0, p, func() { p.submit(call) })
		}
		return reply
	})
	value, _ := command.Text([]byte(reply))
	for digits := range slices.Chunk(value, idDigits) {
		id, _ := strconv.Atoi(string(digits)) // the history rejects 0
		ids = append(ids, id)
	}
	return ids
}

// count adds the numbers of operations to r.
func (l *pairLoad) count(r *Result) {
	for _, o := range l.ops[1:] {
		if r.Operations++; o.outcome != answered {
			continue
		}
		if r.Answered++; o.stale {
			r.Standby.StaleReads++
		} else if o.lost {
			r.Lost++
		}
	}
}
