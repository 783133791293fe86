package clients

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/test/mixed"
)

// Mixed runs the mixed workload over real connections.
type Mixed struct {
	// Pause is the mean time between two requests of a client. Set it before Run.
	Pause time.Duration
	// Rules are what the histories are checked against.
	Rules mixed.Rules
	// Summary counts what Check has checked.
	Summary mixed.Summary

	cluster  Cluster
	randoms  [mixed.Clients]*rand.Rand
	workload mixed.Workload
	gate     sync.RWMutex // held for writing while the clients are paused
}

// NewMixed returns clients whose choices follow from seed. They use the cluster's plain port.
func NewMixed(cluster Cluster, seed uint64) *Mixed {
	m := &Mixed{cluster: cluster}
	for client := range m.randoms {
		m.randoms[client] = rand.New(rand.NewPCG(seed, uint64(clientCount+client)))
	}
	return m
}

// mixedTimeout is how long a client waits for the replies to a request. The server's own deadline is 5 s.
const mixedTimeout = 7 * time.Second

// Run sends requests until ctx ends. It can be called again.
func (m *Mixed) Run(ctx context.Context) {
	m.workload.ForRedis7, m.workload.Documents, m.workload.ReadsOwnWrites = m.Rules.Redis7, !m.Rules.Redis7, true
	var all sync.WaitGroup
	for client, random := range m.randoms {
		all.Go(func() {
			connections := newConnections()
			defer connections.close()
			for ctx.Err() == nil {
				m.gate.RLock()
				nodes := m.cluster.Addresses()
				m.send(connections, nodes[random.IntN(len(nodes))].RESP, m.workload.Next(client, random))
				m.gate.RUnlock()
				time.Sleep(time.Duration(random.ExpFloat64() * float64(m.Pause)))
			}
		})
	}
	all.Wait()
}

// send runs a request and reports whether all of it succeeded.
func (m *Mixed) send(connections *connections, address string, request *mixed.Request) bool {
	ctx, cancel := context.WithTimeout(context.Background(), mixedTimeout)
	defer cancel()
	conn, err := connections.dial(ctx, address)
	if err == nil {
		err = m.exchange(conn, request)
	}
	if err != nil {
		connections.drop(address)
	}
	return request.Close()
}

func (m *Mixed) exchange(conn *respclient.Conn, request *mixed.Request) error {
	if err := conn.SetDeadline(time.Now().Add(mixedTimeout)); err != nil {
		return err
	}
	for pipeline := request.Send(m.cluster.Now()); pipeline != nil; pipeline = request.Send(m.cluster.Now()) {
		if err := conn.Write(pipeline); err != nil {
			return err
		}
		for more := true; more; {
			var reply respclient.Reply
			if err := conn.Read(&reply); err != nil {
				return err
			}
			more = request.Receive(m.cluster.Now(), &reply)
		}
	}
	return nil
}

// Check reads back the keys used since the last call, checks their histories, and deletes them. It reports violations
// to Cluster.Problem. The clients are paused meanwhile, and the cluster must be available.
func (m *Mixed) Check(ctx context.Context) error {
	m.gate.Lock()
	defer m.gate.Unlock()
	reader, cleaner := newConnections(), newConnections()
	defer reader.close()
	defer cleaner.close()
	for i, set := range m.workload.Drain() {
		address := ""
		for attempt, read := 0, false; !read; attempt++ {
			if ctx.Err() != nil || attempt == 100 {
				return fmt.Errorf("the keys %v cannot be read back", set.Keys())
			}
			time.Sleep(time.Duration(attempt) * 10 * time.Millisecond)
			nodes := m.cluster.Addresses()
			address = nodes[(i+attempt)%len(nodes)].RESP
			read = m.send(reader, address, set.ReadBack(0))
		}
		if err := set.Check(m.Rules, &m.Summary); err != nil {
			m.cluster.Problem("mixed workload: %v", err)
		}
		deadline, cancel := context.WithTimeout(ctx, mixedTimeout)
		cleaner.exchange(deadline, address, append([]string{"DEL"}, set.Keys()...)) // a failure only leaks ten small keys
		cancel()
	}
	return nil
}
