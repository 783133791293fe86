package framework

import (
	"context"
	"fmt"
	"io"
	"sync"
	"text/tabwriter"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/ringkv/ringkv/internal/kvctl/load"
)

// ScenarioResult records the effect of one scenario on the load.
type ScenarioResult struct {
	Scenario    string
	Duration    time.Duration
	Phase       load.PhaseStats
	PauseBudget Budget // limit on the longest pause
	Verified    load.Verification
	// Wrong and Late count the incorrect replies and late writes seen during the scenario.
	Wrong, Late uint64
	// Moved is the number of replicas moved, or -1 if some leader could not be queried.
	Moved int
	// Stall is the longest stall of the host machine.
	Stall time.Duration
	// Complete is false if the scenario failed before its results were collected.
	Complete bool
}

// Recorder collects the scenario results of a run. It is safe for concurrent use.
type Recorder struct {
	mu      sync.Mutex
	results []ScenarioResult
}

// UnderLoad runs a scenario and records its result. It asserts that no acknowledged write was lost, no reply was
// incorrect, and no operation exceeded the limit.
func (r *Recorder) UnderLoad(ctx context.Context, d *Cluster, name string, limit Budget, scenario func()) {
	ginkgo.GinkgoHelper()
	a := ScenarioResult{Scenario: name, PauseBudget: limit, Moved: -1}
	start := time.Now()
	stalls, err := StartStallMonitor(d.env.Artifacts)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	defer func() { // record failed scenarios too
		a.Duration = time.Since(start)
		a.Stall = stalls.Stop()
		r.add(a)
	}()

	before, err := d.Load.Stats(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	view, err := d.View(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	gomega.Expect(d.Load.Phase(ctx, name)).To(gomega.Succeed())
	scenario()
	// Verification pauses the workers, so it gets its own phase.
	gomega.Expect(d.Load.Phase(ctx, "verification")).To(gomega.Succeed())
	a.Stall = stalls.Stop()
	a.Verified, err = d.Load.Verify(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	after, err := d.Load.Stats(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())

	phase := after.Phase(name)
	gomega.Expect(phase).NotTo(gomega.BeNil(), "load phase %q", name)
	a.Phase = *phase
	a.Wrong = after.Violations.Total() - before.Violations.Total()
	a.Late = after.Late - before.Late
	if v, err := d.View(ctx); err == nil && len(v.Groups()) == len(view.Groups()) {
		a.Moved = v.ReplicasCreated() - view.ReplicasCreated()
	}
	a.Complete = true
	a.expect(after)
}

func (r *ScenarioResult) expect(s load.Stats) {
	ginkgo.GinkgoHelper()
	gomega.Expect(r.Phase.Writes.Succeeded).NotTo(gomega.BeZero(), "acknowledged writes: without any, the test proves nothing")
	gomega.Expect(r.Verified.Read).To(gomega.Equal(r.Verified.Keys), "keys that could be read back: %s", r.Verified.LastError)
	gomega.Expect(r.Verified.Lost).To(gomega.BeZero(), "lost acknowledged writes: %v", r.Verified.Samples)
	gomega.Expect(r.Verified.Wrong).To(gomega.BeZero(), "keys with a value that was rejected or never written: %v", r.Verified.Samples)
	gomega.Expect(r.Wrong).To(gomega.BeZero(), "incorrect replies during the run: %v", s.Violations.Samples)
	if r.PauseBudget.Limit == 0 {
		return
	}
	for kind, o := range map[string]load.OperationStats{"write": r.Phase.Writes, "read": r.Phase.Reads} {
		gomega.Expect(o.Pause.Millis.Duration()).To(gomega.BeNumerically("<=", r.PauseBudget.Limit),
			"the longest %s, which began at %s; the host itself stalled for up to %s; failed attempts: %q",
			kind, o.Pause.At.Format("15:04:05.000"), r.Stall.Round(time.Millisecond), o.Pause.Failures)
	}
}

func (r *Recorder) add(a ScenarioResult) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results = append(r.results, a)
}

// Print writes the results as a table.
func (r *Recorder) Print(w io.Writer) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprint(t, "scenario\ttook\twrites\treads\tkeys\tlost\twrong\tlate\tunknown\t"+
		"longest write\tlongest read\tlimit\tmachine stall\tmoved\t\n")
	var writes, reads uint64
	var unfinished []ScenarioResult
	lost := 0
	for _, a := range r.results {
		if !a.Complete {
			unfinished = append(unfinished, a)
			continue
		}
		limit := "-"
		if a.PauseBudget.Limit > 0 {
			limit = a.PauseBudget.Limit.String()
		}
		moved := "?"
		if a.Moved >= 0 {
			moved = fmt.Sprint(a.Moved)
		}
		p := a.Phase
		fmt.Fprintf(t, "%s\t%s\t%d\t%d\t%d\t%d\t%d\t%d\t%d\t%s\t%s\t%s\t%s\t%s\t\n", a.Scenario, a.Duration.Round(time.Second),
			p.Writes.Succeeded, p.Reads.Succeeded, a.Verified.Acknowledged, a.Verified.Lost,
			uint64(a.Verified.Wrong)+a.Wrong, uint64(a.Verified.Late)+a.Late, p.Writes.Unknown,
			p.Writes.Pause.Millis.Duration().Round(time.Millisecond), p.Reads.Pause.Millis.Duration().Round(time.Millisecond), limit,
			a.Stall.Round(time.Millisecond), moved)
		writes, reads, lost = writes+p.Writes.Succeeded, reads+p.Reads.Succeeded, lost+a.Verified.Lost
	}
	if err := t.Flush(); err != nil {
		return err
	}
	for _, a := range unfinished {
		fmt.Fprintf(w, "%s: failed after %s, before its results were collected\n", a.Scenario, a.Duration.Round(time.Second))
	}
	_, err := fmt.Fprintf(w, "%d writes acknowledged, %d reads, %d keys lost\n", writes, reads, lost)
	return err
}
