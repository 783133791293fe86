package cli

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/protocol/admin"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/ops/target/targettest"
)

// fakeManager serves the status of replication, if it has one, and records the other actions.
type fakeManager struct {
	admin.StandbyServer
	status     *cluster.StandbyStatus
	failedOver bool
	actions    chan cluster.StandbyRequest
}

func (m *fakeManager) Standby(_ context.Context, r cluster.StandbyRequest) (*cluster.StandbyResult, error) {
	if r.Action != cluster.ActionStatus {
		m.actions <- r
	}
	if m.status == nil {
		return nil, fmt.Errorf("this cluster is still being created: %w", cluster.ErrConflict)
	}
	return &cluster.StandbyResult{Status: *m.status, Failover: m.failedOver}, nil
}

// withRoles returns a cluster of one node without a backup location, in which the node and the manager report the given states.
func withRoles(t *testing.T, ofNode, ofManager *cluster.StandbyStatus) (*targettest.Target, *fakeManager) {
	manager, mux := &fakeManager{status: ofManager, actions: make(chan cluster.StandbyRequest, 1)}, http.NewServeMux()
	admin.ServeStandby(mux, nil, manager)
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	fake := &targettest.Target{Observation: targettest.Observe(1, 1, 1), BackupAdmin: &targettest.Backups{}}
	node := &fake.Observation.Nodes[0]
	node.Status.Standby, node.Addresses[target.Peer] = ofNode, server.Listener.Addr().String()
	return fake, manager
}

// runOn runs a command, and returns both output streams on one line.
func runOn(t *testing.T, fake target.Target, args string) (string, error) {
	var out strings.Builder
	cmd := newCommand(&session.Session{Target: fake})
	cmd.SetOut(&out)
	cmd.SetErr(&out)
	cmd.SetArgs(strings.Fields(args))
	err := cmd.ExecuteContext(t.Context())
	return strings.Join(strings.Fields(out.String()), " "), err
}

// A node learns the role a moment after the manager does. Until then, it reports a guess or nothing.
func TestCommandsDoNotActOnAGuessedRole(t *testing.T) {
	const (
		setLayout = "setdatabases Whole --no-wait"
		unknown   = "does not know its role yet"
		notHere   = "layout of its primary"
	)
	guess := new(cluster.UnconfirmedStatus())
	superseded := &cluster.StandbyStatus{Role: cluster.Superseded, Timeline: 2}
	standby := &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1}
	primary := &cluster.StandbyStatus{Role: cluster.Primary, Timeline: 2, Writable: true}
	for name, test := range map[string]struct {
		node, manager  *cluster.StandbyStatus
		beganAsStandby bool
		args           string
		refusal        string // empty if the layout is changed
	}{
		"a new standby":                          {node: guess, manager: standby, args: setLayout, refusal: notHere},
		"a restarted former primary":             {manager: standby, args: setLayout, refusal: notHere},
		"a standby without a manager":            {node: standby, args: setLayout, refusal: notHere},
		"only a guess":                           {node: guess, args: setLayout, refusal: unknown},
		"no report from a former standby":        {beganAsStandby: true, args: setLayout, refusal: unknown},
		"a restarted former standby":             {node: guess, manager: primary, args: setLayout},
		"a standby that was promoted just now":   {node: standby, manager: primary, args: setLayout},
		"a cluster that never had a standby":     {args: setLayout},
		"a failover to a guessed timeline":       {node: guess, args: "standby failover --yes", refusal: unknown},
		"a switchover to a guessed timeline":     {node: guess, args: "standby switchover", refusal: unknown},
		"lost keys without a role":               {node: guess, args: "standby lost", refusal: unknown},
		"a superseded cluster":                   {manager: superseded, args: setLayout, refusal: "another cluster has taken over"},
		"a backup without a role":                {node: guess, args: "backup now", refusal: unknown},
		"a backup of a restarted former primary": {manager: superseded, args: "backup now", refusal: "only the primary takes backups"},
		"a backup of a restarted former standby": {node: guess, manager: primary, args: "backup now", refusal: "has no backup location"},
	} {
		t.Run(name, func(t *testing.T) {
			fake, manager := withRoles(t, test.node, test.manager)
			if test.beganAsStandby {
				fake.Observation.Record.Map.Restore = &cluster.Restore{Standby: &cluster.StandbyStart{}}
			}

			_, err := runOn(t, fake, test.args)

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

func TestUnconfirmedRoleIsShownAsUnknown(t *testing.T) {
	guessing, _ := withRoles(t, new(cluster.UnconfirmedStatus()), nil)
	out, err := runOn(t, guessing, "status")
	require.NoError(t, err)
	require.Contains(t, out, "role: Unknown: waiting for the leader of partition 0")

	// A cluster that began as the primary reports nothing until it has replayed its log.
	leaderless, _ := withRoles(t, nil, nil)
	leaderless.Observation.Nodes[0].Status.Replicas[0].Role = cluster.RoleFollower
	for _, fake := range []target.Target{guessing, leaderless} {
		out, err = runOn(t, fake, "standby status")
		require.NoError(t, err)
		require.Equal(t, "Role: Unknown Reason: Starting Message: waiting for the leader of partition 0", out)
		out, err = runOn(t, fake, "standby status -o json")
		require.NoError(t, err)
		require.JSONEq(t, `{"role": "Unknown", "reason": "Starting", "message": "waiting for the leader of partition 0"}`, out)
	}
}

func TestFailoverDryRunExplainsItself(t *testing.T) {
	promoted, manager := withRoles(t, nil, &cluster.StandbyStatus{Role: cluster.Primary, Timeline: 2})
	manager.failedOver = true
	out, err := runOn(t, promoted, "standby failover --dry-run")
	require.NoError(t, err)
	require.Equal(t, "This cluster is already the primary, on timeline 2. Nothing was changed.", out)

	withoutQuorum, _ := withRoles(t, &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1, Reason: cluster.StandbyUnavailable}, nil)
	out, err = runOn(t, withoutQuorum, "standby failover --dry-run")
	require.NoError(t, err)
	require.Contains(t, out, "Warning: a failover cannot finish until every partition of this standby has a leader")
}

func TestPromotionWarnsOfIndexesThatDoNotFit(t *testing.T) {
	for args, promotions := range map[string]int{
		"status": 0, "status -o json": 0, "failover --dry-run": 0, "failover --yes": 1, "switchover": 1,
	} {
		status := &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1}
		standby, manager := withRoles(t, status, status)
		standby.Observation.Nodes[0].Status.Indexes.Builds = []cluster.IndexBuild{
			{Name: "advancing", Percent: 40}, {Name: "bikes", LacksMemory: true}, {Name: "cars", LacksMemory: true},
		}
		out, err := runOn(t, standby, "standby "+args)
		require.NoError(t, err, args)
		require.Regexp(t, `Warning: search index "bikes" does not fit in the memory of \S+ \(2 indexes do not fit\)`, out, args)
		require.NotContains(t, out, "advancing", args)
		require.Len(t, manager.actions, promotions, args)
	}
}

// abandonedBackups starts a backup and then reports no location, as a cluster does that stops being the primary.
type abandonedBackups struct{ *targettest.Backups }

func (b abandonedBackups) StartBackup(_ context.Context, r cluster.StartBackup) (*cluster.BackupProgress, error) {
	b.Status = cluster.BackupsStatus{}
	return &cluster.BackupProgress{Name: r.Name}, nil
}

func TestWaitForBackupEndsWithDemotion(t *testing.T) {
	fake, _ := withRoles(t, nil, &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 2})
	fake.BackupAdmin = abandonedBackups{targettest.NewBackups()}
	_, err := runOn(t, fake, "backup now --name last")
	require.ErrorContains(t, err, "backup last: interrupted")
	require.ErrorContains(t, err, "only the primary takes backups")
}

func TestFailoverPreviewAndDoctorNameDifferingPasswords(t *testing.T) {
	standby := &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1}
	fake, _ := withRoles(t, standby, standby)
	fake.Observation.PasswordsDiffer = "these users have other passwords: checkout"
	for _, args := range []string{"standby failover --dry-run", "doctor"} {
		out, err := runOn(t, fake, args)
		require.NoError(t, err, out)
		require.Contains(t, out, fake.Observation.PasswordsDiffer, args)
	}
}

func TestFailoverOfACopySaysThatThePrimaryContinues(t *testing.T) {
	standby := &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1}
	fake, _ := withRoles(t, standby, standby)
	hold := &cluster.BackupProblem{Reason: cluster.BackupCopy, Message: "this cluster is a copy"}
	fake.Observation.Nodes[0].Status.Origin = &cluster.OriginStatus{Hold: hold}

	out, err := runOn(t, fake, "standby failover --yes")

	require.NoError(t, err, out)
	require.Contains(t, out, "Warning: this cluster is a copy.")
	require.Contains(t, out, "The primary does not learn of that, and keeps accepting writes")
	require.NotContains(t, out, "Send clients here")
}

func TestFailoverWarnsThatAStandbyHasDiverged(t *testing.T) {
	diverged := &cluster.StandbyStatus{Role: cluster.Standby, Timeline: 1, Reason: cluster.StandbyDiverged, Message: "it was rolled back"}
	fake, _ := withRoles(t, diverged, diverged)

	out, err := runOn(t, fake, "standby failover --dry-run")

	require.NoError(t, err, out)
	require.Contains(t, out, "a failover loses all that the primary has written since: it was rolled back")
}
