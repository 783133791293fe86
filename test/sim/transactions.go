package sim

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/test/history"
)

// The transaction clients operate on pairs of keys in one slot:
//
//   - TRANSFER moves an amount from one key to the other.
//   - LOOK reads both keys atomically.
//   - CAS uses WATCH to set a key only if it is unchanged since it was read.
//
// TRANSFER and LOOK form the history of the pair. CAS uses a separate register.
const (
	transactorCount = 2
	pairCount       = 3
)

func (c *clients) startTransactors() {
	for i := range transactorCount {
		c.w.after(time.Duration(i)*time.Millisecond, nil, func() { c.nextTransaction(clientCount + i) })
	}
}

// nextTransaction executes a client's next transaction.
func (c *clients) nextTransaction(client int) {
	if c.stopped {
		return
	}
	random := c.w.clientRandom(client)
	scheduleNext := func() {
		c.w.after(between(random, time.Millisecond, 100*time.Millisecond), nil, func() { c.nextTransaction(client) })
	}
	tag, kind := pairTag(random.IntN(pairCount)), random.IntN(3)
	p := c.w.machines[random.IntN(len(c.w.machines))].process
	if p == nil || p.node == nil {
		scheduleNext()
		return
	}
	switch kind {
	case 0:
		o := c.newOp(client, tag, "TRANSFER", true)
		id := o.args[2]
		o.setTransaction(nil, []string{"INCRBY", tag + "a", id}, []string{"DECRBY", tag + "b", id}, []string{"SET", tag + "last", mark(id)})
		c.submit(p, []*operation{o}, scheduleNext)
	case 1:
		o := c.newOp(client, tag, "LOOK", false)
		o.setTransaction(nil, []string{"GET", tag + "a"}, []string{"GET", tag + "b"})
		c.submit(p, []*operation{o}, scheduleNext)
	default:
		c.compareAndSet(client, p, tag+"c", nil, scheduleNext)
	}
}

func pairTag(i int) string { return fmt.Sprintf("{pair%d}", i) }

// newOp registers an operation whose name is a label that need not be a Redis command.
func (c *clients) newOp(client int, key, name string, write bool) *operation {
	o := &operation{id: len(c.ops) + 1, client: client, key: key, write: write}
	id := strconv.Itoa(o.id)
	o.args = []string{name, key, id}
	c.ops = append(c.ops, o)
	if write {
		c.byToken[id] = o
	}
	return o
}

// setTransaction makes o run the given commands as one transaction.
func (o *operation) setTransaction(watched []command.Watched, lines ...[]string) {
	tx := new(command.Transaction)
	for _, line := range lines {
		args := bytesOf(line)
		tx.Add(catalog.Commands.Lookup(args[0]), args, 2)
	}
	o.spec, o.raw = tx.Command(watched)
	o.commands = lines
	o.decode = func(reply string) string {
		if reply == "*-1\r\n" {
			return history.NotMet
		}
		replies, _ := strings.CutPrefix(reply, fmt.Sprintf("*%d\r\n", len(lines)))
		return replies
	}
}

func bytesOf(words []string) [][]byte {
	out := make([][]byte, len(words))
	for i, w := range words {
		out[i] = []byte(w)
	}
	return out
}

// mark returns a value that identifies a transaction in the log.
func mark(id string) string { return "#" + id + "#" }

// markIn returns the ID in the mark at the end of program.
func markIn(program []byte) string {
	s := strings.TrimSuffix(string(program), "#")
	return s[strings.LastIndex(s, "#")+1:]
}

// compareAndSet reads key before and after WATCH. No value is written twice, so if the reads agree, WATCH saw the same
// value, and the transaction takes effect if and only if the key still has it. If more is not nil, it returns
// additional commands for the operation's ID.
func (c *clients) compareAndSet(client int, p *process, key string, more func(id string) [][]string, scheduleNext func()) {
	c.query(p, []string{"GET", key}, scheduleNext, func(before string) {
		c.query(p, []string{"ringkv.watch", key}, scheduleNext, func(reply string) {
			seen, ok := command.Integers([]byte(reply))
			if !ok {
				scheduleNext()
				return
			}
			c.query(p, []string{"GET", key}, scheduleNext, func(after string) {
				if before != after || strings.HasPrefix(after, "-") {
					scheduleNext()
					return
				}
				o := c.newOp(client, key, "CAS", true)
				o.guardKey, o.guard = key, history.Value(after)
				var lines [][]string
				if more != nil {
					lines = more(o.args[2])
				}
				lines = append(lines, []string{"SET", key, mark(o.args[2])})
				o.setTransaction([]command.Watched{{Key: []byte(key), Token: uint64(seen[0])<<1 | uint64(seen[1])}}, lines...)
				c.submit(p, []*operation{o}, scheduleNext)
			})
		})
	})
}

// query runs a command that is not recorded in any history. It calls either onReply or onTimeout.
func (c *clients) query(p *process, words []string, onTimeout func(), onReply func(reply string)) {
	args := bytesOf(words)
	c.request(p, catalog.Commands.Lookup(args[0]), args, onTimeout, onReply)
}

func (c *clients) request(p *process, spec *command.Spec, args [][]byte, onTimeout func(), onReply func(reply string)) {
	finished := false
	call := command.NewCall(spec, args, 2)
	call.OnComplete = func(call *command.Call) {
		if !finished && !p.dead && !p.m.fs.Stopped() {
			finished = true
			reply := string(call.Out.Buf)
			c.w.after(0, nil, func() { onReply(reply) })
		}
	}
	c.w.after(0, p, func() { p.submit(call) })
	c.w.after(8*time.Second, nil, func() {
		if !finished {
			finished = true
			onTimeout()
		}
	})
}
