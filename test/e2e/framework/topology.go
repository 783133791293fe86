package framework

import (
	"context"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
)

// ExpectTopology queries the nodes and asserts that the converged cluster matches its spec. Every partition must have a
// leader and exactly the desired number of voters, on distinct nodes and spread over as many zones as possible. No node
// may have stray replicas or exceed its bounded share.
//
// Zone spread takes precedence over balance, so if zones differ in size the bound applies within each zone.
func (kc *Cluster) ExpectTopology(ctx context.Context) {
	c := kc.MustGet(ctx)
	zones, err := kc.zones(ctx)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	v := kc.viewWithLeaders(ctx)
	factor := int(c.Spec.ReplicationFactor)
	gomega.Expect(v.Statuses).To(gomega.HaveLen(int(c.Spec.DesiredNodes())), "nodes")

	groups, partitions := v.Groups(), v.Partitions()
	gomega.Expect(partitions).To(gomega.BeNumerically(">=", int(c.Spec.Partitions)), "partitions")
	for p, g := range groups {
		gomega.Expect(g.Config.Voters).To(gomega.HaveLen(factor), "voters of partition %d", p)
		gomega.Expect(g.Config.Learners).To(gomega.BeEmpty(), "learners of partition %d", p)
		gomega.Expect(g.Config.Outgoing).To(gomega.BeEmpty(), "outgoing voters of partition %d", p)
		gomega.Expect(v.zonesOf(g.Config.Voters, zones)).To(gomega.HaveLen(min(factor, len(distinct(zones)))), "zones of partition %d", p)
	}
	held := 0
	for _, p := range v.Pods {
		replicas := v.Statuses[p.Name].Replicas
		held += len(replicas)
		gomega.Expect(replicas).To(gomega.HaveLen(v.VoterCount(p.Name)), "replicas on %s must match the Raft configurations", p.Name)
	}
	gomega.Expect(held).To(gomega.Equal(partitions*factor), "replicas on all nodes")
	v.expectBalance(kc.slotsByPod(ctx, v), zones)
}

// loadBound is the fraction by which a node's slots may exceed the average.
const loadBound = 0.15

// slotsByPod returns the number of slots of which each pod's node is a voter.
func (kc *Cluster) slotsByPod(ctx context.Context, v *View) map[string]int {
	var cm corev1.ConfigMap
	key := client.ObjectKey{Namespace: Namespace, Name: objects.RecordName(kc.Name)}
	gomega.Expect(kc.env.Client.Get(ctx, key, &cm)).To(gomega.Succeed())
	record, err := objects.ReadRecord(&cm)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	slotMap, held := record.Map.SlotMap(), map[string]int{}
	for p, g := range v.Groups() {
		for _, voter := range g.Config.Voters {
			held[v.PodOf(voter.Node)] += slotMap.RangeAt(p, g.Extent).Len()
		}
	}
	return held
}

// expectBalance checks loadBound across all nodes if the zones are of equal size, and per zone otherwise.
func (v *View) expectBalance(slots map[string]int, zones map[string]string) {
	perZone := map[string][]string{}
	for _, p := range v.Pods {
		perZone[zones[p.Name]] = append(perZone[zones[p.Name]], p.Name)
	}
	even := true
	for _, pods := range perZone {
		even = even && len(pods)*len(perZone) == len(v.Pods)
	}
	if even {
		perZone = map[string][]string{"": nil}
		for _, p := range v.Pods {
			perZone[""] = append(perZone[""], p.Name)
		}
	}
	for zone, pods := range perZone {
		total := 0
		for _, p := range pods {
			total += slots[p]
		}
		average := float64(total) / float64(len(pods))
		limit := (1 + loadBound) * average
		for _, p := range pods {
			gomega.Expect(slots[p]).To(gomega.BeNumerically("<=", limit), "slots on %s (zone %q, average %.0f)", p, zone, average)
		}
	}
}

// zones returns the zone of each scheduled pod, keyed by pod name.
func (kc *Cluster) zones(ctx context.Context) (map[string]string, error) {
	var nodes corev1.NodeList
	if err := kc.env.Client.List(ctx, &nodes); err != nil {
		return nil, err
	}
	byNode := map[string]string{}
	for _, n := range nodes.Items {
		byNode[n.Name] = n.Labels[corev1.LabelTopologyZone]
	}
	pods, err := kc.Pods(ctx)
	if err != nil {
		return nil, err
	}
	byPod := map[string]string{}
	for _, p := range pods {
		if p.Spec.NodeName != "" {
			byPod[p.Name] = byNode[p.Spec.NodeName]
		}
	}
	return byPod, nil
}

// zonesOf returns the distinct zones of the replicas whose nodes responded.
func (v *View) zonesOf(replicas []cluster.Replica, zones map[string]string) []string {
	in := map[string]string{}
	for _, r := range replicas {
		if pod := v.PodOf(r.Node); pod != "" {
			in[pod] = zones[pod]
		}
	}
	return distinct(in)
}

func distinct(m map[string]string) []string {
	seen := map[string]bool{}
	var values []string
	for _, v := range m {
		if !seen[v] {
			seen[v] = true
			values = append(values, v)
		}
	}
	return values
}
