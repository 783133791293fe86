package main

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	coordinationv1 "k8s.io/api/coordination/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

func TestManagerActsOnlyWithinItsLease(t *testing.T) {
	var leaseStatus atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if strings.Contains(r.URL.Path, "/leases") {
			w.WriteHeader(int(leaseStatus.Load()))
		}
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	now := time.Now()
	fence := &leaderFence{clock: func() time.Time { return now }}
	api, err := kubernetes.NewForConfig(&rest.Config{Host: server.URL, QPS: -1, WrapTransport: fence.guardAPI})
	require.NoError(t, err)
	lease := &coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: "lease"}}

	for _, step := range []struct {
		name    string
		renewal int32 // the status of the response
		pause   time.Duration
		fenced  bool
	}{
		{"a standby has lost an election", http.StatusConflict, time.Hour, false},
		{"it leads", http.StatusOK, fenceTimeout, false},
		{"it cannot renew", http.StatusInternalServerError, time.Second, true},
		{"it renews before a takeover", http.StatusOK, 0, false},
		{"another manager has written the lease", http.StatusConflict, 0, true},
		{"it was paused", http.StatusOK, leaseDuration, true},
	} {
		leaseStatus.Store(step.renewal)
		_, err := api.CoordinationV1().Leases("operator").Update(t.Context(), lease, metav1.UpdateOptions{})
		require.Equal(t, step.renewal == http.StatusOK, err == nil, step.name)
		now = now.Add(step.pause)

		_, err = api.CoreV1().Pods("shop").Get(t.Context(), "demo-0", metav1.GetOptions{})
		require.NoError(t, err, step.name)
		err = api.CoreV1().Pods("shop").Delete(t.Context(), "demo-0", metav1.DeleteOptions{})
		require.Equal(t, step.fenced, errors.Is(err, errLeaseExpired), step.name)
		err = fence.guardNodes(newDialer().dial)(types.NamespacedName{}, nil, coordinator.MemberSlot{}).Drain(t.Context())
		require.Equal(t, step.fenced, errors.Is(err, errLeaseExpired), step.name)
	}
}
