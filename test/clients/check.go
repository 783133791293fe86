package clients

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"

	"github.com/ringkv/ringkv/test/history"
)

// ReadBack reads every key once more and adds the reads to the histories. Run must have returned.
func (l *Load) ReadBack(ctx context.Context) error { return l.readBack(ctx, l.groups) }

// Check checks every history and reports violations to Cluster.Problem. Run must have returned.
func (l *Load) Check() CheckStats {
	l.checkGroups(l.groups)
	return l.stats
}

// readBack reads every key of groups and adds the reads to their histories.
func (l *Load) readBack(ctx context.Context, groups []*group) error {
	for i, g := range groups {
		if err := l.retryCommand(ctx, g, i, append([]string{"MGET"}, g.keys()...)); err != nil {
			return err
		}
	}
	return nil
}

// searchTimeout limits the linearizability check of one history.
const searchTimeout = 2 * time.Minute

// checkGroups checks the histories of groups in parallel and reports violations.
func (l *Load) checkGroups(groups []*group) {
	var all sync.WaitGroup
	work := make(chan *group)
	for range runtime.GOMAXPROCS(0) {
		all.Go(func() {
			for g := range work {
				problem := ""
				switch history.Check(g.operations, searchTimeout) {
				case history.Illegal:
					problem = fmt.Sprintf("the history of the keys {%s} is not linearizable:\n%s", g.tag, history.Explain(g.operations, 10*time.Second))
				case history.Undecided:
					problem = fmt.Sprintf("the history of the keys {%s} (%d operations, %d unknown) could not be checked in %v",
						g.tag, len(g.operations), g.unknowns, searchTimeout)
				}
				if problem != "" {
					l.cluster.Problem("%s", problem)
				}
				l.mu.Lock()
				l.stats.Histories++
				l.stats.Operations += len(g.operations)
				l.mu.Unlock()
			}
		})
	}
	for _, g := range groups {
		work <- g
	}
	close(work)
	all.Wait()
}

// PruneRetired checks and deletes the retired groups, so that the number of keys stays constant over a run. The clients
// are paused meanwhile.
func (l *Load) PruneRetired(ctx context.Context) error {
	defer l.pause()()
	var out, in []*group
	for _, g := range l.groups {
		if l.inUse(g) {
			in = append(in, g)
		} else {
			out = append(out, g)
		}
	}
	if err := l.readBack(ctx, out); err != nil {
		return err
	}
	for _, g := range out {
		for _, key := range g.keys() {
			if err := l.retryCommand(ctx, g, int(g.partition), []string{"DEL", key}); err != nil {
				return err
			}
		}
	}
	l.checkGroups(out)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.groups = in
	return nil
}

func (l *Load) inUse(g *group) bool {
	for _, x := range l.active {
		if x == g {
			return true
		}
	}
	return false
}

// retryCommand retries a command on successive nodes until it succeeds, and records every attempt in g's history.
func (l *Load) retryCommand(ctx context.Context, g *group, start int, command []string) error {
	connections := newConnections()
	defer connections.close()
	for attempt := 0; ; attempt++ {
		nodes := l.cluster.Addresses()
		to := nodes[(start+attempt)%len(nodes)]
		o := &history.Operation{Client: clientCount, Commands: [][]string{command}, Call: l.cluster.Now().Nanoseconds()}
		try, cancel := context.WithTimeout(ctx, 10*time.Second)
		recordOutcome(o, connections.exchange(try, to.RESP, command))
		cancel()
		o.Return = l.cluster.Now().Nanoseconds()
		g.add(o)
		if o.Outcome == history.Answered {
			return nil
		}
		if ctx.Err() != nil || attempt == 100 {
			return fmt.Errorf("the keys {%s} cannot be reached: %s", g.tag, o.Reply)
		}
	}
}
