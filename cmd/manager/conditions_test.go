package main

import (
	"context"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/stretchr/testify/require"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// fakeClusterCache is a client.Reader that lists a fixed set of KVClusters.
type fakeClusterCache []v1alpha1.KVCluster

func (c fakeClusterCache) Get(context.Context, client.ObjectKey, client.Object, ...client.GetOption) error {
	panic("unexpected call")
}

func (c fakeClusterCache) List(_ context.Context, list client.ObjectList, _ ...client.ListOption) error {
	list.(*v1alpha1.KVClusterList).Items = c
	return nil
}

func TestStatusCollector(t *testing.T) {
	shop := v1alpha1.KVCluster{ObjectMeta: metav1.ObjectMeta{Namespace: "web", Name: "shop"}}
	shop.Status.Conditions = []metav1.Condition{
		{Type: "Available", Status: metav1.ConditionTrue}, {Type: "BackedUp", Status: metav1.ConditionFalse},
		{Type: "Degraded", Status: metav1.ConditionUnknown},
	}
	shop.Spec.Nodes = 3
	shop.Status.Members = []v1alpha1.MemberStatus{{Name: "shop-0", Ready: true}, {Name: "shop-1"}, {Name: "shop-2", Ready: true}}
	old := v1alpha1.KVCluster{
		ObjectMeta: metav1.ObjectMeta{Namespace: "web", Name: "old"}, Spec: v1alpha1.KVClusterSpec{Nodes: 3, Stopped: true},
	}
	registry := prometheus.NewRegistry()
	require.NoError(t, registry.Register(statusCollector{fakeClusterCache{shop, old}}))
	found, err := registry.Gather()
	require.NoError(t, err)
	values := map[string]float64{}
	for _, family := range found {
		for _, m := range family.Metric {
			labels := []string{strings.TrimPrefix(family.GetName(), "ringkv_kvcluster_")}
			for _, l := range m.Label {
				labels = append(labels, l.GetValue())
			}
			values[strings.Join(labels, " ")] = m.Gauge.GetValue()
		}
	}
	require.Equal(t, map[string]float64{
		"condition Available shop web": 1, "condition BackedUp shop web": 0, "condition Degraded shop web": -1,
		"nodes shop web": 3, "nodes_ready shop web": 2, "nodes old web": 0, "nodes_ready old web": 0,
	}, values)
}
