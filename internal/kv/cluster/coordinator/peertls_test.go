package coordinator_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
)

// TestTLSIsRequiredOnceEveryMemberUsesIt checks that requiring TLS never cuts off a member.
func TestTLSIsRequiredOnceEveryMemberUsesIt(t *testing.T) {
	spec := coordinator.Spec{
		MemberSlots: makeSlots(2), ReplicationFactor: 1, Partitions: 4, VirtualNodes: 8, Settings: cluster.DefaultSettings(),
	}
	spec.Settings.RequirePeerTLS = true
	for i := range spec.MemberSlots {
		spec.MemberSlots[i].Wanted = true
	}
	now := time.Now()
	ready, plain := cluster.PeerTLSStatus{Ready: true}, cluster.PeerTLSStatus{Ready: true, Plain: 1}
	plan := func(m *cluster.Map, tls ...cluster.PeerTLSStatus) coordinator.Decision {
		in := coordinator.Input{Spec: spec, Now: now, NewClusterID: "c", Observation: coordinator.Observation{}}
		if m != nil {
			in.Record = &coordinator.Record{ClusterID: m.ClusterID, Map: m, Initialized: true}
		}
		for i, state := range tls {
			name := spec.MemberSlots[i].Name
			s := &cluster.NodeStatus{Node: cluster.NodeID(name), Name: name, BatchFormat: formats.Latest, PeerTLS: state}
			if m != nil {
				s.ClusterID, s.Revision, s.Epoch = m.ClusterID, m.Revision, m.Epoch
			}
			in.Observation[spec.MemberSlots[i].Name] = coordinator.Probe{At: now, Status: s}
		}
		return coordinator.Plan(in)
	}
	require.True(t, plan(nil, ready, ready).NextMap.Settings.RequirePeerTLS, "a new cluster requires TLS from the start")
	first := plan(nil, ready, cluster.PeerTLSStatus{})
	require.False(t, first.NextMap.Settings.RequirePeerTLS)
	require.Contains(t, first.Notes, "TLS between nodes becomes mandatory once all nodes use it; waiting for n1")

	m := first.NextMap
	require.Nil(t, plan(m, ready, plain).NextMap)
	require.Nil(t, plan(m, ready).NextMap, "an unreachable member may have no certificate")
	m = plan(m, ready, ready).NextMap
	require.True(t, m.Settings.RequirePeerTLS)
	require.Nil(t, plan(m, ready).NextMap, "TLS stays required while a member is unreachable")
	spec.Settings.RequirePeerTLS = false
	require.False(t, plan(m, ready, ready).NextMap.Settings.RequirePeerTLS)
}
