//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/test/scaling"
)

// fleet is the processes of one or more clusters, whose CPU time is measured under load.
type fleet struct {
	pids      []int
	addresses []string  // each gets scaling.ConnectionsPerNode clients
	idle      []float64 // by process: the share of a CPU that it uses without load
}

// usage is the result of a load.
type usage struct {
	busiest time.Duration // CPU time per command of the busiest process, beyond what it uses when idle
	failed  int64         // commands with an error reply, also during the warm-up
	failure error         // one of them
}

const idleTime = time.Second

func (f *fleet) measureIdle(ctx context.Context) error {
	if err := tasks.Sleep(ctx, idleTime); err != nil { // the followers catch up
		return err
	}
	used, took, err := f.cpuDuring(ctx, idleTime)
	for _, d := range used {
		f.idle = append(f.idle, float64(d)/float64(took))
	}
	return err
}

// cpuDuring returns the CPU time that each process uses in about the given time, and how long that was.
func (f *fleet) cpuDuring(ctx context.Context, about time.Duration) (used []time.Duration, took time.Duration, err error) {
	used, start := make([]time.Duration, len(f.pids)), time.Now()
	add := func(factor time.Duration) {
		for i, pid := range f.pids {
			d, readErr := cpuTime(pid)
			used[i], err = used[i]+factor*d, errors.Join(err, readErr)
		}
	}
	add(-1)
	err = errors.Join(err, tasks.Sleep(ctx, about))
	add(1)
	return used, time.Since(start), err
}

// measure runs a load. It measures CPU time in the steady state.
func (f *fleet) measure(ctx context.Context, dial dialClient, duration time.Duration) (u usage, err error) {
	clients, err := dialAll(ctx, dial, f.addresses, scaling.ConnectionsPerNode)
	defer closeAll(clients)
	if err != nil {
		return u, err
	}
	l := startClosedLoop(clients)
	err = tasks.Sleep(ctx, duration/2)
	before := l.answered.Load()
	used, took, cpuErr := f.cpuDuring(ctx, duration)
	commands := l.answered.Load() - before
	if err = errors.Join(err, cpuErr, l.stop()); err != nil {
		return u, err
	}
	if commands == 0 {
		return u, errors.Join(fmt.Errorf("no command succeeded in %v", took), l.failure)
	}
	for i, d := range used {
		u.busiest = max(u.busiest, (d-time.Duration(f.idle[i]*float64(took)))/time.Duration(commands))
	}
	u.failed, u.failure = l.failed, l.failure
	return u, nil
}

// dialAll connects a number of clients to each address. The caller must close them, even after an error.
func dialAll(ctx context.Context, dial dialClient, addresses []string, each int) (clients []scalingClient, _ error) {
	for i := range each * len(addresses) {
		node := i % len(addresses)
		c, err := dial(ctx, addresses[node], scaling.Client{Node: node, Random: rand.New(rand.NewPCG(rand.Uint64(), 0))})
		if err != nil {
			return clients, err
		}
		clients = append(clients, c)
	}
	return clients, nil
}

func closeAll(clients []scalingClient) {
	for _, c := range clients {
		c.close()
	}
}

// closedLoop makes clients send without pause.
type closedLoop struct {
	answered atomic.Int64
	stopped  atomic.Bool
	running  sync.WaitGroup

	mu              sync.Mutex
	failed          int64
	failure, broken error
}

func startClosedLoop(clients []scalingClient) *closedLoop {
	l := new(closedLoop)
	for _, c := range clients {
		l.running.Go(func() {
			for !l.stopped.Load() {
				if err := c.roundTrip(l.count); err != nil {
					l.mu.Lock()
					l.broken = err
					l.mu.Unlock()
					return
				}
			}
		})
	}
	return l
}

func (l *closedLoop) count(result error) {
	if result == nil {
		l.answered.Add(1)
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed, l.failure = l.failed+1, result
}

// stop waits for the outstanding replies. It returns an error if a connection has failed.
func (l *closedLoop) stop() error {
	l.stopped.Store(true)
	l.running.Wait()
	return l.broken
}
