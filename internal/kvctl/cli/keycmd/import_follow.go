package keycmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// replicationInterval is how long changes accumulate on the source between rounds.
	replicationInterval = 100 * time.Millisecond
	// replicationLogInterval is the time between status lines when there is no terminal.
	replicationLogInterval = 10 * time.Second
	// maxCutoverLag is the lag below which a cutover pauses writes on the source.
	maxCutoverLag = time.Second
	// catchUpRounds is the number of rounds after which any lag well within the write pause is accepted. A large key
	// that keeps changing can prevent the lag from ever reaching maxCutoverLag.
	catchUpRounds = 5
)

// byteCounter counts the bytes written to it.
type byteCounter struct{ atomic.Int64 }

// Write implements io.Writer.
func (c *byteCounter) Write(b []byte) (int, error) {
	c.Add(int64(len(b)))
	return len(b), nil
}

// runServer imports from a running server.
func (f *importFlags) runServer(cmd *cobra.Command, s *session.Session, from string) error {
	origin, err := redisimport.ParseOrigin(from, f.tlsFiles)
	if err != nil {
		return cmdline.Invalid(err)
	}
	origin.OnlyNode = f.onlyNode
	ctx := cmd.Context()
	warnings, err := origin.Inspect(ctx, f.cutOver)
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		fmt.Fprintln(cmd.OutOrStdout(), warning)
	}
	if f.cutOver && f.ignoreSentinel {
		origin.FindSentinels(ctx)
	} else if f.cutOver {
		if err := origin.CheckSentinels(ctx, f.writePause); err != nil {
			return err
		}
	}
	if f.scan {
		return f.transfer(cmd, s, origin.String(), redisimport.Scan(ctx, origin))
	}
	if f.dryRun || !f.follow && !f.cutOver {
		received, done := showReceiving(cmd, origin)
		source, err := redisimport.Download(ctx, origin, received)
		if done(); err != nil {
			return err
		}
		defer source.Close()
		return f.transfer(cmd, s, origin.String(), source)
	}
	if f.cutOver {
		return f.runCutover(cmd, s, origin)
	}
	return f.runFollow(cmd, s, origin)
}

// showReceiving shows how many bytes have been written to received, until done is called.
func showReceiving(cmd *cobra.Command, origin *redisimport.Origin) (received io.Writer, done func()) {
	size := new(byteCounter)
	return size, display.ShowProgress(cmd.ErrOrStderr(), func() string {
		return "receiving keys from " + origin.String() + ": " + units.Bytes(uint64(size.Load()))
	})
}

// runFollow runs --follow. While the cutover of another command is in progress, it waits for the result.
func (f *importFlags) runFollow(cmd *cobra.Command, s *session.Session, origin *redisimport.Origin) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	for options := (redisimport.FollowOptions{IgnoreCutover: f.ignoreCutover}); ; options = (redisimport.FollowOptions{Yield: true}) {
		follower, snapshot, err := f.startFollower(cmd, s, origin, options)
		if err == nil {
			if err = f.copyAll(cmd, s, origin.String(), follower, snapshot); errors.Is(err, redisimport.ErrCutoverStarted) {
				fmt.Fprintf(out, "A cutover of %s has taken over. Waiting for its result; if it was killed, run it again.\n", origin)
				err = follower.AwaitCutover(ctx)
			}
			_ = follower.Close(ctx) // the next run repeats any write that failed
		} else if !options.Yield && !errors.Is(err, redisimport.ErrCutoverStarted) {
			return explainCutOver(err, origin)
		}
		switch {
		case err == nil:
			fmt.Fprintln(out, "The cutover has failed or was a rehearsal, so this command continues.")
		case errors.Is(err, redisimport.ErrCutoverStarted):
			time.Sleep(replicationInterval)
		case errors.Is(err, redisimport.ErrCutOver):
			fmt.Fprintf(out, "Stopped following %s: the cutover is complete.\n", origin)
			return nil
		default:
			return err
		}
	}
}

// startFollower returns a Follower, and the snapshot that it needs, if any.
func (f *importFlags) startFollower(
	cmd *cobra.Command, s *session.Session, origin *redisimport.Origin, options redisimport.FollowOptions,
) (*redisimport.Follower, redisimport.Source, error) {
	to, err := importDestination(cmd.Context(), s)
	if err != nil {
		return nil, nil, err
	}
	f.watchEvictions(cmd.Context(), to)
	received, done := showReceiving(cmd, origin)
	defer done()
	options.Received, options.AllowFullSync = received, func() error { return f.checkOverwrite(cmd, s, origin.String()) }
	return redisimport.Follow(cmd.Context(), origin, &redisimport.Loader{Rules: f.rules, Replace: true}, to, options)
}

// explainCutOver adds advice to the refusal to follow a source that has been cut over.
func explainCutOver(err error, origin *redisimport.Origin) error {
	if !errors.Is(err, redisimport.ErrCutOver) {
		return err
	}
	return fmt.Errorf("%w, and copying from %s again would overwrite what clients have written to the cluster since. "+
		"If your clients still use the source, pass --ignore-cutover", err, origin)
}

// importDestination returns the addresses that an import needs.
func importDestination(ctx context.Context, s *session.Session) (*redisimport.Destination, error) {
	options, err := clusterOptions(ctx, s)
	if err != nil {
		return nil, err
	}
	seen, err := s.Observe(ctx)
	if err != nil {
		return nil, err
	}
	nodes, _, err := s.Addresses(ctx, seen, target.RESP)
	canEvict := slices.ContainsFunc(seen.Nodes, func(n target.Node) bool { return n.Status != nil && n.Status.HasEvictionPolicy })
	return &redisimport.Destination{Options: options, Nodes: nodes, CanEvict: canEvict}, err
}

// copyAll loads the snapshot, if there is one, and then copies changes. It returns nil only when a cutover can pause the source.
func (f *importFlags) copyAll(
	cmd *cobra.Command, s *session.Session, from string, follower *redisimport.Follower, snapshot redisimport.Source,
) error {
	if f.inFirstCopy = snapshot != nil; !f.inFirstCopy {
		fmt.Fprintf(cmd.OutOrStdout(), "Resuming from the previous run.\n")
	} else if err := cmp.Or(f.loadSnapshot(cmd, s, from, follower.Loader, snapshot), snapshot.Close()); err != nil {
		return err
	}
	if err := follower.SaveStart(cmd.Context()); err != nil {
		return err
	}
	f.inFirstCopy = false
	if f.cutOver || f.deleteExtra || snapshot != nil && f.replace && !f.keepExtra {
		if err := f.reconcile(cmd, from, follower); err != nil {
			return err
		}
	}
	return f.replicate(cmd, from, follower)
}

// reconcile compares the key names of the cluster and the source, and reports the keys that only the cluster has.
func (f *importFlags) reconcile(cmd *cobra.Command, from string, follower *redisimport.Follower) error {
	r, out := &redisimport.Reconciliation{Delete: f.deleteExtra}, display.WrapOutput(cmd.OutOrStdout())
	done := display.ShowProgress(cmd.ErrOrStderr(), func() string { return "comparing key names: " + units.Count(r.Checked.Load()) })
	err := r.Run(cmd.Context(), follower)
	done()
	const advice = "If they are left over from an earlier import, pass --delete-extra. To keep them, pass --keep-extra"
	switch _, refused := errors.AsType[respclient.ServerError](err); {
	case refused && !f.cutOver && !f.deleteExtra: // following does not need SCAN
		fmt.Fprintf(out, "Keys from an earlier import may remain in the cluster: cannot %v.\n", err)
		return nil
	case err != nil || r.Extra.Count == 0:
	case f.deleteExtra:
		fmt.Fprintf(out, "Deleted from the cluster, because they are not on %s: %s.\n", from, &r.Extra)
	case f.keepExtra:
		fmt.Fprintf(out, "Kept as requested, although they are not on %s: %s.\n", from, &r.Extra)
	case f.cutOver:
		return fmt.Errorf("the cluster has data that is not on %s, in %s. %s. The source was not paused", from, &r.Extra, advice)
	default:
		fmt.Fprintf(out, "The cluster has data that is not on %s, in %s. %s.\n", from, &r.Extra, advice)
	}
	return err
}

// loadSnapshot checks and writes the initial snapshot of a replication.
func (f *importFlags) loadSnapshot(
	cmd *cobra.Command, s *session.Session, from string, loader *redisimport.Loader, source redisimport.Source,
) error {
	found, err := f.check(cmd, from, source)
	if err != nil {
		return err
	}
	to, err := importDestination(cmd.Context(), s)
	if err != nil {
		return err
	}
	return f.load(cmd, to, loader, source, found)
}

// checkOverwrite returns an error if the cluster has keys that a full sync could overwrite, unless --replace is set.
func (f *importFlags) checkOverwrite(cmd *cobra.Command, s *session.Session, from string) error {
	if f.replace {
		return nil
	}
	reply, err := s.SendRedis(cmd.Context(), s.Target, "", session.RedisTimeout, []string{"INFO", "keyspace"})
	if err != nil {
		return err
	}
	size := 0
	for line := range strings.Lines(string(reply.Text)) {
		var db, keys int
		if n, _ := fmt.Sscanf(line, "db%d:keys=%d", &db, &keys); n == 2 {
			size += keys
		}
	}
	if size == 1 { // a run that wrote nothing leaves its claim
		reply, err := s.SendRedis(cmd.Context(), s.Target, "", session.RedisTimeout, []string{"EXISTS", redisimport.ClaimsKey})
		if err != nil || string(reply.Text) == "1" {
			return err
		}
	}
	if size > 0 {
		return fmt.Errorf("the cluster already has %d keys, and any that also exist on %s would be overwritten: %w",
			size, from, redisimport.ErrNotEmpty)
	}
	return nil
}

// replicate copies changes until the command is interrupted or, for a cutover, the lag is small enough.
func (f *importFlags) replicate(cmd *cobra.Command, from string, follower *redisimport.Follower) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	fmt.Fprintf(out, "Following %s. Press Ctrl-C to stop; run the same command to resume.\n", from)
	var behind, copied, roundStart atomic.Int64
	roundStart.Store(time.Now().UnixNano())
	status := func() string {
		stalled := time.Since(time.Unix(0, roundStart.Load())).Truncate(time.Second) // a round can wait long for either side
		lag := max(time.Duration(behind.Load()), stalled)
		return fmt.Sprintf("%s behind, %s copied", units.Duration(lag), units.Plural(copied.Load(), "change"))
	}
	done := display.ShowProgress(cmd.ErrOrStderr(), status)
	defer done()
	var skipped []string
	for round, lastReport := 0, time.Now(); ; round++ {
		roundStart.Store(time.Now().UnixNano())
		lag, keys, err := follower.Copy(ctx)
		if names := follower.SkippedCommands(); len(names) > len(skipped) {
			skipped = names
			fmt.Fprintf(out, "Skipped as requested, so their effect is not copied: %s.\n", strings.Join(names, ", "))
		}
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted: run the command again to resume")
		case err != nil:
			return err
		case f.evictions.Err() != nil:
			return f.evictions.Err()
		case f.cutOver && (lag < maxCutoverLag || round >= catchUpRounds && lag < f.writePause/3):
			return nil
		}
		behind.Store(int64(lag))
		copied.Add(int64(keys))
		if !display.CanDraw(cmd.ErrOrStderr()) && time.Since(lastReport) > replicationLogInterval {
			lastReport = time.Now()
			fmt.Fprintln(out, status())
		}
		_ = tasks.Sleep(ctx, replicationInterval) // the next iteration notices a cancellation
	}
}
