package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// execute runs the steps, sequentially for each node and concurrently across nodes, and returns the results in step
// order. A failed step does not stop the others; the next pass plans again.
func (c *Coordinator) execute(ctx context.Context, in Input, steps []Step) []StepResult {
	results := make([]StepResult, len(steps))
	byLane := map[string][]int{}
	var lanes []string
	for i, s := range steps {
		lane := s.MemberSlot
		if c.config.Sequential {
			lane = ""
		}
		if byLane[lane] == nil {
			lanes = append(lanes, lane)
		}
		byLane[lane] = append(byLane[lane], i)
	}
	memberSlots := map[string]MemberSlot{}
	for _, slot := range in.Spec.MemberSlots {
		memberSlots[slot.Name] = slot
	}
	var wg sync.WaitGroup
	for _, lane := range lanes {
		wg.Go(func() {
			for _, i := range byLane[lane] {
				results[i] = StepResult{steps[i], c.call(ctx, memberSlots[steps[i].MemberSlot], steps[i])}
			}
		})
	}
	wg.Wait()
	for _, r := range results {
		c.updateHints(in, r)
	}
	return results
}

func (c *Coordinator) call(ctx context.Context, slot MemberSlot, s Step) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.config.CallTimeout)
	defer cancel()
	return s.Do(ctx, c.config.Dial(slot))
}

// updateHints records the outcome of a step for later plans.
func (c *Coordinator) updateHints(in Input, r StepResult) {
	switch s := r.Step; {
	case s.Balance && r.Err == nil:
		c.hints.Transferred[s.Leader.Partition] = in.Now
	case s.Create != nil && (errors.Is(r.Err, cluster.ErrConflict) || errors.Is(r.Err, cluster.ErrInvalid)):
		// The node has seen this ID before: it was assigned to a replica that was later removed.
		c.hints.MinReplicaID[s.Create.Partition] = s.Create.ID + 1
	}
}

// recordMerges updates the times since which partitions have been surplus or merging.
func (h *Hints) recordMerges(d *Decision, now time.Time) {
	update := func(before map[uint32]time.Time, partitions []uint32) map[uint32]time.Time {
		since := make(map[uint32]time.Time, len(partitions))
		for _, p := range partitions {
			since[p] = cmp.Or(before[p], now)
		}
		return since
	}
	h.SurplusSince, h.MergingSince = update(h.SurplusSince, d.Surplus), update(h.MergingSince, d.Merging)
}

// needsTick records the fingerprint of d and reports whether it changed or d has work to do.
func (c *Coordinator) needsTick(d Decision) bool {
	f := fingerprint(d)
	c.lastMu.Lock()
	defer c.lastMu.Unlock()
	changed := f != c.lastFingerprint || len(d.Steps) > 0 || d.NextMap != nil || d.MarkInitialized
	c.lastFingerprint = f
	return changed
}

// fingerprint encodes the parts of d that appear in status, except for values that change continuously.
func fingerprint(d Decision) string {
	var b strings.Builder
	fmt.Fprint(&b, d.Converged, d.Blocked, d.Remaining.Moves, d.Remaining.Active, d.Remaining.Cleanups, d.Remaining.Splits, d.Health)
	fmt.Fprint(&b, d.Remaining.Merges, d.Surplus, d.Merges)
	for _, m := range d.Members {
		fmt.Fprint(&b, m.Name, m.Node, m.State, m.Zone, m.Up, m.Since, m.Version, m.Epoch, m.Replicas, m.Leaders, m.Draining, m.Problems)
	}
	for _, r := range d.Removable {
		fmt.Fprint(&b, r.MemberSlot, r.Node)
	}
	for _, r := range append(slices.Clone(d.Kept), d.Replacements...) {
		fmt.Fprint(&b, r.MemberSlot, DescribeFailures(r.Proof))
	}
	return b.String()
}
