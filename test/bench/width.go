//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/ringkv/ringkv/test/width"
)

// widthRun compares one node with one redis-server by their CPU time; see make bench-width.
type widthRun struct {
	*run
	node     *ringkvServer
	peer     *redisServer
	selected *regexp.Regexp
	rows     []widthRow
	failures []error
}

// The ways in which clients send a case.
const (
	pipelined = "pipelined"
	singly    = "not pipelined"
	withRules = "pipelined, ACL rules"
)

func (r *run) measureWidth(ctx context.Context) (err error) {
	w := &widthRun{run: r}
	if w.selected, err = regexp.Compile("(?i)" + r.cases); err != nil {
		return fmt.Errorf("-cases: %w", err)
	}
	if w.node, err = r.startRingkv(ctx, 1, 1, 0); err != nil {
		return err
	}
	defer w.node.stop()
	if w.peer, err = r.startEmptyRedis(ctx, "always"); err != nil {
		return err
	}
	defer w.peer.stop()
	fmt.Printf("seed %d; %d rounds of %s for each case and server\n", r.seed, r.rounds, r.time)
	for _, suite := range width.Suites() {
		for i, size := range suite.Sizes {
			w.fail(suite.Name, w.measureInput(ctx, suite.Draw(size, r.seed), i == 0))
		}
	}
	w.fail("interfaces", w.measureInterfaces(ctx))
	w.fail("tools", w.measureTools(ctx))
	err = errors.Join(w.writeReport(), errors.Join(w.failures...), ctx.Err())
	if err != nil || r.cases != "" {
		return err
	}
	return w.writeChart()
}

// fail records an error, which does not end the run.
func (w *widthRun) fail(what string, err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		fmt.Printf("FAILED %s: %v\n", what, err)
		w.failures = append(w.failures, fmt.Errorf("%s: %w", what, err))
	}
}

func (w *widthRun) selects(suite, name string) bool {
	return w.selected.MatchString(suite + ": " + name)
}

// lacksCommand reports whether a server has refused a command that it does not know. Redis has some only with its modules.
func lacksCommand(err error) bool {
	return err != nil && strings.Contains(err.Error(), "ERR unknown command")
}

// measureInput measures the selected cases of a suite in one size. What a round trip and ACL rules add does not depend on the size, so
// only the smallest one has those modes.
func (w *widthRun) measureInput(ctx context.Context, in *width.Input, isSmallest bool) error {
	var cases []width.Case
	for _, c := range in.Cases {
		if w.selects(in.Name, string(c)) {
			cases = append(cases, c)
		}
	}
	modes := []string{pipelined}
	if isSmallest {
		modes = append(modes, singly)
	}
	if isSmallest && !in.NeedsAllKeys {
		modes = append(modes, withRules)
	}
	for _, mode := range modes {
		if len(cases) == 0 || ctx.Err() != nil {
			break
		}
		if err := w.measureCases(ctx, in, cases, mode); err != nil {
			return err
		}
	}
	return nil
}

func (w *widthRun) measureCases(ctx context.Context, in *width.Input, cases []width.Case, mode string) error {
	ours, err := openSession(ctx, w.node, in, mode)
	if err != nil {
		return err
	}
	defer ours.Close()
	theirs, err := openSession(ctx, w.peer, in, mode)
	if err == nil {
		defer theirs.Close()
	} else if !lacksCommand(err) {
		return fmt.Errorf("on Redis: %w", err)
	}
	for _, c := range cases {
		row := widthRow{Suite: in.Name, Case: string(c), Size: in.String(), Mode: mode}
		w.fail(row.String(), w.measureCase(ctx, row, c, ours, theirs))
	}
	return nil
}

func openSession(ctx context.Context, s server, in *width.Input, mode string) (*width.Session, error) {
	session, err := in.Open(ctx, s.addresses()[0])
	if err != nil {
		return nil, err
	}
	err = session.Run(width.AddUser)
	if err == nil && mode == withRules {
		err = session.Run(width.Login)
	}
	if err != nil {
		session.Close()
		return nil, err
	}
	return session, nil
}

// measureCase adds a row. theirs is nil if Redis cannot hold the data.
func (w *widthRun) measureCase(ctx context.Context, row widthRow, c width.Case, ours, theirs *width.Session) error {
	depth, err := warmUp(ours, c, row.Mode)
	if err != nil {
		return err
	}
	if theirs != nil {
		theirDepth, err := warmUp(theirs, c, row.Mode)
		if err == nil {
			depth = min(depth, theirDepth)
			return w.compare(ctx, row, sessionLoad(w.node, ours, c, depth), sessionLoad(w.peer, theirs, c, depth))
		}
		if !lacksCommand(err) {
			return fmt.Errorf("on Redis: %w", err)
		}
	}
	return w.compare(ctx, row, sessionLoad(w.node, ours, c, depth), nil)
}

// A pipeline has up to maxDepth repetitions of a case, but fewer if it would take much longer than longPipeline.
const (
	maxDepth     = 256
	longPipeline = 4 * time.Millisecond
)

// warmUp prepares a server for a case, and returns the depth for its pipelines.
func warmUp(s *width.Session, c width.Case, mode string) (depth int, err error) {
	if err := s.Run(width.Clean); err != nil {
		return 0, err
	}
	for depth = 1; ; depth *= 4 {
		start := time.Now()
		err := s.Clients[0].Run(c.Parse(), depth)
		if err != nil || mode == singly || depth == maxDepth || time.Since(start) > longPipeline {
			return depth, err
		}
	}
}

// cpuLoad is work for a server.
type cpuLoad struct {
	server  server
	clients int
	// calls is the number of calls that one step makes.
	calls int
	step  func(client int) error
}

func sessionLoad(s server, session *width.Session, c width.Case, depth int) *cpuLoad {
	p := c.Parse()
	return &cpuLoad{server: s, clients: width.Clients, calls: depth, step: func(client int) error {
		return session.Clients[client].Run(p, depth)
	}}
}

// measure returns the server's CPU time for one call, in microseconds. Each client makes at least one step, however long that takes.
func (l *cpuLoad) measure(duration time.Duration) (float64, error) {
	before, err := serverCPU(l.server)
	if err != nil {
		return 0, err
	}
	end, steps := time.Now().Add(duration), make([]int, l.clients)
	var clients errgroup.Group
	for client := range l.clients {
		clients.Go(func() (err error) {
			for ; err == nil && (steps[client] == 0 || time.Now().Before(end)); steps[client]++ {
				err = l.step(client)
			}
			return err
		})
	}
	if err := clients.Wait(); err != nil {
		return 0, err
	}
	after, err := serverCPU(l.server)
	calls := 0
	for _, n := range steps {
		calls += n * l.calls
	}
	return microseconds(after-before) / float64(calls), err
}

func microseconds(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// serverCPU returns the CPU time of a server with one process, and of its children that have ended.
func serverCPU(s server) (time.Duration, error) {
	pids, err := s.pids()
	if err != nil {
		return 0, err
	}
	own, err := cpuTime(pids[0])
	children, childrenErr := childrenCPUTime(pids[0])
	return own + children, errors.Join(err, childrenErr)
}

// compare measures two loads in turn, and adds a row. baseline may be nil.
func (w *widthRun) compare(ctx context.Context, row widthRow, ours, baseline *cpuLoad) error {
	measurement := func(l *cpuLoad) func() (float64, error) {
		if l == nil {
			return nil
		}
		return func() (float64, error) { return l.measure(w.time) }
	}
	return w.addRow(ctx, row, measurement(ours), measurement(baseline))
}

// addRow calls both functions in each round, and adds a row with the medians. baseline may be nil.
func (w *widthRun) addRow(ctx context.Context, row widthRow, ours, baseline func() (float64, error)) error {
	var ourValues, theirValues []float64
	collect := func(measure func() (float64, error), into *[]float64) func() error {
		return func() error {
			if measure == nil || ctx.Err() != nil {
				return ctx.Err()
			}
			value, err := measure()
			*into = append(*into, value)
			return err
		}
	}
	for round := range w.rounds {
		if err := runRotated(round, collect(ours, &ourValues), collect(baseline, &theirValues)); err != nil {
			return err
		}
	}
	row.Ours, row.Baseline = median(ourValues), median(theirValues)
	fmt.Printf("%6s %10s µs  %s\n", row.ratioText(), formatQuantity(row.Ours, ""), row)
	w.rows = append(w.rows, row)
	return nil
}
