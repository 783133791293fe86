package sim

import (
	"bufio"
	"bytes"
	"flag"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/protocol/resp"
	"github.com/ringkv/ringkv/internal/kvctl/nodemetrics"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/long"
	"github.com/ringkv/ringkv/test/nodetest/fixture"
	"github.com/ringkv/ringkv/test/scaling"
)

var costNodes = flag.Int("nodes", 0, "print the work per command of a cluster with this many nodes; see TestWorkPerCommand")

// workLimit is the most that a command may cost.
type workLimit struct{ entries, requests float64 }

// workLimits is indexed by number of nodes and workload. Each limit is about a fifth above what the simulation counts, so that other
// changes of timing do not reach it. Lower them when a change saves work.
var workLimits = map[int]map[string]workLimit{
	3: {
		"SET": {0.13, 0.8}, "Pipelined SET": {0.02, 0.8}, "Pipelined SET of popular keys": {0.02, 0.8},
		"GET": {0, 0.8}, "Pipelined GET": {0, 0.8}, "MGET": {0, 0.8},
		"MSET": {0.14, 0.8}, "MSET of popular keys": {0.14, 0.8}, "Job queues": {0.17, 0.8}, "Mixed load": {0.1, 0.8},
	},
	9: {
		"SET": {0.18, 1}, "Pipelined SET": {0.01, 0.035}, "Pipelined SET of popular keys": {0.015, 0.025},
		"GET": {0.01, 1}, "Pipelined GET": {0.01, 0.03}, "MGET": {0.01, 0.5},
		"MSET": {0.16, 0.5}, "MSET of popular keys": {0.18, 0.5}, "Job queues": {0.13, 0.95}, "Mixed load": {0.2, 1.6},
	},
}

// TestWorkPerCommand counts what the workloads of package scaling cost on clusters with the default layout. It reads the nodes' metrics,
// and compares them with what the simulation has seen.
func TestWorkPerCommand(t *testing.T) {
	sizes := []int{3, 9}
	if *costNodes != 0 {
		sizes = []int{*costNodes}
	}
	for _, nodes := range sizes {
		t.Run(strconv.Itoa(nodes), func(t *testing.T) {
			m := startMeter(t, nodes)
			for _, workload := range scaling.Workloads {
				limit, hasLimit := workLimits[nodes][workload.Name]
				isQuick := nodes == 3 || slices.Contains([]string{"SET", "MGET", "MSET"}, workload.Name)
				if *costNodes == 0 && !(hasLimit && long.Pick(isQuick, true)) {
					continue
				}
				work := m.measure(workload)
				t.Logf("%-30s %6.3f entries %7.3f peer requests %7.3f Raft messages %6.3f syncs, %d refused; "+
					"busiest nodes: %.3f frames, %.0f bytes",
					workload.Name, work.Entries, work.Requests, work.Messages, work.Syncs, m.refused, m.mostFrames, m.mostBytes)
				if hasLimit {
					assert.Zero(t, m.refused, workload.Name)
					assert.LessOrEqual(t, work.Entries, limit.entries, "log entries of %s", workload.Name)
					assert.LessOrEqual(t, work.Requests, limit.requests, "peer requests of %s", workload.Name)
				}
			}
			m.requireExactMetrics()
		})
	}
}

// meteredRounds is the number of round trips of each client. They all make as many, or the leaders' clients would dominate.
const meteredRounds = 4

// meter runs closed loops on a cluster without faults.
type meter struct {
	t       *testing.T
	w       *world
	servers []*resp.Server

	busy, refused int // clients and commands
	// The most that any node has sent to its peers and received from them, per command of the last workload.
	mostFrames, mostBytes float64
}

func startMeter(t *testing.T, nodes int) *meter {
	c := Config{Seed: 1, Machines: nodes, Replicas: 3, Partitions: 1, Segment: 64 * largeSegment}
	e := newEngine(&c)
	t.Cleanup(e.seedCryptoRand())
	m := &meter{t: t, w: newWorld(c, e, "")}
	m.w.compactsRarely, m.w.layouts.wanted = true, fixture.Grouped(scaling.KeyGroups(nodes)...)
	m.w.startMachines()
	o := m.w.startOperator("operator")
	t.Cleanup(m.w.drain)
	m.runUntil(func() bool { return o.last.Converged && m.w.oracle.unhealthyReason() == "" })
	for _, machine := range m.w.machines {
		p := machine.process
		m.servers = append(m.servers, resp.New(resp.Options{Backend: backend{p.node, p}, Budget: p.node.Budget()}))
	}
	return m
}

func (m *meter) runUntil(done func() bool) {
	for end := m.w.now + int64(time.Minute); !done(); m.w.runUntil(m.w.now + int64(time.Millisecond)) {
		require.Nil(m.t, m.w.failure)
		require.Less(m.t, m.w.now, end, "no progress")
	}
}

// measure returns the work of all nodes per command that succeeds. The entries of one run vary by a fifth with the timing of its
// batches, so the long test averages several.
func (m *meter) measure(workload scaling.Workload) scaling.Counts {
	var work scaling.Counts
	var commands float64
	m.refused, m.mostFrames, m.mostBytes = 0, 0, 0
	for range long.Pick(1, 8) {
		m.count(&work, -1)
		commands += m.run(workload)
		m.count(&work, 1)
		m.w.runUntil(m.w.now + int64(300*time.Millisecond)) // commit records are deleted
	}
	return work.Per(commands)
}

// run lets each client make its round trips, and returns the number of commands that succeeded.
func (m *meter) run(workload scaling.Workload) float64 {
	clients, refusedBefore := len(m.servers)*scaling.ConnectionsPerNode, m.refused
	m.busy = clients
	for _, machine := range m.w.machines {
		machine.traffic = traffic{}
	}
	for i := range clients {
		m.startClient(workload, scaling.Client{Node: i % len(m.servers), Random: m.w.clientRandom(i)})
	}
	m.runUntil(func() bool { return m.busy == 0 })
	commands := float64(clients*meteredRounds*workload.Pipeline - (m.refused - refusedBefore))
	for _, machine := range m.w.machines {
		m.mostFrames = max(m.mostFrames, float64(machine.traffic.frames)/commands)
		m.mostBytes = max(m.mostBytes, float64(machine.traffic.bytes)/commands)
	}
	return commands
}

// count adds a multiple of the counters of all nodes.
func (m *meter) count(to *scaling.Counts, factor float64) {
	for _, machine := range m.w.machines {
		registry := prometheus.NewRegistry()
		registry.MustRegister(machine.process.node.Collector())
		families, err := registry.Gather()
		require.NoError(m.t, err)
		to.Add(nodemetrics.NewSample(families, m.w.trueTime()), factor)
	}
}

// requireExactMetrics compares the metrics of a cluster at rest with its logs and its network.
func (m *meter) requireExactMetrics() {
	var reported scaling.Counts
	m.count(&reported, 1)
	require.EqualValues(m.t, m.w.network.requests, reported.Requests)
	require.EqualValues(m.t, m.w.network.raftMessages, reported.Messages)

	const fromRaft = 4 // at most, in each partition: the initial entry, and one for each election
	logged, partitions := 0.0, float64(m.w.slotMap().Partitions())
	for _, machine := range m.w.machines {
		for _, s := range m.w.leaderships(machine.process) {
			logged += float64(s.LastIndex)
		}
	}
	require.InDelta(m.t, logged-partitions*fromRaft/2, reported.Entries, partitions*fromRaft/2)
}

// meteredClient sends the next commands as soon as it has all replies.
type meteredClient struct {
	*meter
	scaling.Client
	workload         scaling.Workload
	p                *process
	session          *resp.Session
	rounds, waitsFor int
}

func (m *meter) startClient(workload scaling.Workload, client scaling.Client) {
	c := &meteredClient{meter: m, Client: client, workload: workload, p: m.w.machines[client.Node].process}
	c.session = m.servers[c.Node].NewSession(c, func() { m.w.after(20*time.Microsecond, c.p, c.session.Proceed) })
	c.scheduleSend()
}

// scheduleSend waits for a round trip between the client and its node.
func (c *meteredClient) scheduleSend() {
	c.w.after(between(c.Random, 100*time.Microsecond, time.Millisecond), c.p, func() {
		if c.rounds++; c.rounds > meteredRounds {
			c.session.Close()
			c.busy--
			return
		}
		c.waitsFor = c.workload.Pipeline
		c.session.Send(c.workload.AppendNext(nil, c.Client))
	})
}

// Write receives replies from the server.
func (c *meteredClient) Write(replies []byte) (int, error) {
	in := bufio.NewReaderSize(bytes.NewReader(replies), len(replies))
	for _, err := in.Peek(1); err == nil; _, err = in.Peek(1) {
		var reply respclient.Reply
		if reply.Read(in) != nil || reply.Err() != nil && !bytes.Contains(reply.Text, []byte("not executed")) {
			c.w.fail("%s: %s replied %q", c.workload.Name, c.p.m.name, replies)
			break
		}
		if reply.Err() != nil {
			c.refused++
		}
		if c.waitsFor--; c.waitsFor == 0 {
			c.scheduleSend()
		}
	}
	return len(replies), nil
}
