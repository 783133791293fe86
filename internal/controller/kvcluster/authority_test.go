package kvcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	corev1 "k8s.io/api/core/v1"

	"github.com/ringkv/ringkv/internal/controller/objects"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/pki"
)

// newTestSigner returns a signer with a new CA for cluster shop/demo.
func newTestSigner(t *testing.T, now time.Time) *signer {
	t.Helper()
	a, err := pki.NewAuthority("test", now)
	require.NoError(t, err)
	cert, key, err := a.PEM()
	require.NoError(t, err)
	s, err := newSigner(cert, key, pki.Name{Cluster: "demo", Namespace: "shop"}, now)
	require.NoError(t, err)
	return s
}

// reportsFor returns the reports of three nodes: two that have loaded current, and one that has loaded lagging.
func reportsFor(t *testing.T, current, lagging certBundle) tlsReports {
	t.Helper()
	out := tlsReports{pods: 3}
	for _, files := range []certBundle{current, current, lagging} {
		i, err := files.identity()
		require.NoError(t, err)
		out.nodes = append(out.nodes, cluster.PeerTLSStatus{Expires: cluster.MillisOf(i.Expires()), Authorities: i.Authorities()})
	}
	return out
}

func TestCARotationWaitsForAllNodes(t *testing.T) {
	now := time.Now()
	old, next := newTestSigner(t, now), newTestSigner(t, now)
	next.now = now.Add(time.Hour)
	first, err := old.nextNodeCert(nil, tlsReports{pods: 3})
	require.NoError(t, err)
	step := func(has, late certBundle) certBundle {
		t.Helper()
		out, err := next.nextNodeCert(has, reportsFor(t, has, late))
		require.NoError(t, err)
		return out
	}
	both := step(first, first)
	require.Equal(t, first[corev1.TLSCertKey], both[corev1.TLSCertKey])
	require.Equal(t, string(next.cert)+string(old.cert), string(both[objects.ClientCAKey]))
	require.Equal(t, both, step(both, first), "one node does not trust the new CA yet")
	signed := step(both, both)
	require.NotEqual(t, first[corev1.TLSCertKey], signed[corev1.TLSCertKey])
	require.True(t, both.trusts(signed, next.name) && signed.trusts(both, next.name), "nodes at either stage trust each other")
	require.False(t, first.trusts(signed, next.name))
	require.Equal(t, signed, step(signed, both), "one node still presents the old certificate")
	alone := step(signed, signed)
	require.Equal(t, string(next.cert), string(alone[objects.ClientCAKey]))
	require.Equal(t, alone, step(alone, alone), "the rotation is complete")
}

func TestNodeCertRenewalSchedule(t *testing.T) {
	s := newTestSigner(t, time.Now())
	has, err := s.nextNodeCert(nil, tlsReports{})
	require.NoError(t, err)
	renewals, checks := 0, 0
	for end := s.authority.Expires(); s.now.Before(end); s.now = s.now.Add(3 * day) {
		next, err := s.nextNodeCert(has, tlsReports{pods: 3}) // renewal needs no reports from the nodes
		require.NoError(t, err)
		if string(next[corev1.TLSCertKey]) != string(has[corev1.TLSCertKey]) {
			renewals++
		}
		i, err := next.identity()
		require.NoError(t, err)
		require.True(t, i.Expires().Sub(s.now) > nodeCertRenewBefore ||
			i.Expires().Sub(s.now) > s.authority.Expires().Sub(s.now)-day/2, "at %s", s.now)
		has = next
		checks++
	}
	require.Greater(t, checks, 1000)
	require.Less(t, renewals, 30)

	late := newTestSigner(t, time.Now())
	has, err = late.nextNodeCert(nil, tlsReports{})
	require.NoError(t, err)
	late.now = late.now.Add(2 * nodeCertLifetime)
	next, err := late.nextNodeCert(has, tlsReports{pods: 3})
	require.NoError(t, err)
	require.NotEqual(t, has, next, "an expired certificate is renewed even if no node is reachable")
}
