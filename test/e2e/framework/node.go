package framework

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
)

// NodeStatus fetches the status of the node in a pod directly from its peer port, bypassing the operator.
func (kc *Cluster) NodeStatus(ctx context.Context, pod string) (s *cluster.NodeStatus, err error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	err = kc.callNode(ctx, pod, func(n *admin.Client) error {
		s, err = n.Status(ctx)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("get the status of %s: %w", pod, err)
	}
	return s, nil
}

// statusTimeout bounds a status request. The API server tries for 30s to reach a pod that just lost its network, and a
// caller polling all nodes would meanwhile miss changes on the others.
const statusTimeout = 3 * time.Second

// proxy calls a port of a pod through the API server.
func (e *Environment) proxy(ctx context.Context, method, pod string, port int, path string, query map[string]string) ([]byte, error) {
	r := e.Clientset.CoreV1().RESTClient().Verb(method).Namespace(Namespace).Resource("pods").
		Name(fmt.Sprintf("%s:%d", pod, port)).SubResource("proxy").Suffix(path)
	for k, v := range query {
		r = r.Param(k, v)
	}
	return r.Do(ctx).Raw()
}

// View holds the statuses of all responding nodes, taken at about the same time.
type View struct {
	Pods     []corev1.Pod
	Statuses map[string]*cluster.NodeStatus // by pod name, for nodes that responded
	Errors   map[string]error               // by pod name, for nodes that did not
}

// View queries every node once.
func (kc *Cluster) View(ctx context.Context) (*View, error) {
	pods, err := kc.Pods(ctx)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(pods, func(a, b corev1.Pod) int { return cmp.Compare(a.Name, b.Name) })
	v := &View{Pods: pods, Statuses: map[string]*cluster.NodeStatus{}, Errors: map[string]error{}}
	for _, p := range pods {
		s, err := kc.NodeStatus(ctx, p.Name)
		if err != nil {
			v.Errors[p.Name] = err
			continue
		}
		v.Statuses[p.Name] = s
	}
	return v, nil
}

// MustView is like View, but requires every node to respond. It retries, because requests go through the API server,
// which can fail even if the node is healthy.
func (kc *Cluster) MustView(ctx context.Context) *View {
	ginkgo.GinkgoHelper()
	var v *View
	Within(ctx, AllNodesRespond, func(g gomega.Gomega) {
		var err error
		v, err = kc.View(ctx)
		g.Expect(err).NotTo(gomega.HaveOccurred())
		g.Expect(v.Errors).To(gomega.BeEmpty(), "unreachable nodes")
	})
	return v
}

// Placement returns the placement from a view in which every partition has a leader.
func (kc *Cluster) Placement(ctx context.Context) []string {
	ginkgo.GinkgoHelper()
	return kc.viewWithLeaders(ctx).Placement()
}

// viewWithLeaders retries because nodes are queried sequentially, so a partition may appear leaderless during a leadership transfer. Even a
// converged cluster makes those.
func (kc *Cluster) viewWithLeaders(ctx context.Context) (v *View) {
	ginkgo.GinkgoHelper()
	Within(ctx, AllNodesRespond, func(g gomega.Gomega) {
		v = kc.MustView(ctx)
		g.Expect(v.Groups()).To(gomega.HaveLen(v.Partitions()), "partitions with a leader")
	})
	return v
}

// ExpectEqualReplicas waits until all replicas of each partition are at the same revision, and asserts that their
// states match. There must be no concurrent writes.
func (kc *Cluster) ExpectEqualReplicas(ctx context.Context) {
	ginkgo.GinkgoHelper()
	for _, partition := range kc.MustView(ctx).partitionNumbers() {
		var hashes map[string]string // by pod
		Within(ctx, ReplicasEqual, func(g gomega.Gomega) {
			pods, err := kc.Pods(ctx)
			g.Expect(err).NotTo(gomega.HaveOccurred())
			hashes = map[string]string{}
			revisions := map[uint64]bool{}
			for _, p := range pods {
				var s *cluster.StateStatus
				g.Expect(kc.callNode(ctx, p.Name, func(n *admin.Client) (err error) {
					s, err = n.PartitionState(ctx, partition)
					return err
				})).To(gomega.Succeed())
				if s.Replica != 0 {
					hashes[p.Name], revisions[s.Revision] = s.Hash, true
				}
			}
			g.Expect(revisions).To(gomega.HaveLen(1), "revisions of partition %d", partition)
		})
		gomega.Expect(distinct(hashes)).To(gomega.HaveLen(1), "states of partition %d, by pod: %v", partition, hashes)
	}
}

// Partitions returns the number of partitions.
func (v *View) Partitions() int { return len(v.partitionNumbers()) }

// partitionNumbers returns the partitions that have a replica. Merges leave gaps in the numbers.
func (v *View) partitionNumbers() (numbers []uint32) {
	for _, s := range v.Statuses {
		for i := range s.Replicas {
			numbers = append(numbers, s.Replicas[i].Partition)
		}
	}
	slices.Sort(numbers)
	return slices.Compact(numbers)
}

// Groups returns the leader's status for each partition. Leaderless partitions are omitted. If two replicas claim
// leadership, the higher term wins.
func (v *View) Groups() map[uint32]*cluster.ReplicaStatus {
	groups := map[uint32]*cluster.ReplicaStatus{}
	for _, s := range v.Statuses {
		for i := range s.Replicas {
			r := &s.Replicas[i]
			if r.Role != cluster.RoleLeader {
				continue
			}
			if g := groups[r.Partition]; g == nil || g.Term < r.Term {
				groups[r.Partition] = r
			}
		}
	}
	return groups
}

// PodOf returns the pod of the given node, or "" if the node did not respond.
func (v *View) PodOf(id cluster.NodeID) string {
	for pod, s := range v.Statuses {
		if s.Node == id {
			return pod
		}
	}
	return ""
}

// LeaderCount returns the number of partitions led by the node in pod.
func (v *View) LeaderCount(pod string) int {
	n := 0
	if s := v.Statuses[pod]; s != nil {
		for _, r := range s.Replicas {
			if r.Role == cluster.RoleLeader {
				n++
			}
		}
	}
	return n
}

// BusiestPod returns the pod that leads the most partitions, or "" if there are no leaders.
func (v *View) BusiestPod() string {
	best := ""
	for _, p := range v.Pods {
		if n := v.LeaderCount(p.Name); n > 0 && (best == "" || n > v.LeaderCount(best)) {
			best = p.Name
		}
	}
	return best
}

// ReplicasCreated returns the number of replicas ever created, excluding the initial three of each partition. It relies
// on replica IDs never being reused. The difference between two views is the number of replicas moved in between.
func (v *View) ReplicasCreated() int {
	n := 0
	for _, g := range v.Groups() {
		n += int(g.Config.NextReplicaID) - 1 - 3
	}
	return n
}

// VoterCount returns the number of partitions in which the pod's node is a voter, according to the leaders.
func (v *View) VoterCount(pod string) int {
	s := v.Statuses[pod]
	if s == nil {
		return 0
	}
	n := 0
	for _, g := range v.Groups() {
		if slices.ContainsFunc(g.Config.Voters, func(r cluster.Replica) bool { return r.Node == s.Node }) {
			n++
		}
	}
	return n
}

// Placement returns one line per partition with its Raft configuration. If two views have equal placements, no replica
// moved in between.
func (v *View) Placement() []string {
	var lines []string
	for p, g := range v.Groups() {
		lines = append(lines, fmt.Sprintf("%4d: voters %v learners %v outgoing %v next %d",
			p, g.Config.Voters, g.Config.Learners, g.Config.Outgoing, g.Config.NextReplicaID))
	}
	slices.Sort(lines)
	return lines
}
