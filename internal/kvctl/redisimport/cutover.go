package redisimport

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/ringkv/ringkv/internal/tasks"
)

// pollInterval is how often the replication offset is checked while the last changes are read.
const pollInterval = 10 * time.Millisecond

// errDone ends an iteration early.
var errDone = errors.New("iteration stopped")

// ErrOtherCutover means that a cutover gave way to a later one, and left the pause of the source to it.
var ErrOtherCutover = errors.New("another cutover of this source has taken over: follow the instructions of that command")

// CutOver pauses writes on all servers for pauseFor, copies the remaining changes, and compares a sample of keys. It
// returns the number of keys compared. It succeeds only if the servers are still paused and nothing changed in the
// meantime. From then on, no Follower of these servers can write to the cluster, and f.Seal is set. On error, and after a
// rehearsal, it resumes writes.
func (f *Follower) CutOver(ctx context.Context, pauseFor time.Duration) (compared int, err error) {
	if err := f.checkServers(ctx); err != nil {
		return 0, err
	}
	end := time.Now().Add(pauseFor)
	seal := new(Seal)
	defer func() {
		if f.Seal != nil {
			return
		}
		if err == nil {
			err = f.broadcast(context.WithoutCancel(ctx), "CLIENT", "UNPAUSE")
			return
		}
		if f.hasYielded(ctx) {
			err = ErrOtherCutover
			return
		}
		if ctx.Err() == nil && !time.Now().Before(end) {
			err = fmt.Errorf("the pause of %v ended before the cutover was complete (%w): run it again with a longer --hold", pauseFor, err)
		}
		err = errors.Join(err, seal.undo(context.WithoutCancel(ctx)))
		_ = f.broadcast(context.WithoutCancel(ctx), "CLIENT", "UNPAUSE") // if this fails, the pause times out
	}()
	if err := f.broadcast(ctx, "CLIENT", "PAUSE", strconv.FormatInt(pauseFor.Milliseconds(), 10), "WRITE"); err != nil {
		return 0, fmt.Errorf("cannot pause writes (requires Redis 6.2 or later): %w. "+
			"Stop the clients, then switch them once the import has caught up", err)
	}
	paused, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	if _, err := f.catchUp(paused); err != nil {
		return 0, err
	}
	if err := f.copyLibraries(paused, true); err != nil {
		return 0, err
	}
	if compared, err = f.compare(paused, end); err != nil {
		return compared, err
	}
	changed, err := f.catchUp(paused)
	if err == nil && changed > 0 {
		err = errors.New("the source was written to during the pause")
	}
	if err == nil {
		err = f.checkServers(paused)
	}
	if err != nil || f.Rehearsal {
		return compared, err
	}
	// The primaries are sealed first, so that they take no writes if this process ends just after it has recorded the cutover.
	seal = newSeal(paused, f.servers, pauseFor, end)
	if err := f.claim.complete(paused); err != nil {
		return compared, err
	}
	if !time.Now().Before(end) {
		return compared, context.DeadlineExceeded
	}
	seal.finish(context.WithoutCancel(ctx))
	f.Seal = seal
	return compared, nil
}

// hasYielded reports whether another cutover has taken over, whose pause must not be ended.
func (f *Follower) hasYielded(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Second) // the source is waiting
	defer cancel()
	all, _ := f.claim.read(ctx) // without an answer, the pause is ended
	for name := range f.claim.names() {
		if r := all[name]; r.Run != f.claim.run && (r.State == cuttingOver || r.State == cutoverDone) {
			return true
		}
	}
	return false
}

// checkServers returns an error unless the followed servers are still the primaries.
func (f *Follower) checkServers(ctx context.Context) error {
	t, err := f.origin.topology(ctx)
	if err != nil {
		return err
	}
	if err := f.checkFollowed(t.addresses()); err != nil {
		return err
	}
	if !slices.Equal(t.addresses(), f.Servers()) {
		return fmt.Errorf("the primaries of the Redis Cluster are now %s: run the command again", strings.Join(t.addresses(), ", "))
	}
	return inParallel(ctx, len(f.servers), func(ctx context.Context, i int) error {
		info, err := f.servers[i].origin.info(ctx)
		if err != nil {
			return err
		}
		if err := f.servers[i].origin.checkPrimary(info); err != nil {
			return err
		}
		return f.servers[i].checkNotReplaced(ctx, info)
	})
}

// broadcast sends a command to every server, even if it fails on some.
func (f *Follower) broadcast(ctx context.Context, words ...string) error {
	errs := make([]error, len(f.servers))
	_ = inParallel(ctx, len(f.servers), func(ctx context.Context, i int) error { // the calls return no errors
		server := f.servers[i].origin
		if err := server.send(ctx, words...); err != nil {
			errs[i] = fmt.Errorf("%s: %w", server, err)
		}
		return nil
	})
	return errors.Join(errs...)
}

// catchUp copies everything that the servers have executed so far, and returns the number of changes.
func (f *Follower) catchUp(ctx context.Context) (changed int, err error) {
	for _, s := range f.servers {
		info, err := s.origin.info(ctx)
		if err != nil {
			return 0, err
		}
		for until := parseInt([]byte(info["master_repl_offset"])); ; {
			at, err := s.position()
			if err != nil {
				return 0, s.addAdvice(err)
			}
			// Offsets of different histories cannot be compared. Servers before Redis 4, which have no cutover, do not report theirs.
			if id := info["master_replid"]; id == "" || at.ID == id && at.Offset >= until {
				break
			}
			if tasks.Sleep(ctx, pollInterval) != nil {
				return 0, fmt.Errorf("wait for the last changes of %s: %w", s.origin, ctx.Err())
			}
		}
	}
	_, changed, err = f.Copy(ctx)
	return changed, err
}
