package sim

import (
	"bufio"
	"bytes"
	"strconv"
	"time"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/node"
	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/mixed"
)

// mixedLoad runs the workload of package mixed. Unlike the other clients, these speak the Redis protocol to a real
// server on each node, because that is where pipelines, MULTI and WATCH are implemented.
type mixedLoad struct {
	w        *world
	workload mixed.Workload
	sets     []*mixed.KeySet // set when the load has ended
	summary  mixed.Summary
	idle     [mixed.Clients]func() // sends the next request of a client that is waiting for its turn
	burstEnd int64
}

// All clients send at almost the same instant once per period, which produces many conflicts from few operations.
const (
	mixedPeriod = 80 * time.Millisecond
	mixedJitter = 12 * time.Millisecond
	// A split or a change of leader takes only a few milliseconds, so it would rarely meet a request; see Config.Bursts.
	mixedBurst = 30 * time.Millisecond
)

func (m *mixedLoad) start() {
	m.workload.Documents = true
	m.workload.ReadsOwnWrites = m.w.config.Bursts
	for client := range mixed.Clients {
		m.next(client)
	}
}

// next schedules a client's next request.
func (m *mixedLoad) next(client int) {
	w := m.w
	random := w.random("mixed client " + strconv.Itoa(client))
	sent := false
	send := func() {
		if sent {
			return
		}
		sent, m.idle[client] = true, nil
		switch p := w.machines[random.IntN(len(w.machines))].process; {
		case w.clients.stopped:
		case p == nil || p.node == nil:
			m.next(client)
		default:
			m.send(p, m.workload.Next(client, random), func(bool) { m.next(client) })
		}
	}
	if w.now < m.burstEnd {
		w.after(between(random, 50*time.Microsecond, 500*time.Microsecond), nil, send)
		return
	}
	m.idle[client] = send
	w.after(mixedPeriod-time.Duration(w.now)%mixedPeriod+between(random, 0, mixedJitter), nil, send)
}

// burst makes the clients send without pause for a while, if the configuration asks for that.
func (m *mixedLoad) burst() {
	if w := m.w; w.config.Bursts && w.now >= m.burstEnd+int64(mixedPeriod) { // a step that is being retried causes no endless burst
		m.burstEnd = w.now + int64(mixedBurst)
		for _, send := range m.idle {
			if send != nil {
				w.after(0, nil, send)
			}
		}
	}
}

// readBack reads all keys once more after the cluster has recovered and the clients have stopped.
func (m *mixedLoad) readBack() {
	m.sets = m.workload.Drain()
	left := len(m.sets)
	var read func(set *mixed.KeySet)
	read = func(set *mixed.KeySet) {
		retry := func() { m.w.after(100*time.Millisecond, nil, func() { read(set) }) }
		p := m.w.machines[m.w.random("mixed read back").IntN(len(m.w.machines))].process
		if p == nil || p.node == nil {
			retry()
			return
		}
		m.send(p, set.ReadBack(0), func(answered bool) {
			if answered {
				left--
			} else {
				retry()
			}
		})
	}
	for _, set := range m.sets {
		read(set)
	}
	for end := m.w.now + int64(time.Minute); left > 0 && m.w.failure == nil; m.w.runUntil(m.w.now + int64(100*time.Millisecond)) {
		if m.w.now > end {
			m.w.fail("%d key sets of the mixed workload cannot be read from the healed cluster", left)
		}
	}
}

func (m *mixedLoad) check() {
	for _, set := range m.sets {
		if err := set.Check(mixed.Rules{}, &m.summary); err != nil {
			m.w.fail("mixed workload: %v", err)
			return
		}
	}
}

// send runs a request on a new connection.
func (m *mixedLoad) send(p *process, request *mixed.Request, done func(answered bool)) {
	c := &connection{p: p, request: request, done: done}
	pipeline := request.Send(time.Duration(m.w.now))
	m.w.after(0, p, func() {
		c.session = p.redisServer().NewSession(c, func() { c.proceedIn(20 * time.Microsecond) })
		c.send(pipeline)
	})
	m.w.after(between(m.w.random("mixed timeout"), 500*time.Millisecond, 7*time.Second), nil, c.close)
}

// redisServer returns the process's server of the Redis protocol. It must run as p.
func (p *process) redisServer() *resp.Server {
	if p.redis == nil {
		p.redis = resp.New(resp.Options{Backend: backend{p.node, p}, Budget: p.node.Budget()})
	}
	return p.redis
}

// connection is the client's end of a session.
type connection struct {
	p       *process
	session *resp.Session
	request *mixed.Request // nil after close
	done    func(answered bool)
}

// send must run as the server's process.
func (c *connection) send(pipeline []byte) {
	c.session.Send(pipeline)
	c.proceedIn(5 * time.Millisecond) // as the server's drivers do, so that early replies do not wait for late ones
}

func (c *connection) proceedIn(d time.Duration) { c.p.w.after(d, c.p, c.session.Proceed) }

// Write receives replies from the server.
func (c *connection) Write(replies []byte) (int, error) {
	w := c.p.w
	if c.request == nil || c.p.dead || c.p.m.fs.Stopped() {
		return len(replies), nil
	}
	w.addToTrace(uint64(w.now), uint64(len(replies)))
	in, more := bufio.NewReaderSize(bytes.NewReader(replies), len(replies)), true
	for _, err := in.Peek(1); err == nil; _, err = in.Peek(1) {
		var reply respclient.Reply
		if !more || reply.Read(in) != nil {
			w.fail("%s sent an unsolicited reply: %q", c.p.m.name, replies)
			return len(replies), nil
		}
		more = c.request.Receive(time.Duration(w.now), &reply)
	}
	if !more {
		w.after(between(w.random("mixed think time"), time.Microsecond, 4*time.Millisecond), nil, c.sendNext)
	}
	return len(replies), nil
}

func (c *connection) sendNext() {
	if c.request == nil {
		return
	}
	if pipeline := c.request.Send(time.Duration(c.p.w.now)); pipeline != nil {
		c.p.w.after(0, c.p, func() { c.send(pipeline) })
	} else {
		c.close()
	}
}

func (c *connection) close() {
	if c.request == nil {
		return
	}
	answered := c.request.Close()
	c.request = nil
	c.p.w.after(0, c.p, c.closeSession)
	c.done(answered)
}

// closeSession must run as the server's process.
func (c *connection) closeSession() {
	if c.session == nil { // a process that was stopped resumes its events in any order
		c.p.w.after(time.Millisecond, c.p, c.closeSession)
		return
	}
	c.session.Close()
}

// backend adapts a node to the Redis server. The workload needs only Submit.
type backend struct {
	*node.Node
	p *process
}

// Submit implements resp.Backend.
func (b backend) Submit(calls []*command.Call) { b.p.submit(calls...) }

// Info implements resp.Backend.
func (backend) Info() []resp.InfoSection { return nil }

// Settings implements resp.Backend.
func (backend) Settings() []resp.Setting { return nil }

// PeekSetting implements resp.Backend.
func (backend) PeekSetting(string) string { return "" }

// IsReadOnlyFunction implements resp.Backend.
func (backend) IsReadOnlyFunction(string) bool { return false }

// StoredMayCountReceivers implements resp.Backend.
func (backend) StoredMayCountReceivers([][]byte) bool { return false }

// AckedReplicas implements resp.Backend.
func (backend) AckedReplicas() (held, synced int) { return 1, 1 }
