package clients

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/history"
)

// worker is one client.
type worker struct {
	load        *Load
	number      int
	random      *rand.Rand
	connections *connections
}

// The kinds of operations.
const (
	kindRead  = "read"
	kindWrite = "write"
	kindCAS   = "cas"
	kindTxn   = "txn"
)

// timeout returns a random client timeout. The server's own deadline is 5 s.
func (w *worker) timeout() time.Duration {
	return 500*time.Millisecond + time.Duration(w.random.Int64N(int64(6500*time.Millisecond)))
}

// next runs one operation and records it.
func (w *worker) next() {
	nodes := w.load.cluster.Addresses()
	to := nodes[w.random.IntN(len(nodes))]
	g := w.load.pick(w.random.IntN(activeGroups))
	ctx, cancel := context.WithTimeout(context.Background(), w.timeout())
	defer cancel()
	o := &history.Operation{Client: w.number, Call: w.load.cluster.Now().Nanoseconds()}
	var kind string
	switch n := w.random.IntN(20); {
	case n < 8:
		kind = kindRead
		w.read(ctx, to, g, o)
	case n < 13:
		kind = kindWrite
		w.write(ctx, to, g, o)
	case n < 17:
		kind = kindCAS
		w.compareAndSet(ctx, to, g, o)
	default:
		kind = kindTxn
		w.transact(ctx, to, g, o)
	}
	o.Return = w.load.cluster.Now().Nanoseconds()
	w.load.record(kind, g, o)
}

// address returns the node address that this client uses: the plain port or the Redis Cluster port.
func (w *worker) address(to localcluster.Addresses) string {
	if w.number%2 == 0 {
		return to.RESP
	}
	return to.Cluster
}

// value returns a unique value, which is sometimes long.
func (w *worker) value() string {
	v := "v" + strconv.FormatInt(w.load.serial.Add(1), 10)
	if w.random.IntN(8) == 0 {
		v += strings.Repeat("x", w.random.IntN(4096))
	}
	return v
}

func (w *worker) register(g *group) string { return g.key([]string{"a", "b"}[w.random.IntN(2)]) }

// execute sends commands, follows MOVED redirects, and sets o's outcome from the last reply.
func (w *worker) execute(ctx context.Context, to localcluster.Addresses, o *history.Operation, commands ...[]string) {
	at := w.address(to)
	for hops := 0; ; hops++ {
		a := w.connections.exchange(ctx, at, commands...)
		next := w.movedTo(a)
		if next == "" || hops == 3 {
			recordOutcome(o, a)
			return
		}
		at = next
	}
}

// movedTo returns the reachable address of a MOVED redirect, or "".
func (w *worker) movedTo(a replyBatch) string {
	address := movedTo(a)
	if address == "" || w.load.cluster.MapAddress == nil {
		return address
	}
	return w.load.cluster.MapAddress(address)
}

func (w *worker) read(ctx context.Context, to localcluster.Addresses, g *group, o *history.Operation) {
	command := []string{"GET", g.keys()[w.random.IntN(4)]}
	if w.random.IntN(3) == 0 {
		command = append([]string{"MGET"}, g.keys()...)
	}
	o.Commands = [][]string{command}
	w.execute(ctx, to, o, command)
}

func (w *worker) write(ctx context.Context, to localcluster.Addresses, g *group, o *history.Operation) {
	var command []string
	switch w.random.IntN(4) {
	case 0:
		command = []string{"INCRBY", g.key("c"), strconv.Itoa(1 + w.random.IntN(1<<30))}
	case 1:
		command = []string{"SET", w.register(g), w.value(), "GET"}
	default:
		command = []string{"SET", w.register(g), w.value()}
	}
	o.Commands = [][]string{command}
	w.execute(ctx, to, o, command)
}

// compareAndSet updates a register if it is unchanged since this client read it, using SET IFEQ, WATCH or a conditional
// HTTP request.
func (w *worker) compareAndSet(ctx context.Context, to localcluster.Addresses, g *group, o *history.Operation) {
	key, value := w.register(g), w.value()
	switch w.random.IntN(3) {
	case 0:
		w.setIfEqual(ctx, to, key, value, o)
	case 1:
		w.watchAndSet(ctx, to, key, value, o)
	default:
		w.putIfVersion(ctx, to, key, value, o)
	}
}

func (w *worker) setIfEqual(ctx context.Context, to localcluster.Addresses, key, value string, o *history.Operation) {
	var read history.Operation
	w.execute(ctx, to, &read, []string{"GET", key})
	was := history.Value(read.Reply)
	if read.Outcome != history.Answered {
		o.Outcome, o.Reply = history.Refused, "nothing to compare with"
		return
	}
	o.Commands = [][]string{{"SET", key, value, "IFEQ", was}}
	if was == "" {
		o.Commands = [][]string{{"SET", key, value, "NX"}}
	}
	w.execute(ctx, to, o, o.Commands[0])
}

// watchAndSet sends WATCH and the transaction to one address, because WATCH is per connection.
func (w *worker) watchAndSet(ctx context.Context, to localcluster.Addresses, key, value string, o *history.Operation) {
	at := w.address(to)
	a := w.connections.exchange(ctx, at, []string{"WATCH", key}, []string{"GET", key})
	if next := w.movedTo(a); next != "" {
		w.connections.drop(at) // the connection may already watch the key
		at = next
		a = w.connections.exchange(ctx, at, []string{"WATCH", key}, []string{"GET", key})
	}
	var read history.Operation
	recordOutcome(&read, a)
	if read.Outcome != history.Answered || a.replies[0].Err() != nil {
		o.Outcome, o.Reply = history.Refused, "nothing to compare with"
		w.connections.drop(at) // discards any WATCH
		return
	}
	o.GuardKey, o.Guard = key, history.Value(read.Reply)
	w.exec(ctx, at, o, []string{"SET", key, value})
}

// exec runs commands in a MULTI transaction.
func (w *worker) exec(ctx context.Context, at string, o *history.Operation, commands ...[]string) {
	o.Commands = commands
	all := append([][]string{{"MULTI"}}, commands...)
	a := w.connections.exchange(ctx, at, append(all, []string{"EXEC"})...)
	if next := w.movedTo(a); next != "" && o.GuardKey == "" {
		a = w.connections.exchange(ctx, next, append(all, []string{"EXEC"})...)
	}
	recordOutcome(o, a)
	if o.Outcome != history.Answered {
		return
	}
	last := &a.replies[len(a.replies)-1]
	if last.Null {
		// EXEC aborts if a watched key changed, and may also abort after a leader change.
		o.Outcome, o.Reply = history.Refused, "the watched key has changed"
		return
	}
	o.Reply = ""
	for i := range last.Elements {
		o.Reply += encodeRESP(&last.Elements[i])
	}
}

func (w *worker) putIfVersion(ctx context.Context, to localcluster.Addresses, key, value string, o *history.Operation) {
	was, version, err := w.connections.get(ctx, to.HTTP, key)
	if err != nil {
		o.Outcome, o.Reply = history.Refused, "nothing to compare with"
		return
	}
	o.GuardKey, o.Guard = key, was
	o.Commands = [][]string{{"SET", key, value}}
	w.connections.putIf(ctx, to.HTTP, key, value, version, o)
}

// transact moves an amount from one counter to the other, writes one register and reads the other.
func (w *worker) transact(ctx context.Context, to localcluster.Addresses, g *group, o *history.Operation) {
	n := 1 + w.random.IntN(1<<30)
	w.exec(ctx, w.address(to), o,
		[]string{"INCRBY", g.key("c"), strconv.Itoa(-n)}, []string{"INCRBY", g.key("d"), strconv.Itoa(n)},
		[]string{"SET", g.key("a"), w.value()}, []string{"GET", g.key("b")})
}
