package main

import (
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/types"

	"github.com/ringkv/ringkv/internal/controller/nodeclient"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/coordinator"
)

const (
	// leaseDuration is how long the other managers wait for a renewal before they take over.
	leaseDuration = 15 * time.Second
	// fenceTimeout leaves a margin for requests in flight.
	fenceTimeout = leaseDuration - 3*time.Second
)

var errLeaseExpired = errors.New("this manager has not renewed its leader election lease in time")

// leaderFence keeps a manager from acting after its lease has expired. Leader election alone does not: a manager that wakes from a
// long pause tries to renew for ten more seconds, and meanwhile reconciles from a cache that predates its successor's work.
type leaderFence struct {
	clock   func() time.Time
	renewed atomic.Pointer[time.Time] // when the last successful renewal was sent; nil if this manager has never led
}

func (f *leaderFence) isExpired() bool {
	renewed, now := f.renewed.Load(), f.clock()
	// The monotonic clock stops while a machine is suspended, so the wall clock counts too.
	return renewed != nil && max(now.Sub(*renewed), now.Round(0).Sub(*renewed)) > fenceTimeout
}

// guardAPI returns a transport that observes the renewals of the lease, and fails other writes while it is expired.
func (f *leaderFence) guardAPI(next http.RoundTripper) http.RoundTripper {
	return fencedTransport{f, next}
}

type fencedTransport struct {
	fence *leaderFence
	next  http.RoundTripper
}

// RoundTrip implements http.RoundTripper.
func (t fencedTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	switch {
	case req.Method == http.MethodGet:
	case strings.Contains(req.URL.Path, "/apis/coordination.k8s.io/"):
		return t.renew(req)
	case t.fence.isExpired():
		if req.Body != nil {
			req.Body.Close()
		}
		return nil, errLeaseExpired
	}
	return t.next.RoundTrip(req)
}

func (t fencedTransport) renew(req *http.Request) (*http.Response, error) {
	sent := t.fence.clock()
	resp, err := t.next.RoundTrip(req)
	switch {
	case err != nil:
	case resp.StatusCode == http.StatusOK, resp.StatusCode == http.StatusCreated:
		t.fence.renewed.Store(&sent)
	case resp.StatusCode == http.StatusConflict && t.fence.renewed.Load() != nil: // also shows a pause that stopped both clocks
		t.fence.renewed.Store(&time.Time{})
	}
	return resp, err
}

// WrappedRoundTripper lets client-go reach the transport below.
func (t fencedTransport) WrappedRoundTripper() http.RoundTripper { return t.next }

type dialFunc = func(types.NamespacedName, *nodeclient.Peers, coordinator.MemberSlot) cluster.Admin

// guardNodes makes all nodes unreachable while the lease is expired.
func (f *leaderFence) guardNodes(dial dialFunc) dialFunc {
	return func(owner types.NamespacedName, peers *nodeclient.Peers, slot coordinator.MemberSlot) cluster.Admin {
		if f.isExpired() {
			return unreachableNode{errLeaseExpired}
		}
		return dial(owner, peers, slot)
	}
}
