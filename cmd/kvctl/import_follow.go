package main

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/kvctl/respcluster"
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
func (f *importFlags) runServer(cmd *cobra.Command, s *session, from string) error {
	origin, err := redisimport.ParseOrigin(from, f.caFile)
	if err != nil {
		return usageError{err}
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
	if f.scan {
		return f.transfer(cmd, s, origin.String(), redisimport.Scan(ctx, origin))
	}
	var size byteCounter
	done := showProgress(cmd.ErrOrStderr(), func() string {
		return "receiving keys from " + origin.String() + ": " + units.Bytes(uint64(size.Load()))
	})
	if f.dryRun || !f.follow && !f.cutOver {
		source, err := redisimport.Download(ctx, origin, &size)
		if done(); err != nil {
			return err
		}
		defer source.Close()
		return f.transfer(cmd, s, origin.String(), source)
	}
	defer done()
	options, err := s.clusterOptions(ctx)
	if err != nil {
		return err
	}
	loader := &redisimport.Loader{Rules: f.rules, Replace: true}
	mayBegin := func() error { return f.checkOverwrite(cmd, s, origin.String()) }
	follower, source, err := redisimport.Follow(ctx, origin, loader, options, mayBegin, &size)
	if done(); err != nil {
		return err
	}
	defer follower.Close()
	if source == nil {
		fmt.Fprintf(cmd.OutOrStdout(), "Resuming from the previous run.\n")
	} else if err := cmp.Or(f.loadSnapshot(cmd, s, origin.String(), loader, source), source.Close()); err != nil {
		return err
	}
	if err := f.replicate(cmd, origin.String(), follower); err != nil || !f.cutOver {
		return err
	}
	return f.switchClients(cmd, origin.String(), follower, options)
}

// loadSnapshot checks and writes the initial snapshot of a replication.
func (f *importFlags) loadSnapshot(
	cmd *cobra.Command, s *session, from string, loader *redisimport.Loader, source redisimport.Source,
) error {
	found, err := f.check(cmd, from, source)
	if err != nil {
		return err
	}
	if err := s.checkMultipleDatabases(cmd.Context(), found); err != nil {
		return err
	}
	return f.load(cmd, loader, source, found)
}

// switchClients performs the cutover and prints the result.
func (f *importFlags) switchClients(cmd *cobra.Command, from string, follower *redisimport.Follower, options respcluster.Options) error {
	start := time.Now()
	compared, err := follower.CutOver(cmd.Context(), f.writePause, options)
	if err != nil {
		return fmt.Errorf("%w. Do not switch your clients: %s accepts writes again, and no data was lost", err, from)
	}
	left := max(f.writePause-time.Since(start), 0)
	if left > time.Second {
		left = left.Truncate(time.Second)
	}
	if servers := follower.Servers(); len(servers) > 1 {
		from = "the Redis Cluster of " + from
	}
	out := cmd.OutOrStdout()
	fmt.Fprintf(out, "Switch your clients now: writes to %s are paused for another %s.\nAll data is copied; %s compared, all equal.\n",
		from, units.Duration(left), units.Plural(int64(compared), "key"))
	fmt.Fprintf(out, "To reject writes permanently, send CONFIG SET min-replicas-to-write 1000 to %s.\n",
		strings.Join(follower.Servers(), ", "))
	return nil
}

// checkOverwrite returns an error if the cluster has keys that a full sync could overwrite, unless --replace is set.
func (f *importFlags) checkOverwrite(cmd *cobra.Command, s *session, from string) error {
	if f.replace {
		return nil
	}
	reply, err := s.sendRedis(cmd.Context(), s.open, "", redisTimeout, []string{"INFO", "keyspace"})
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
	if size > 0 {
		return fmt.Errorf("the cluster already has %d keys, and any that also exist on %s would be overwritten: pass --replace to confirm",
			size, from)
	}
	return nil
}

// replicate copies changes until the command is interrupted or, for a cutover, the lag is small enough.
func (f *importFlags) replicate(cmd *cobra.Command, from string, follower *redisimport.Follower) error {
	ctx, out := cmd.Context(), cmd.OutOrStdout()
	fmt.Fprintf(out, "Following %s. Press Ctrl-C to stop; run the same command to resume.\n", from)
	var behind, copied atomic.Int64
	status := func() string {
		return fmt.Sprintf("%s behind, %s copied", units.Duration(time.Duration(behind.Load())), units.Plural(copied.Load(), "change"))
	}
	done := showProgress(cmd.ErrOrStderr(), status)
	defer done()
	for round, lastReport := 0, time.Now(); ; round++ {
		lag, keys, err := follower.Copy(ctx)
		switch {
		case ctx.Err() != nil:
			return errors.New("interrupted: run the command again to resume")
		case err != nil:
			return err
		case f.cutOver && (lag < maxCutoverLag || round >= catchUpRounds && lag < f.writePause/3):
			return nil
		}
		behind.Store(int64(lag))
		copied.Add(int64(keys))
		if !canDraw(cmd.ErrOrStderr()) && time.Since(lastReport) > replicationLogInterval {
			lastReport = time.Now()
			fmt.Fprintln(out, status())
		}
		select {
		case <-ctx.Done():
		case <-time.After(replicationInterval):
		}
	}
}
