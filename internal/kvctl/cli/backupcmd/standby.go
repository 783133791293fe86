package backupcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

func newStandbyCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "standby",
		Short: "Inspect a standby cluster, or make it the primary",
		Long: `
			A standby is a second cluster that follows the primary, and can take over from it. Run these commands on the standby,
			except for "lost" and "follow".

			If the primary is lost, use "failover". If it is running, use "switchover", which loses nothing.`,
	}
	cmd.AddCommand(newStandbyStatusCommand(s), newStandbyWaitCommand(s), newStandbyVerifyCommand(s), newSwitchoverCommand(s),
		newFailoverCommand(s), newLostCommand(s), newStandbyFollowCommand(s))
	return cmd
}

// standbyReport is the output of the standby commands.
type standbyReport struct {
	Role           cluster.ClusterRole   `json:"role"`
	Timeline       uint64                `json:"timeline,omitempty"`
	Point          string                `json:"point,omitempty"`
	LagSeconds     *float64              `json:"lagSeconds,omitempty"`
	Transport      string                `json:"transport,omitempty"`
	Peer           string                `json:"peer,omitempty"`
	PeerRole       cluster.ClusterRole   `json:"peerRole,omitempty"`
	LastHeard      string                `json:"lastHeard,omitempty"`
	MaxLossSeconds int                   `json:"maxLossSeconds,omitempty"`
	Reason         cluster.StandbyReason `json:"reason,omitempty"`
	Message        string                `json:"message,omitempty"`
	// RetainedBytes and RetentionBytes are set on a primary that keeps log for its standby.
	RetainedBytes  int64 `json:"retainedBytes,omitempty"`
	RetentionBytes int64 `json:"retentionBytes,omitempty"`
	// FailoverPoint is the consistent point at which a primary took over by a failover.
	FailoverPoint string `json:"failoverPoint,omitempty"`
	// LogDamage is set by a failover that could not read the archived log to its end.
	LogDamage string `json:"logDamage,omitempty"`
	// PrimaryFenced is set by failover: whether the former primary is known to refuse writes.
	PrimaryFenced *bool    `json:"primaryFenced,omitempty"`
	Compared      int      `json:"compared,omitempty"`
	Different     []uint32 `json:"different,omitempty"`
}

func formatPoint(t cluster.Millis) string {
	if t == 0 {
		return ""
	}
	return time.UnixMilli(int64(t)).UTC().Format("2006-01-02T15:04:05.000Z")
}

func reportOf(r *cluster.StandbyResult) *standbyReport {
	s := &r.Status
	report := &standbyReport{
		Role: s.Role, Timeline: s.Timeline, Point: formatPoint(cmp.Or(r.Point, s.Point)), Transport: s.Transport, Peer: s.Peer,
		PeerRole: s.PeerRole, LastHeard: formatPoint(s.LastHeard), MaxLossSeconds: s.MaxLossSeconds, Reason: s.Reason, Message: s.Message,
		Compared: r.Compared, Different: r.Different, LogDamage: r.LogDamage, RetainedBytes: s.RetainedBytes, RetentionBytes: s.RetentionBytes,
	}
	if s.HasLag() {
		report.LagSeconds = &s.LagSeconds
	}
	return report
}

// print writes the report in the requested format. As text, it is the given summary or else a table.
func (r *standbyReport) print(w io.Writer, out *display.Output, summary string) error {
	if written, err := out.WriteStructured(w, r); written || err != nil {
		return err
	}
	if summary != "" {
		_, err := fmt.Fprintln(display.WrapOutput(w), summary)
		return err
	}
	var timeline, peer, lag, maxLoss string
	if r.Timeline > 0 {
		timeline, peer = fmt.Sprint(r.Timeline), cmp.Or(r.Peer, "none")
	}
	if r.LagSeconds != nil {
		lag = fmt.Sprintf("%.1f s", *r.LagSeconds)
	}
	if r.MaxLossSeconds > 0 {
		maxLoss = fmt.Sprintf("%d s", r.MaxLossSeconds)
	}
	retained := ""
	if r.RetentionBytes > 0 {
		retained = fmt.Sprintf("%s of %s", units.Bytes(uint64(r.RetainedBytes)), units.Bytes(uint64(r.RetentionBytes)))
	}
	if r.PeerRole != "" {
		peer += " (" + string(r.PeerRole) + ")"
	}
	for _, row := range [][2]string{
		{"Role", string(r.Role)}, {"Timeline", timeline}, {"Other cluster", peer}, {"Consistent point", r.Point},
		{"Replication lag", lag}, {"Transport", r.Transport}, {"Last heard", r.LastHeard}, {"Max loss", maxLoss},
		{"Retained log", retained}, {"Failover point", r.FailoverPoint}, {"Reason", string(r.Reason)}, {"Message", r.Message},
	} {
		if row[1] != "" {
			fmt.Fprintf(w, "%-18s%s\n", row[0]+":", row[1])
		}
	}
	return nil
}

// standbyRun is one run of a standby command.
type standbyRun struct {
	cmd       *cobra.Command
	target    target.Target
	out       *display.Output
	timeout   time.Duration
	clusterID string
	before    cluster.StandbyStatus
	passwords string                 // see target.Observation.PasswordsDiffer
	oversized []target.IndexBuild    // the search indexes that do not fit in memory
	hold      *cluster.BackupProblem // set if the cluster is a copy
	failover  *cluster.StandbyResult // set if the cluster is the primary because of a failover

	acceptLoss bool // see cluster.StandbyRequest
}

// withStandby completes a command with its flags, and with a RunE that first observes the cluster. timeout is the default of --timeout,
// or 0 for no such flag.
func withStandby(s *session.Session, cmd *cobra.Command, timeout time.Duration, run func(*standbyRun) error) *cobra.Command {
	r := &standbyRun{out: display.OutputFlag(cmd, "json", "yaml")}
	if cmd.Args = cobra.NoArgs; timeout > 0 {
		cmdline.DurationVar(cmd.Flags(), &r.timeout, "timeout", timeout, "how long to wait")
	}
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		if err := r.out.Check(); err != nil {
			return err
		}
		o, current, err := session.ObserveRole(cmd, t)
		if err != nil {
			return err
		}
		r.cmd, r.target, r.clusterID, r.failover = cmd, t, "", nil
		r.passwords, r.hold = o.PasswordsDiffer, o.Hold()
		r.oversized = slices.DeleteFunc(o.IndexBuilds(), func(b target.IndexBuild) bool { return !b.LacksMemory })
		for _, n := range o.Nodes {
			if n.Status != nil {
				r.clusterID = cmp.Or(r.clusterID, n.Status.ClusterID)
			}
		}
		if r.clusterID == "" {
			i := slices.IndexFunc(o.Nodes, func(n target.Node) bool { return n.Err != nil })
			if i >= 0 {
				n := &o.Nodes[i]
				return fmt.Errorf("no node that has joined %s responds (%s: %s): try again, or see kvctl status", t, n.Name, n.Problem())
			}
			return fmt.Errorf("%s has no running node that has joined the cluster: see kvctl status", t)
		}
		if r.before = current.Status; current.Failover && r.before.Role == cluster.Primary {
			r.failover = current
		}
		if r.hold != nil {
			fmt.Fprintf(display.WrapOutput(cmd.ErrOrStderr()), "Warning: %s.\n", r.hold.Message)
		}
		return run(r)
	})
	return cmd
}

// warnOfPasswords names the users whose Secrets differ from their passwords on the primary.
func (r *standbyRun) warnOfPasswords() {
	if r.passwords != "" {
		fmt.Fprintf(display.WrapOutput(r.cmd.ErrOrStderr()), "Warning: %s.\n", r.passwords)
	}
}

// warnOfIndexes reports the search indexes that a standby could not serve after a promotion.
func (r *standbyRun) warnOfIndexes() {
	if len(r.oversized) == 0 || r.before.Role != cluster.Standby {
		return
	}
	problem := r.oversized[0].String()
	if len(r.oversized) > 1 {
		problem += fmt.Sprintf(" (%d indexes do not fit)", len(r.oversized))
	}
	fmt.Fprintf(display.WrapOutput(r.cmd.ErrOrStderr()),
		"Warning: %s. After a promotion, searches and writes may fail with OOM until you add "+
			"memory or nodes: see kvctl status.\n", problem)
}

func (r *standbyRun) askStatus() *cluster.StandbyResult {
	return session.AskStandbyStatus(r.cmd.Context(), r.target, r.clusterID)
}

// do runs an action. waiting says what for, and late what a timeout means.
func (r *standbyRun) do(action cluster.StandbyAction, waiting, late string) (*cluster.StandbyResult, error) {
	ctx, cancel := context.WithTimeout(r.cmd.Context(), r.timeout)
	defer cancel()
	defer r.showWaiting(waiting)()
	request := cluster.StandbyRequest{ClusterID: r.clusterID, Action: action, Timeline: r.before.Timeline + 1, AcceptLoss: r.acceptLoss}
	if r.before.Reason == cluster.StandbyPromoting && r.before.PeerRole == "" { // it has already begun the timeline
		request.Timeline--
	}
	result, err := target.StandbyAction(ctx, r.target, request)
	if err != nil && r.cmd.Context().Err() != nil && !action.IsReadOnly() {
		return nil, errors.New("stopped waiting, but the promotion may still complete: see kvctl standby status")
	}
	if err == nil || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return result, err
	}
	why := r.before.Message
	if fresh := r.askStatus(); fresh != nil {
		now := &fresh.Status
		why = now.Message
		if action == cluster.ActionSwitchover && now.Role == cluster.Standby && now.Timeline < request.Timeline && !now.SwitchoverSent {
			return nil, fmt.Errorf("the switchover did not begin within %s, and nothing was changed: %s", r.timeout,
				cmp.Or(why, "the primary has not responded, or this standby has not caught up"))
		}
	}
	return nil, fmt.Errorf("%s after %s: %s", late, r.timeout, cmp.Or(why, "see kvctl standby status"))
}

// showWaiting shows progress, with the reason if replication has a problem, until done is called.
func (r *standbyRun) showWaiting(waiting string) (done func()) {
	progress := display.NewProgressReporter(r.cmd.ErrOrStderr(), waiting)
	ctx, cancel := context.WithCancel(r.cmd.Context())
	var polling sync.WaitGroup
	polling.Go(func() {
		for tasks.Sleep(ctx, 2*time.Second) == nil {
			line := waiting
			if o, err := r.target.Observe(ctx); err == nil && o.Standby() != nil && o.Standby().Message != "" {
				line += ": " + o.Standby().Message
			}
			progress.SetStatus(line)
		}
	})
	return func() {
		cancel()
		polling.Wait()
		progress.Clear()
	}
}

// awaitDemotion gives a cluster that has just handed over some seconds to learn of the new timeline.
func (r *standbyRun) awaitDemotion() {
	for start := time.Now(); r.before.Reason == cluster.StandbySwitchingOver && time.Since(start) < 5*time.Second; {
		fresh := r.askStatus()
		if fresh == nil {
			return
		}
		r.before = fresh.Status
		time.Sleep(apiclient.RetryInterval)
	}
}

// checkPromotable returns an error unless the cluster is the primary's standby.
func (r *standbyRun) checkPromotable() error {
	switch {
	case !r.before.IsConfirmed():
		return session.ErrRoleUnknown
	case r.before.Role != cluster.Standby:
		return fmt.Errorf("this cluster's role is %s: run %s on the standby", r.before.Role, r.cmd.Name())
	case r.before.Reason == cluster.StandbyNotAccepted:
		return errors.New(r.before.Message)
	}
	return nil
}

func (r *standbyRun) print(result *cluster.StandbyResult, format string, args ...any) error {
	return reportOf(result).print(r.cmd.OutOrStdout(), r.out, fmt.Sprintf(format, args...))
}

func newStandbyStatusCommand(s *session.Session) *cobra.Command {
	return withStandby(s, &cobra.Command{
		Use: "status", Short: "Show the cluster's role and the replication lag",
		Long: "Show the cluster's role, its timeline and the standby's consistent point. It works on both clusters.",
	}, 0, func(r *standbyRun) error {
		r.warnOfIndexes()
		report := reportOf(&cluster.StandbyResult{Status: r.before})
		if r.failover != nil {
			report.FailoverPoint = formatPoint(r.failover.Point)
		}
		return report.print(r.cmd.OutOrStdout(), r.out, "")
	})
}

func newStandbyWaitCommand(s *session.Session) *cobra.Command {
	return withStandby(s, &cobra.Command{
		Use: "wait", Short: "Wait until the standby has all writes so far",
		Long: "Wait until the standby has every write that the primary acknowledged before this command started.",
	}, 30*time.Second, func(r *standbyRun) error {
		result, err := r.do(cluster.ActionWait, "waiting for the standby to catch up", "the standby has not caught up")
		if err != nil {
			return err
		}
		return r.print(result, "The standby has all writes up to %s.", formatPoint(result.Point))
	})
}

func newStandbyVerifyCommand(s *session.Session) *cobra.Command {
	return withStandby(s, &cobra.Command{
		Use: "verify", Short: "Compare the standby's data with the primary's",
		Long: "Compare all keys, versions, expiry times, users and settings at one consistent point. Both clusters keep serving clients.",
	}, 30*time.Minute, func(r *standbyRun) error {
		result, err := r.do(cluster.ActionVerify, "comparing the clusters", "the comparison has not finished")
		switch {
		case err != nil:
			return err
		case len(result.Different) == 0:
			return r.print(result, "The clusters are identical at %s (%s).", formatPoint(result.Point), units.Plural(result.Compared, "partition"))
		}
		return errors.Join(r.print(result, "Partitions that differ at %s: %s.", formatPoint(result.Point), units.List(result.Different, ", ")),
			errors.New("the standby differs from the primary: delete it, including its volumes and cluster record, and create it again"))
	})
}

func newStandbyFollowCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use: "follow ADDRESS", Short: "Set the address of the cluster that this one follows as a standby",
		Long: `
			Set the HTTP port from which this cluster streams the log while it is a standby. That never changes its role. Run it on the
			primary before a switchover, unless both clusters archive their logs in the same backup location.`,
		Example: "  kvctl --dir east standby follow http://127.0.0.1:7103", Args: cobra.ExactArgs(1),
	}
	out := display.OutputFlag(cmd, "json", "yaml")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, args []string) error {
		f := cluster.Follow{Address: cmp.Or(args[0], "(empty)")}
		if err := errors.Join(f.CheckAddress(), out.Check()); err != nil {
			return cmdline.Invalid(err)
		}
		follower, ok := t.(target.Follower)
		if !ok {
			return fmt.Errorf("%s cannot follow another cluster", t)
		}
		if err := follower.SetFollowAddress(cmd.Context(), f.Address); err != nil {
			return err
		}
		if written, err := out.WriteStructured(cmd.OutOrStdout(), f); written || err != nil {
			return err
		}
		_, err := fmt.Fprintf(cmd.OutOrStdout(), "While this cluster is a standby, it follows %s.\n", f.Address)
		return err
	})
	return cmd
}

func newSwitchoverCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use: "switchover", Short: "Exchange the roles of the standby and its running primary",
		Long: `
			Make this standby the primary, and the primary its standby. No write is lost. Both clusters refuse writes for a moment, and
			clients must then connect to this one.

			If the primary does not respond, nothing is changed.`,
	}
	cmd.Flags().BoolP("yes", "y", false, "accepted for symmetry with failover; a switchover needs no confirmation")
	return withStandby(s, cmd, 2*time.Minute, func(r *standbyRun) error {
		if err := r.checkPromotable(); err != nil {
			return err
		}
		r.warnOfPasswords()
		r.warnOfIndexes()
		r.awaitDemotion()
		result, err := r.do(cluster.ActionSwitchover, "switching over", "the switchover may still complete, but has not finished")
		if err != nil {
			return err
		}
		if result.Failover {
			return errors.New("a failover has promoted this cluster first, and may have lost writes: see kvctl standby status")
		}
		next := `Run "kvctl standby wait" on the former primary, to check that it follows this cluster.`
		if result.Status.Reason == cluster.StandbyNotFollowing {
			next = "This cluster has no standby, because " + result.Status.Message + "."
		}
		return r.print(result, "This cluster is now the primary, on timeline %d. No write was lost. Send clients here.\n%s",
			result.Status.Timeline, next)
	})
}

func newFailoverCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use: "failover", Short: "Promote the standby after the primary is lost",
		Long: `
			Make this standby the primary without asking the current one. It first reads what it can still get of the primary's log.
			Later writes are lost; "kvctl standby lost" lists them if the former primary returns.

			If the standby cannot use the backup location, or cannot apply the log, the failover stops and the cluster remains a standby.
			Resolve that, or pass --accept-loss.

			The former primary refuses writes once it learns of the failover. It cannot become a standby without being created again.`,
	}
	dryRun := cmd.Flags().Bool("dry-run", false, "show what would be lost, and change nothing")
	yes := cmd.Flags().BoolP("yes", "y", false, "do not ask for confirmation")
	acceptLoss := cmd.Flags().Bool("accept-loss", false, "go ahead even if the standby cannot use the bucket or apply the rest of the log")
	return withStandby(s, cmd, 10*time.Minute, func(r *standbyRun) error {
		r.acceptLoss = *acceptLoss
		before := &cluster.StandbyResult{Status: r.before}
		if r.failover != nil && r.before.PeerRole != cluster.Standby { // the command is being repeated
			if *dryRun {
				return r.print(r.failover, "This cluster is already the primary, on timeline %d. Nothing was changed.", r.before.Timeline)
			}
			return r.printFailover(r.failover)
		}
		if err := r.checkPromotable(); err != nil {
			return err
		}
		plan := fmt.Sprintf("The standby has all writes up to %s, which was %.1f s ago. A failover loses later writes that it cannot read "+
			"from the primary or its backup location.", formatPoint(r.before.Point), r.before.LagSeconds)
		if r.before.Reason == "" && r.before.LagSeconds < 5 {
			plan += " The primary was running a moment ago: if it still is, use switchover, which loses nothing."
		}
		if warning := failoverWarning(&r.before); warning != "" {
			fmt.Fprintln(display.WrapOutput(r.cmd.ErrOrStderr()), "Warning:", warning)
		}
		r.warnOfPasswords()
		r.warnOfIndexes()
		if *dryRun {
			return r.print(before, "%s Nothing was changed.", plan)
		}
		if !*yes {
			fmt.Fprintln(display.WrapOutput(r.cmd.ErrOrStderr()), plan)
			if in, ok := r.cmd.InOrStdin().(*os.File); !ok || !display.IsTerminal(in) || !display.IsTerminal(r.cmd.ErrOrStderr()) {
				return cmdline.Invalidf("nothing was changed: a failover cannot be undone, so pass --yes to confirm")
			}
			if err := s.Confirm(r.cmd, false); err != nil {
				return err
			}
		}
		waiting := "failing over"
		if r.before.MaxLossSeconds > 0 {
			waiting += ", once maxLoss has stopped the former primary"
		}
		result, err := r.do(cluster.ActionFailover, waiting, "the failover may still complete, but has not finished")
		if err != nil {
			return err
		}
		return r.printFailover(result)
	})
}

// failoverWarning returns what to resolve on a standby before a failover, or "".
func failoverWarning(s *cluster.StandbyStatus) string {
	switch s.Reason {
	case cluster.StandbyNotEnoughRoom, cluster.StandbyPrimaryTooNew, cluster.StandbyReshaping, cluster.StandbyReshapeBlocked:
		return fmt.Sprintf("a failover now needs --accept-loss, and also loses the writes that this standby could still get. To keep them, "+
			"first resolve %s (%s), and wait until the consistent point stops advancing.", s.Reason, s.Message)
	case cluster.StandbyTooFarBehind, cluster.StandbyCopying:
		return fmt.Sprintf("this standby cannot get the later writes (%s). A restore may have newer data: compare the consistent point "+
			"with the time in kvctl backup ls --from.", s.Message)
	case cluster.StandbyDiverged:
		return fmt.Sprintf("this standby no longer follows, so a failover loses all that the primary has written since: %s.", s.Message)
	case cluster.StandbyBucketUnusable:
		return fmt.Sprintf("a failover now may need --accept-loss, because %s.", s.Message)
	case cluster.StandbySwitchingOver:
		return "this cluster has handed over, so the other one may already be the primary. Continue only if that cluster is down: " +
			"otherwise both accept writes until they reach each other, even with maxLoss."
	case cluster.StandbyUnavailable:
		return fmt.Sprintf("a failover cannot finish until every partition of this standby has a leader (%s). Check its nodes with "+
			"kvctl status.", s.Message)
	default:
		return ""
	}
}

func (r *standbyRun) printFailover(result *cluster.StandbyResult) error {
	waitedForLease := r.before.MaxLossSeconds > 0 && r.before.Reason != cluster.StandbySwitchingOver
	fenced := !result.Failover || waitedForLease || result.Status.PeerRole == cluster.Superseded
	report := reportOf(result)
	report.PrimaryFenced, report.LastHeard = &fenced, formatPoint(r.before.LastHeard)
	if r.hold != nil {
		fenced = false
		return report.print(r.cmd.OutOrStdout(), r.out, fmt.Sprintf("This copy now accepts writes, on timeline %d. It has all writes up to %s."+
			"\nThe primary does not learn of that, and keeps accepting writes. To replace it, stop it and run \"kvctl takeover\" here.",
			report.Timeline, report.Point))
	}
	summary := fmt.Sprintf("This cluster is now the primary, on timeline %d. Send clients here.\nIt has all writes up to %s. If the former "+
		"primary returns, run \"kvctl standby lost\" there to get the later ones.", report.Timeline, report.Point)
	if result.LogDamage != "" {
		summary += "\nIt could not read all that the former primary has archived: " + result.LogDamage + "."
	}
	if !fenced {
		summary += "\nThe former primary has not confirmed that it has stopped. If it is running, it accepts writes until both clusters " +
			"can use its backup location, or this one reaches it."
	}
	return report.print(r.cmd.OutOrStdout(), r.out, summary)
}
