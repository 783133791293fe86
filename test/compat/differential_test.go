package compat

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/redistest"
	"github.com/ringkv/ringkv/test/seeds"
)

// comparison sends the same commands to ringkv and Redis, on private keys, and compares the replies.
//
// A command with an unknown outcome executes at most once, possibly later. The state of its keys must therefore match
// the state in Redis either before or after the command. The comparison checks this, switches to new keys, and checks
// the abandoned keys again at the end.
type comparison struct {
	name         string
	ours, theirs *retryingClient
	commands     commandGenerator
	group        int              // number of the current key group
	abandoned    []unknownOutcome // key groups with an unknown outcome
}

// unknownOutcome is a key group whose last command may or may not have executed.
type unknownOutcome struct {
	commands      commandGenerator
	command       [][]string
	before, after string // the two valid states
}

func newComparison(name string, ours []string, theirs string, random *rand.Rand) *comparison {
	c := &comparison{
		name: name, ours: &retryingClient{addresses: ours}, theirs: &retryingClient{addresses: []string{theirs}},
		commands: commandGenerator{Rand: random},
	}
	c.newKeyGroup()
	return c
}

// newKeyGroup switches to a fresh set of keys.
func (c *comparison) newKeyGroup() {
	c.group++
	c.commands.tag = fmt.Sprintf("%s-%d", c.name, c.group)
}

// step compares one command.
func (c *comparison) step(ctx context.Context) error {
	if c.commands.IntN(500) == 0 {
		c.newKeyGroup()
	}
	command := c.commands.next()
	ours, err := c.ours.do(ctx, command)
	if errors.Is(err, errUnknownOutcome) {
		return c.resolve(ctx, command)
	}
	if err != nil {
		return err
	}
	theirs, err := c.theirs.do(ctx, command)
	if err == nil && ours != theirs {
		err = fmt.Errorf("%.300q\nours:  %.300q\nRedis: %.300q", command, ours, theirs)
	}
	return err
}

// resolve handles a command with an unknown outcome: it records both valid states, abandons the keys and checks them.
func (c *comparison) resolve(ctx context.Context, command [][]string) error {
	before, err := c.theirs.do(ctx, c.commands.stateQuery())
	if err != nil {
		return err
	}
	if _, err := c.theirs.do(ctx, command); err != nil {
		return err
	}
	after, err := c.theirs.do(ctx, c.commands.stateQuery())
	if err != nil {
		return err
	}
	o := unknownOutcome{c.commands, command, before, after}
	c.abandoned = append(c.abandoned, o)
	c.newKeyGroup()
	return c.check(ctx, &o)
}

// check verifies that the keys of o are in one of the two valid states.
func (c *comparison) check(ctx context.Context, o *unknownOutcome) error {
	for {
		now, err := c.ours.do(ctx, o.commands.stateQuery())
		switch {
		case errors.Is(err, errUnknownOutcome): // reads are safe to retry
		case err != nil:
			return err
		case now != o.before && now != o.after:
			return fmt.Errorf("after %.300q, whose outcome was unknown\nours:          %.300q\nRedis without: %.300q\nRedis with:    %.300q",
				o.command, now, o.before, o.after)
		default:
			return nil
		}
	}
}

// finish rechecks all unknown outcomes and closes the connections.
func (c *comparison) finish(ctx context.Context) error {
	for i := range c.abandoned {
		if err := c.check(ctx, &c.abandoned[i]); err != nil {
			return err
		}
	}
	c.ours.disconnect("")
	c.theirs.disconnect("")
	return nil
}

// compare runs comparisons on both ports until disturb has returned and each comparison has seen at least minReplies
// replies.
func compare(t *testing.T, minReplies int, disturb func(ctx context.Context) error) {
	if nodes == nil {
		t.Skip("slow: starts real processes")
	}
	seed := seeds.Pick(t)
	redis := redistest.Start(t)
	run := rand.Uint32() // the cluster may hold keys from an earlier run
	ctx, cancel := context.WithTimeout(t.Context(), 4*waitTimeout)
	defer cancel()
	disturbed := make(chan struct{})
	var all sync.WaitGroup
	var comparisons []*comparison
	for _, p := range []port{plain, clustered} {
		for i := range 3 {
			name := fmt.Sprintf("%x-%s-%d", run, p, i)
			c := newComparison(name, p.addresses(), redis, rand.New(rand.NewPCG(seed, uint64(len(comparisons)))))
			comparisons = append(comparisons, c)
			all.Go(func() {
				var err error
				for over := false; err == nil && (!over || c.ours.replies < minReplies); {
					select {
					case <-disturbed:
						over = true
					default:
					}
					err = c.step(ctx)
				}
				if err == nil {
					err = c.finish(ctx)
				}
				if err != nil {
					t.Errorf("%s, after %d replies: %v", c.name, c.ours.replies, err)
				}
			})
		}
	}
	err := disturb(ctx)
	close(disturbed)
	all.Wait()
	require.NoError(t, err)
	for _, c := range comparisons {
		t.Logf("%s: %d replies compared, %d unknown outcomes, %d MOVED redirects", c.name, c.ours.replies, len(c.abandoned), c.ours.moved)
	}
}

func TestRepliesMatchRedis(t *testing.T) {
	compare(t, 5000, func(context.Context) error { return nil })
}

func TestRepliesMatchRedisDuringFailover(t *testing.T) {
	compare(t, 500, func(ctx context.Context) error {
		for _, signal := range []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL} {
			for i := range nodes.Status(ctx).Nodes {
				if err := restartNode(ctx, i, signal); err != nil {
					return err
				}
			}
		}
		return nil
	})
	awaitLeaders(t)
}

// restartNode signals a node and waits until it has restarted and the cluster is ready.
func restartNode(ctx context.Context, i int, signal syscall.Signal) error {
	before := nodes.Status(ctx).Nodes[i]
	if err := syscall.Kill(before.PID, signal); err != nil {
		return err
	}
	for end := time.Now().Add(waitTimeout); ; {
		s := nodes.Status(ctx)
		switch {
		case s.Nodes[i].Restarts > before.Restarts && s.Ready():
			return nil
		case time.Now().After(end):
			return fmt.Errorf("%s is not back %s after %s", before.Name, waitTimeout, signal)
		}
		time.Sleep(20 * time.Millisecond) // poll interval
	}
}
