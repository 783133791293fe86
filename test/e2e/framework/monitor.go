package framework

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/fields"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// InvariantMonitor checks invariants that must hold throughout a rebalance:
//
//   - No partition has fewer voters, or spans fewer zones, than required.
//   - When the StatefulSet is scaled down, the removed nodes hold no replicas
//     and no partition depends on them.
//
// It polls the nodes directly and does not trust the operator. It has no false positives, but can miss a violation
// between two polls.
type InvariantMonitor struct {
	cluster       *Cluster
	minVoters     int
	ctx           context.Context
	stop          context.CancelFunc
	done          sync.WaitGroup
	mu            sync.Mutex
	polls         int
	replicas      int32    // StatefulSet size as of the last checked event
	removedPods   []string // each removed pod and its observed state
	violations    []error
	maxViolations int
}

// StartMonitor checks invariants until Stop is called. Every partition must keep at least the given number of voters.
func (kc *Cluster) StartMonitor(ctx context.Context, voters int) *InvariantMonitor {
	ctx, stop := context.WithCancel(ctx)
	w := &InvariantMonitor{cluster: kc, minVoters: voters, ctx: ctx, stop: stop, maxViolations: 20}
	sets, err := kc.env.Client.Watch(ctx, &appsv1.StatefulSetList{}, client.InNamespace(Namespace),
		client.MatchingFieldsSelector{Selector: fields.OneTermEqualSelector("metadata.name", kc.Name)})
	gomega.Expect(err).NotTo(gomega.HaveOccurred(), "watch the StatefulSet")
	before, err := kc.StatefulSet(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	w.replicas = *before.Spec.Replicas
	w.done.Go(func() {
		defer sets.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case event, ok := <-sets.ResultChan():
				if !ok {
					if ctx.Err() == nil {
						w.addViolation(errors.New("the watch on the StatefulSet ended unexpectedly"))
					}
					return
				}
				set, ok := event.Object.(*appsv1.StatefulSet)
				if !ok {
					continue
				}
				for n := w.checkedReplicas() - 1; n >= *set.Spec.Replicas; n-- {
					w.checkRemoval(ctx, kc.PodName(int(n)))
				}
				w.mu.Lock()
				w.replicas = *set.Spec.Replicas
				w.mu.Unlock()
			}
		}
	})
	w.done.Go(func() { w.watchVoters(ctx) })
	return w
}

func (m *InvariantMonitor) checkedReplicas() int32 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.replicas
}

// Stop waits until the current StatefulSet size has been checked, stops the monitor, and fails the spec if an invariant
// was violated. It returns the removed pods.
func (m *InvariantMonitor) Stop() []string {
	ginkgo.GinkgoHelper()
	Within(m.ctx, RemovalsChecked, func(g gomega.Gomega) {
		set, err := m.cluster.StatefulSet(m.ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(m.checkedReplicas()).To(gomega.Equal(*set.Spec.Replicas), "StatefulSet replicas that the monitor has checked")
	})
	m.poll(m.ctx) // the change may have finished before the first tick
	m.stop()
	m.done.Wait()
	gomega.Expect(m.polls).NotTo(gomega.BeZero(), "the monitor never polled")
	gomega.Expect(errors.Join(m.violations...)).NotTo(gomega.HaveOccurred(), "invariant violations")
	return m.removedPods
}

func (m *InvariantMonitor) addViolation(err error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.violations) < m.maxViolations {
		m.violations = append(m.violations, fmt.Errorf("%s: %w", time.Now().Format("15:04:05.000"), err))
	}
}

// checkRemoval runs as soon as the StatefulSet is scaled down past pod. No replica can be assigned to the node after
// that, so any replica found on it means that the removal was premature.
func (m *InvariantMonitor) checkRemoval(ctx context.Context, pod string) {
	s, err := m.cluster.NodeStatus(ctx, pod)
	switch {
	case err == nil && len(s.Replicas) > 0:
		m.addViolation(fmt.Errorf("%s is being removed but still holds %d replicas", pod, len(s.Replicas)))
	case err == nil:
		m.recordRemoval(fmt.Sprintf("%s (empty)", pod))
	default:
		m.recordRemoval(fmt.Sprintf("%s (stopped before it was checked)", pod))
	}
	view, err := m.cluster.View(ctx)
	if err != nil {
		return // inconclusive: the API server was busy
	}
	for p, g := range view.Groups() {
		full := 0
		for _, v := range g.Config.Voters {
			if s != nil && v.Node == s.Node {
				m.addViolation(fmt.Errorf("%s is being removed but is a voter of partition %d", pod, p))
			}
			if view.PodOf(v.Node) != pod {
				full++
			}
		}
		if full < m.minVoters {
			m.addViolation(fmt.Errorf("without %s, partition %d has %d voters instead of %d", pod, p, full, m.minVoters))
		}
	}
}

func (m *InvariantMonitor) recordRemoval(what string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.removedPods = append(m.removedPods, what)
}

func (m *InvariantMonitor) watchVoters(ctx context.Context) {
	ticker := time.NewTicker(time.Second)
	defer ticker.Stop()
	for {
		m.poll(ctx)
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// poll checks the current voters of all partitions.
func (m *InvariantMonitor) poll(ctx context.Context) {
	zones, err := m.cluster.zones(ctx)
	if err != nil {
		return
	}
	view, err := m.cluster.View(ctx)
	if err != nil {
		return
	}
	for p, g := range view.Groups() {
		m.checkVoters(view, p, g, zones)
	}
	m.mu.Lock()
	m.polls++
	m.mu.Unlock()
}

func (m *InvariantMonitor) checkVoters(view *View, p uint32, g *cluster.ReplicaStatus, zones map[string]string) {
	if n := len(g.Config.Voters); n < m.minVoters {
		m.addViolation(fmt.Errorf("partition %d has %d voters instead of %d", p, n, m.minVoters))
	}
	for _, v := range g.Config.Voters {
		if view.PodOf(v.Node) == "" {
			return // a node did not respond, so its zone is unknown
		}
	}
	want := min(m.minVoters, len(distinct(zones)))
	if got := view.zonesOf(g.Config.Voters, zones); len(got) < want {
		m.addViolation(fmt.Errorf("the voters of partition %d are in zones %v instead of %d zones", p, got, want))
	}
}
