package benchcmd

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/units"
)

const (
	// keptPrefix is the prefix of keys that are kept between runs.
	keptPrefix = "bench:"
	// benchExpiry is how long keys outlive a benchmark that could not delete them.
	benchExpiry = time.Hour
	// cleanupTimeout bounds the deletion of keys, so that Ctrl-C does not lead to a long wait.
	cleanupTimeout = time.Minute
)

// chooseKeys picks the key prefix. Unless the keys are kept, it also sets a TTL so that they expire if the cleanup
// fails.
func (f *benchFlags) chooseKeys() {
	o, kept := &f.options, f.keep || f.noFill
	if !kept {
		o.TTL = o.Warmup + o.Duration + benchExpiry
	}
	switch {
	case o.Prefix != "":
	case kept:
		o.Prefix = keptPrefix
	default:
		o.Prefix = fmt.Sprintf("%s%08x:", keptPrefix, rand.Uint32())
	}
}

// announce prints what will be written, and asks for confirmation if the server is remote.
func (f *benchFlags) announce(cmd *cobra.Command, s *session.Session) error {
	o := &f.options
	if !f.quiet || !f.isLocal {
		end := "will be deleted at the end"
		if f.keep || f.noFill {
			end = "will be kept"
		}
		fmt.Fprintf(display.WrapOutput(cmd.ErrOrStderr()), "Writing %s (%s) to %s.\nThey have the prefix %q and %s.\n",
			units.Plural(o.Keys, "key"), units.Bytes(uint64(o.Keys)*uint64(o.MinValueBytes+o.MaxValueBytes)/2), f.title, o.Prefix, end)
	}
	return s.Confirm(cmd, f.yes || f.isLocal)
}

// fill writes all keys once.
func (f *benchFlags) fill(cmd *cobra.Command) error {
	written := new(atomic.Int64)
	err := f.forAllKeys(cmd.Context(), cmd, bench.Fill, "writing keys", written)
	if errors.Is(err, context.Canceled) {
		o := &f.options
		left := "are being deleted"
		if f.keep {
			left = "are kept"
		}
		err = fmt.Errorf("interrupted while writing: %s of %s were written and %s",
			units.Count(written.Load()), units.Plural(o.Keys, "key"), left)
		// Writes of the following keys may have been in flight.
		o.Keys = min(o.Keys, int(written.Load())+o.Connections*max(o.Pipeline, 16))
	}
	return err
}

// clean deletes the keys, even after Ctrl-C. A second Ctrl-C aborts it.
func (f *benchFlags) clean(cmd *cobra.Command) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(cmd.Context()), cleanupTimeout)
	defer cancel()
	if err := f.forAllKeys(ctx, cmd, bench.Clean, "deleting keys", new(atomic.Int64)); err != nil {
		expiry := cmdline.Duration(f.options.TTL.Round(time.Minute))
		fmt.Fprintf(display.WrapOutput(cmd.ErrOrStderr()), "Some keys with the prefix %q could not be deleted. They expire within %s.\n%v\n",
			f.options.Prefix, &expiry, err)
	}
}

// forAllKeys runs work over all keys and shows its progress.
func (f *benchFlags) forAllKeys(
	ctx context.Context, cmd *cobra.Command, work func(context.Context, bench.Options) error, what string, done *atomic.Int64,
) error {
	o := f.options
	o.Progress = func(keys int) { done.Store(int64(keys)) }
	defer display.ShowProgress(cmd.ErrOrStderr(), func() string {
		return fmt.Sprintf("%s: %s of %s, %s", what, units.Count(done.Load()), units.Count(o.Keys), display.Percent(done.Load(), int64(o.Keys)))
	})()
	return work(ctx, o)
}

// allLoopback reports whether addresses is not empty and contains only loopback addresses.
func allLoopback(addresses []string) bool {
	for _, a := range addresses {
		if !strings.HasPrefix(a, "127.") && !strings.HasPrefix(a, "localhost:") && !strings.HasPrefix(a, "[::1]:") {
			return false
		}
	}
	return len(addresses) > 0
}
