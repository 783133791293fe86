package keycmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/dump"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// restoreFile returns the RunE of restore FILE.
func restoreFile(
	s *session.Session, selection dump.Selection, partial, allowEviction bool,
) func(*cobra.Command, target.Target, []string) error {
	return func(cmd *cobra.Command, _ target.Target, args []string) error {
		file, cleanUp, err := openRereadable(args[0], cmd.InOrStdin())
		if err != nil {
			return err
		}
		defer cleanUp()
		r := newDumpRestorer(s, cmd)
		r.Selection, r.Partial = selection, partial
		if err := restoreDump(s, cmd, r, file, allowEviction); err != nil {
			return err
		}
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s restored, %d skipped as expired\n", countContents(r.Written()), r.Expired())
		return err
	}
}

// openRereadable opens a file that can be read twice. Standard input and pipes are copied to a temporary file.
func openRereadable(path string, in io.Reader) (_ *os.File, cleanUp func(), _ error) {
	if path != "-" {
		file, err := os.Open(path)
		if err != nil {
			return nil, nil, err
		}
		info, err := file.Stat()
		if err == nil && info.Mode().IsRegular() {
			return file, func() { _ = file.Close() }, nil
		}
		defer file.Close()
		if err == nil && info.IsDir() {
			return nil, nil, fmt.Errorf("%s is a directory, not a dump file: to restore a backup, run kvctl local --restore %[1]s", path)
		}
		in = file
	}
	file, cleanUp, err := temporaryFile()
	if err != nil {
		return nil, nil, err
	}
	if _, err := io.Copy(file, in); err != nil {
		cleanUp()
		return nil, nil, fmt.Errorf("copy the input to a temporary file for validation: %w", err)
	}
	return file, cleanUp, nil
}

func temporaryFile() (_ *os.File, cleanUp func(), _ error) {
	file, err := os.CreateTemp("", "ringkv-restore-")
	return file, func() { _, _ = file.Close(), os.Remove(file.Name()) }, err
}

func newDumpRestorer(s *session.Session, cmd *cobra.Command) *dump.Restorer {
	r := &dump.Restorer{API: s.API(0), Database: dump.FileDatabases}
	if s.HasDatabase(cmd) {
		r.Database, r.Override = s.DatabaseOf(cmd), cmd.Flags().Changed("db")
	}
	return r
}

// restoreDump checks the whole file and then writes it. It fails if restored keys may have been evicted, unless the user accepts that.
func restoreDump(s *session.Session, cmd *cobra.Command, r *dump.Restorer, file io.ReadSeeker, allowEviction bool) error {
	ctx := cmd.Context()
	var warnings strings.Builder
	var evictions *redisimport.Evictions
	done := display.ShowProgress(cmd.ErrOrStderr(), func() string { return "checking the dump" })
	err := r.Check(ctx, file, &warnings)
	if done(); err == nil {
		evictions, err = watchEvictions(ctx, s, allowEviction)
	}
	if evictions != nil {
		defer evictions.Close()
	}
	if err == nil {
		err = r.Connect(ctx, func(ctx context.Context) (*redisimport.Destination, error) { return importDestination(ctx, s) })
	}
	if err != nil {
		return fmt.Errorf("%w (nothing was written)", err)
	}
	fmt.Fprint(cmd.ErrOrStderr(), warnings.String())
	done = display.ShowProgress(cmd.ErrOrStderr(), func() string { return countContents(r.Written()) + " restored" })
	err = r.Write(ctx, file)
	switch done(); {
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("interrupted: %s; run the command again to restore the rest", restoredSoFar(r))
	case err != nil:
		return fmt.Errorf("%w (%s)", err, restoredSoFar(r))
	case evictions == nil:
		return nil
	}
	if err = evictions.Finish(ctx); err == nil && evictions.Count() > 0 {
		printAllowedEvictions(cmd, evictions)
	}
	return err
}

// restoredSoFar describes a restore that has stopped. A request that failed or was canceled may have written some of its keys.
func restoredSoFar(r *dump.Restorer) string {
	return countContents(r.Written()) + " restored so far, and possibly more"
}

// watchEvictions starts counting evictions if the cluster is a cache, and otherwise returns nil. Other clusters need no access to the
// Redis port for a restore.
func watchEvictions(ctx context.Context, s *session.Session, allowed bool) (*redisimport.Evictions, error) {
	seen, err := s.Observe(ctx)
	if err != nil || !slices.ContainsFunc(seen.Nodes, isCache) {
		return nil, err
	}
	to, err := importDestination(ctx, s)
	switch {
	case err != nil && allowed:
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("connect to count evictions: %w; pass --allow-eviction to restore without that", err)
	}
	evictions := redisimport.WatchEvictions(ctx, to, allowed)
	evictions.Restoring = true
	return evictions, nil
}

func isCache(n target.Node) bool {
	return n.Status != nil && (n.Status.HasEvictionPolicy || n.Status.MemoryEvictable > 0) // earlier releases report only the latter
}
