package main

import (
	"context"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/ringkv/ringkv/api/v1alpha1"
)

// statusCollector exports the conditions and node counts of KVClusters as metrics for alerting.
type statusCollector struct{ clusters client.Reader }

// The label is kvcluster_namespace because Prometheus sets "namespace" to that of the operator's pod.
var (
	condition = prometheus.NewDesc("ringkv_kvcluster_condition",
		"Status of each KVCluster condition: 1 is True, 0 is False and -1 is Unknown.",
		[]string{"kvcluster_namespace", "kvcluster", "condition"}, nil)
	wantedNodes = prometheus.NewDesc("ringkv_kvcluster_nodes",
		"Desired number of nodes of the KVCluster; 0 while it is stopped.", []string{"kvcluster_namespace", "kvcluster"}, nil)
	readyNodes = prometheus.NewDesc("ringkv_kvcluster_nodes_ready",
		"Number of nodes of the KVCluster whose pods are ready.", []string{"kvcluster_namespace", "kvcluster"}, nil)
)

// Describe implements prometheus.Collector.
func (c statusCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- condition
	ch <- wantedNodes
	ch <- readyNodes
}

// Collect implements prometheus.Collector.
func (c statusCollector) Collect(ch chan<- prometheus.Metric) {
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second) // List blocks until the cache has synced
	defer cancel()
	var all v1alpha1.KVClusterList
	if err := c.clusters.List(ctx, &all); err != nil {
		ctrl.Log.Error(err, "cannot collect the KVCluster condition metrics")
		return
	}
	value := map[metav1.ConditionStatus]float64{metav1.ConditionTrue: 1, metav1.ConditionFalse: 0, metav1.ConditionUnknown: -1}
	for _, kvc := range all.Items {
		for _, has := range kvc.Status.Conditions {
			ch <- prometheus.MustNewConstMetric(condition, prometheus.GaugeValue, value[has.Status], kvc.Namespace, kvc.Name, has.Type)
		}
		wanted, ready := kvc.Spec.DesiredNodes(), 0
		if kvc.Spec.Stopped {
			wanted = 0
		}
		for i := range kvc.Status.Members {
			if kvc.Status.Members[i].Ready {
				ready++
			}
		}
		ch <- prometheus.MustNewConstMetric(wantedNodes, prometheus.GaugeValue, float64(wanted), kvc.Namespace, kvc.Name)
		ch <- prometheus.MustNewConstMetric(readyNodes, prometheus.GaugeValue, float64(ready), kvc.Namespace, kvc.Name)
	}
}
