package backupcmd

import (
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/dump"
	"github.com/ringkv/ringkv/internal/kvctl/dumpfile"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/units"
)

func newLostCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use: "lost", Short: "On a former primary, print the keys that a failover has lost",
		Long: `
			Print the keys that this cluster wrote after the point at which its standby took over, with their values here, in the format of
			"dump". Review them, and load those that you want into the new primary with "restore --key". The output includes the function
			libraries and search indexes that changed after that point. Changed users and settings, and deleted libraries and indexes, are named
			on standard error.

			A deleted key leaves no trace here. With --primary, the command also lists on standard error the keys that were deleted here
			and that the new primary still has unchanged, and the printed keys that the new primary has also written.`,
		Example: "  kvctl --dir east standby lost --primary 127.0.0.1:7103 >lost.json\n  kvctl --dir west restore lost.json --key jobs",
	}
	var flags primaryFlags
	flags.register(cmd.Flags())
	return withStandby(s, cmd, 0, func(r *standbyRun) error {
		primary, err := flags.endpoint()
		if err != nil {
			return err
		}
		if !r.before.IsConfirmed() {
			return session.ErrRoleUnknown
		}
		if r.before.Fork == nil {
			return fmt.Errorf("this cluster's role is %s: run lost on the former primary after a failover, once its role is Superseded",
				r.before.Role)
		}
		l := &lostKeys{session: s, cmd: cmd, fork: r.before.Fork}
		if primary != nil {
			a := s.API(0)
			a.Endpoint = primary
			if err := a.CheckPrimary(cmd.Context(), r.before.Peer); err != nil {
				return fmt.Errorf("--primary %s: %w", flags.address, err)
			}
			l.existing = map[dumpfile.Name]bool{}
		}
		if err := l.printWritten(); err != nil {
			return err
		}
		if err := l.printRedefined(); err != nil {
			return err
		}
		summary := fmt.Sprintf("%s written after %s", units.Plural(l.written, "key"), formatPoint(r.before.Point))
		if primary == nil {
			summary += "; use --primary to also list deleted keys"
		} else {
			if err := l.compareWith(primary); err != nil {
				return fmt.Errorf("list the keys of the new primary: %w", err)
			}
			summary += fmt.Sprintf(", and %d deleted", l.deleted)
		}
		fmt.Fprintln(cmd.ErrOrStderr(), summary)
		return nil
	})
}

// lostKeys finds the keys that a superseded cluster has changed since the fork.
type lostKeys struct {
	session  *session.Session
	cmd      *cobra.Command
	fork     *cluster.Fork
	existing map[dumpfile.Name]bool // this cluster's keys, and whether each was written after the fork; nil unless needed

	written, deleted int
}

// scan dumps those keys for which visit returns true, of the target or else of the cluster at an endpoint. isLater is set for a key
// that was written after the fork.
func (l *lostKeys) scan(at *apiclient.Endpoint, to io.Writer, visit func(name dumpfile.Name, isLater bool) bool) error {
	d, read := l.session.NewDumper(l.cmd, "", time.Time{}), atomic.Int64{}
	d.API.Endpoint, d.Stale = at, true
	d.Keep = func(name dumpfile.Name, version uint64) bool {
		read.Add(1)
		return visit(name, l.fork.IsLater(name.DB, []byte(name.Key), version))
	}
	if to != io.Discard && !display.IsTerminal(to) {
		defer display.ShowProgress(l.cmd.ErrOrStderr(), func() string { return units.Plural(read.Load(), "key") + " examined" })()
	}
	if err := d.Write(l.cmd.Context(), to); err != nil {
		return err
	}
	return d.Incomplete()
}

func (l *lostKeys) printWritten() error {
	return l.scan(nil, l.cmd.OutOrStdout(), func(name dumpfile.Name, isLater bool) bool {
		if l.existing != nil {
			l.existing[name] = isLater
		}
		if isLater {
			l.written++
		}
		return isLater
	})
}

// printRedefined names the changes to everything but keys, and dumps the search indexes and function libraries among them.
func (l *lostKeys) printRedefined() error {
	for _, name := range l.fork.Redefined {
		fmt.Fprintf(l.cmd.ErrOrStderr(), "added, changed or deleted: %s\n", escape.Quoted(name))
	}
	if len(l.fork.Redefined) == 0 {
		return nil
	}
	if err := l.printIndexes(); err != nil {
		return err
	}
	libraries, err := l.session.API(0).Libraries(l.cmd.Context(), true)
	if err != nil {
		return fmt.Errorf("list the function libraries: %w", err)
	}
	return dump.WriteLibraries(l.cmd.OutOrStdout(), slices.DeleteFunc(libraries, func(library httpapi.LibraryJSON) bool {
		return !slices.Contains(l.fork.Redefined, cluster.LibraryPrefix+library.Library)
	}))
}

func (l *lostKeys) printIndexes() error {
	for database := range ring.Databases {
		indexes, err := l.session.API(database).Indexes(l.cmd.Context(), true)
		if err != nil {
			return fmt.Errorf("list the search indexes of database %d: %w", database, err)
		}
		for _, index := range indexes {
			if !slices.Contains(l.fork.Redefined, index.String()) {
				continue
			}
			if err := dumpfile.WriteIndex(l.cmd.OutOrStdout(), index); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareWith names the keys whose deletion the new primary has missed, and those that both clusters have written.
func (l *lostKeys) compareWith(primary *apiclient.Endpoint) error {
	return l.scan(primary, io.Discard, func(name dumpfile.Name, isLater bool) bool {
		switch isLost, exists := l.existing[name]; {
		case isLater && isLost:
			fmt.Fprintf(l.cmd.ErrOrStderr(), "also written on the new primary, in database %d: %q\n", name.DB, name.Key)
		case !isLater && !exists:
			l.deleted++
			fmt.Fprintf(l.cmd.ErrOrStderr(), "deleted from database %d: %q\n", name.DB, name.Key)
		}
		return false
	})
}
