package e2e

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/api/v1alpha1"
	"github.com/ringkv/ringkv/internal/kvctl/localcluster"
	"github.com/ringkv/ringkv/test/clients"
	"github.com/ringkv/ringkv/test/e2e/framework"
)

var chaosTime = flag.Duration("chaos.time", 0, "start new rounds of faults for this long; by default, there is one round")

// The size of the KVCluster, to which it returns after each round.
const (
	chaosNodes = 5
	// maxChaosNodes is the size during a scale-up fault.
	maxChaosNodes = chaosNodes + 1
)

// chaosSpecs runs the clients and history checks of test/chaos against Kubernetes-specific faults.
func chaosSpecs() {
	It("keeps its guarantees under random faults", Label("chaos"), func(ctx SpecContext) {
		cluster := fixture.Replace(ctx, "chaos", partitions, func(s *v1alpha1.KVClusterSpec) {
			s.Nodes, s.Service.Type = chaosNodes, corev1.ServiceTypeNodePort
		})
		seed := uint64(GinkgoRandomSeed())
		AddReportEntry("seed", fmt.Sprintf("%d (repeat with -ginkgo.seed=%d)", seed, seed))
		c := &chaos{cluster: cluster, seed: seed, start: time.Now()}
		nodePorts := cluster.ExposeNodePorts(ctx, maxChaosNodes)
		c.load = clients.New(clients.Cluster{
			Partitions: partitions, MapAddress: nodePorts.Resolve, Now: c.now, Problem: c.problem,
			Addresses: func() []localcluster.Addresses { return nodePorts.Addresses(chaosNodes) },
		}, seed)

		loadCtx, stopLoad := context.WithCancel(ctx)
		var loaded sync.WaitGroup
		loaded.Go(func() { c.load.Run(loadCtx) })
		for round := 1; round == 1 || c.now() < *chaosTime && c.ok(); round++ {
			c.round(ctx, round)
		}
		stopLoad()
		loaded.Wait()
		c.finish(ctx)
	}, SpecTimeout(*chaosTime+20*time.Minute))
}

// chaos holds the state of one chaos run.
type chaos struct {
	cluster       *framework.Cluster
	load          *clients.Load
	seed          uint64
	start         time.Time
	recoveryTimes []time.Duration // one per round

	mu       sync.Mutex
	problems []string // violated guarantees; guarded by mu
}

func (c *chaos) now() time.Duration { return time.Since(c.start) }

func (c *chaos) logf(format string, args ...any) {
	GinkgoWriter.Printf("%8.2fs  %s\n", c.now().Seconds(), fmt.Sprintf(format, args...))
}

// problem records a violated guarantee.
func (c *chaos) problem(format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	c.logf("PROBLEM %s", text)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.problems = append(c.problems, fmt.Sprintf("%.2fs: %s", c.now().Seconds(), text))
}

// ok reports whether no problem has been recorded.
func (c *chaos) ok() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.problems) == 0
}

// expect records a failed assertion as a problem, so that later checks still run.
func (c *chaos) expect(check func()) {
	if err := InterceptGomegaFailure(check); err != nil {
		c.problem("%v", err)
	}
}

// round injects each kind of fault once and waits for the cluster to recover.
func (c *chaos) round(ctx context.Context, number int) {
	framework.Step("round %d of faults", number)
	start := time.Now()
	var all sync.WaitGroup
	for _, f := range schedule(c.seed, number) {
		framework.Wait(ctx, time.Until(start.Add(f.at)))
		all.Go(func() { c.inject(ctx, f) })
	}
	all.Wait()
	healed := time.Now()
	c.expect(func() {
		c.cluster.WaitRebalanced(ctx, framework.Recovered)
		c.cluster.ExpectTopology(ctx)
	})
	c.expectNoCrash(ctx)
	c.recoveryTimes = append(c.recoveryTimes, time.Since(healed).Round(time.Second))
}

// expectNoCrash checks that restarted containers were terminated by injected faults and did not crash.
func (c *chaos) expectNoCrash(ctx context.Context) {
	pods, err := c.cluster.Pods(ctx)
	if err != nil {
		c.problem("%v", err)
	}
	for _, p := range pods {
		for _, s := range p.Status.ContainerStatuses {
			if end := s.LastTerminationState.Terminated; end != nil && framework.Crashed(end) {
				c.problem("%s exited unexpectedly at %v: status %d, %s %q", p.Name, end.FinishedAt, end.ExitCode, end.Reason, end.Message)
			}
		}
	}
}

// finish checks the histories and the final state, and writes the report.
func (c *chaos) finish(ctx context.Context) {
	framework.Step("check the histories")
	if c.ok() {
		if err := c.load.ReadBack(ctx); err != nil {
			c.problem("%v", err)
		}
		c.expect(func() { c.cluster.ExpectEqualReplicas(ctx) })
	}
	checked := c.load.Check()
	report := c.report(checked)
	AddReportEntry("chaos", report)
	Expect(os.WriteFile(filepath.Join(env.Artifacts, "chaos.md"), []byte(report), 0o644)).To(Succeed())
	Expect(c.problems).To(BeEmpty(), "violated guarantees, with -ginkgo.seed=%d", c.seed)
}

func (c *chaos) report(checked clients.CheckStats) string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Chaos test on Kubernetes\n\nSeed %d, %v: %d nodes, replication factor 3, %d partitions.\n",
		c.seed, c.now().Round(time.Second), chaosNodes, partitions)
	fmt.Fprintf(&b, "Recovery time after each round of faults: %v.\n\n", c.recoveryTimes)
	if len(c.problems) == 0 {
		fmt.Fprintf(&b, "**All guarantees held.** %d histories with %d operations are linearizable, every key was read back, "+
			"and all replicas are identical.\n\n",
			checked.Histories, checked.Operations)
	}
	for _, p := range c.problems {
		fmt.Fprintf(&b, "**Violation:**\n```\n%s\n```\n\n", p)
	}
	var names []string
	for _, k := range faultKinds {
		names = append(names, k.name)
	}
	return b.String() + c.load.Report(names)
}
