package objects

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
)

// newLargeRecord returns the record of a cluster with the longest possible names.
func newLargeRecord(nodes, partitions, replicationFactor int) *coordinator.Record {
	name, namespace := strings.Repeat("n", 52), strings.Repeat("s", 63)
	r := &coordinator.Record{ClusterID: cluster.NewClusterID(), Initialized: true,
		Map: &cluster.Map{Partitions: partitions, Settings: cluster.DefaultSettings()}}
	for i := range nodes {
		pod := PodName(name, i)
		host := PodHost(namespace, name, pod)
		r.Map.Members = append(r.Map.Members, cluster.Member{
			ID: cluster.NewNodeID(), Name: pod, State: cluster.MemberActive, Zone: strings.Repeat("z", 63),
			PeerAddress: host + ":7000", RESPAddress: host + ":6379", ClusterAddress: host + ":6380", ClusterTLSAddress: host + ":6390",
			OutsideAddress: fmt.Sprintf("%s.%s:6381", pod, strings.Repeat("o", 180)), HTTPAddress: host + ":8080",
		})
	}
	for p := range partitions {
		var replicas []cluster.Replica
		for c := range replicationFactor {
			replicas = append(replicas, cluster.Replica{ID: uint64(c + 1), Node: r.Map.Members[(p*31+c*67)%nodes].ID})
		}
		r.Map.Initial = append(r.Map.Initial, replicas)
	}
	return r
}

func TestLargestRecordFitsInConfigMap(t *testing.T) {
	for name, c := range map[string]struct {
		record *coordinator.Record
		format string
	}{
		"as always":   {newLargeRecord(100, 256, 3), "1"},
		"the largest": {newLargeRecord(500, 1024, 7), "2"},
	} {
		t.Run(name, func(t *testing.T) {
			data, err := RecordData(c.record)
			require.NoError(t, err)
			require.Equal(t, c.format, data["format"], "versions that support only format 1 can read records that fit in it")
			size := 0
			for _, v := range data {
				size += len(v)
			}
			require.Less(t, size, 1<<19, "the record uses less than half of the ConfigMap size limit")
			again, err := ReadRecord(&corev1.ConfigMap{Data: data})
			require.NoError(t, err)
			require.Equal(t, c.record, again)
		})
	}
	_, err := ReadRecord(&corev1.ConfigMap{Data: map[string]string{"format": "2", "record.json.gz": "H4sI"}})
	require.ErrorContains(t, err, "is damaged")
}

func TestEarlierVersionsRejectARecordWithMerges(t *testing.T) {
	history := ring.History{Splits: []ring.Split{{Done: true, Merge: 7, Merged: true}}}
	want := &coordinator.Record{Map: &cluster.Map{Partitions: 1, History: history}}
	data, err := RecordData(want)
	require.NoError(t, err)
	require.Equal(t, "3", data["format"])
	got, err := ReadRecord(&corev1.ConfigMap{Data: data})
	require.NoError(t, err)
	require.Equal(t, want, got)
}
