package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/admin"
	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// fakeManager serves the status of replication, if it has one, and records the other actions.
type fakeManager struct {
	admin.StandbyServer
	status  *cluster.StandbyStatus
	actions chan cluster.StandbyRequest
}

func (m *fakeManager) Standby(_ context.Context, r cluster.StandbyRequest) (*cluster.StandbyResult, error) {
	if r.Action != cluster.ActionStatus {
		m.actions <- r
	}
	if m.status == nil {
		return nil, fmt.Errorf("this cluster is still being created: %w", cluster.ErrConflict)
	}
	return &cluster.StandbyResult{Status: *m.status}, nil
}

// A node learns the role a moment after the manager does. Until then, it reports a guess or nothing.
func TestCommandsDoNotActOnAGuessedRole(t *testing.T) {
	const (
		setLayout = "setdatabases Whole --no-wait"
		unknown   = "does not know its role yet"
		notHere   = "layout of its primary"
	)
	guess := &cluster.StandbyStatus{Role: cluster.Standby, Reason: cluster.StandbyStarting}
	standby := &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1}
	primary := &cluster.StandbyStatus{Role: cluster.Primary, Timeline: 2, Writable: true}
	for name, test := range map[string]struct {
		node, manager  *cluster.StandbyStatus
		beganAsStandby bool
		args           string
		refusal        string // empty if the layout is changed
	}{
		"a new standby":                        {node: guess, manager: standby, args: setLayout, refusal: notHere},
		"a restarted former primary":           {manager: standby, args: setLayout, refusal: notHere},
		"a standby without a manager":          {node: standby, args: setLayout, refusal: notHere},
		"only a guess":                         {node: guess, args: setLayout, refusal: unknown},
		"no report from a former standby":      {beganAsStandby: true, args: setLayout, refusal: unknown},
		"a restarted former standby":           {node: guess, manager: primary, args: setLayout},
		"a standby that was promoted just now": {node: standby, manager: primary, args: setLayout},
		"a cluster that never had a standby":   {args: setLayout},
		"a failover to a guessed timeline":     {node: guess, args: "standby failover --yes", refusal: unknown},
		"a switchover to a guessed timeline":   {node: guess, args: "standby switchover", refusal: unknown},
		"lost keys without a role":             {node: guess, args: "standby lost", refusal: unknown},
	} {
		t.Run(name, func(t *testing.T) {
			manager, mux := &fakeManager{status: test.manager, actions: make(chan cluster.StandbyRequest, 1)}, http.NewServeMux()
			admin.ServeStandby(mux, nil, manager)
			server := httptest.NewServer(mux)
			defer server.Close()
			fake := &targettest.Target{Observation: targettest.Observe(1, 1, 1)}
			node := &fake.Observation.Nodes[0]
			node.Status.Standby, node.Addresses[target.Peer] = test.node, server.Listener.Addr().String()
			if test.beganAsStandby {
				fake.Observation.Record.Map.Restore = &cluster.Restore{Standby: &cluster.StandbyStart{}}
			}

			cmd := newCommand(&session{open: fake})
			cmd.SetOut(io.Discard)
			cmd.SetErr(io.Discard)
			cmd.SetArgs(strings.Fields(test.args))
			err := cmd.ExecuteContext(t.Context())

			require.Empty(t, manager.actions)
			if test.refusal == "" {
				require.NoError(t, err)
				require.Equal(t, []string{"databases Whole"}, fake.Requests)
				return
			}
			require.ErrorContains(t, err, test.refusal)
			require.Empty(t, fake.Requests)
		})
	}
}
