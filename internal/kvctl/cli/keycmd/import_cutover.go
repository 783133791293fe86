package keycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/redisimport"
	"github.com/ringkv/ringkv/internal/units"
)

// runCutover runs --cutover.
func (f *importFlags) runCutover(cmd *cobra.Command, s *session.Session, origin *redisimport.Origin) error {
	seal, err := f.cutOverFrom(cmd, s, origin)
	if seal == nil {
		return err
	}
	f.switched = true
	out := escape.TextWriter(cmd.OutOrStdout())
	printSeal(out, seal)
	return f.holdOpenServers(cmd.Context(), out, seal)
}

// cutOverFrom catches up with the source and performs the cutover. The seal is nil after a rehearsal.
func (f *importFlags) cutOverFrom(cmd *cobra.Command, s *session.Session, origin *redisimport.Origin) (*redisimport.Seal, error) {
	follower, snapshot, err := f.startFollower(cmd, s, origin, redisimport.FollowOptions{Cutover: true, IgnoreCutover: f.ignoreCutover})
	if err != nil {
		return nil, explainCutOver(err, origin)
	}
	defer follower.Close(cmd.Context())
	switch err := f.copyAll(cmd, s, origin.String(), follower, snapshot); {
	case errors.Is(err, redisimport.ErrCutoverStarted), errors.Is(err, redisimport.ErrCutOver):
		return nil, redisimport.ErrOtherCutover
	case err != nil:
		return nil, err
	}
	err = f.switchClients(cmd, origin.String(), follower)
	return follower.Seal, err
}

// switchClients performs the cutover and prints the result.
func (f *importFlags) switchClients(cmd *cobra.Command, from string, follower *redisimport.Follower) error {
	follower.Evictions, follower.Rehearsal = f.evictions, f.rehearse
	compared, err := follower.CutOver(cmd.Context(), f.writePause)
	if errors.Is(err, redisimport.ErrOtherCutover) {
		return err
	} else if err != nil {
		return fmt.Errorf("%w. Do not switch your clients: the pause of %s is over, and no data was lost", err, from)
	}
	if servers := follower.Servers(); len(servers) > 1 {
		from = "the Redis Cluster of " + from
	}
	out, copied := cmd.OutOrStdout(), "All data is copied"
	if f.evictions.Count() > 0 {
		copied = "Evicted keys are missing, and the rest is copied"
	}
	if f.rehearse {
		fmt.Fprintf(out, "The rehearsal succeeded, and the pause of %s is over. Your clients must keep using it.\n", from)
	} else {
		fmt.Fprintf(out, "Switch your clients now: writes to %s have stopped.\n", from)
	}
	fmt.Fprintf(out, "%s; %s compared, all equal.\n", copied, units.Plural(int64(compared), "key"))
	if stale := &follower.StaleStreams; stale.Count > 0 {
		fmt.Fprintf(out, "To keep the pause short, some streams were not copied again. Delivery counts and times, and consumers without "+
			"pending entries, may be out of date in %s.\n", stale)
	}
	return nil
}

// printSeal says which servers reject writes, and how to undo that.
func printSeal(out io.Writer, seal *redisimport.Seal) {
	var undo []string
	for _, server := range seal.Servers {
		printServerState(out, server)
		undo = append(undo, server.UndoCommands()...)
	}
	printUndo(out, undo)
}

func printUndo(out io.Writer, commands []string) {
	if len(commands) > 0 {
		fmt.Fprintf(out, "To go back to the source, run these commands with its login:\n  %s\n", strings.Join(commands, "\n  "))
	}
}

func printServerState(out io.Writer, server *redisimport.SourceServer) {
	switch {
	case server.Open == nil && server.NotSaved == nil:
		fmt.Fprintf(out, "%s rejects writes, and has saved that in its configuration file.\n", server)
	case server.Open == nil:
		fmt.Fprintf(out, "%s rejects writes until it restarts, because CONFIG REWRITE failed (%v).\n", server, server.NotSaved)
	case server.IsPaused():
		fmt.Fprintf(out, "%s is only paused, and cannot be made to reject writes: %v.\n", server, server.Open)
	default:
		fmt.Fprintf(out, "%s is not paused, and accepts writes if it runs as a master: %v. Shut it down, or run:\n  %s\n",
			server, server.Open, server.SealCommand())
	}
}

// holdOpenServers keeps pausing the servers that cannot be sealed, until the user interrupts the command.
func (f *importFlags) holdOpenServers(ctx context.Context, out io.Writer, seal *redisimport.Seal) error {
	if len(seal.Open()) > 0 {
		fmt.Fprintln(out, "Leave this command running: it renews the pause, and keeps trying. Press Ctrl-C when no client uses the source.")
	}
	seal.Hold(ctx, func(server *redisimport.SourceServer) {
		printServerState(out, server)
		if server.Open == nil {
			printUndo(out, server.UndoCommands())
		}
	})
	var lapses []error
	for _, server := range seal.Servers {
		if server.Open != nil && server.IsPaused() {
			fmt.Fprintf(out, "The pause of %s ends within %s.\n", server, units.Duration(f.writePause))
		}
		if server.Lapsed {
			lapses = append(lapses, fmt.Errorf("the cutover is complete, but the pause of %s was interrupted: "+
				"check whether clients wrote to it, because such writes were not copied", server))
		}
	}
	return errors.Join(lapses...)
}
