package inspectcmd

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/tasks"
)

func newWatchCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "watch [KEY]",
		Short: "Watch changes to the cluster or to keys",
		Long: `
Print changes as they happen, until Ctrl-C.

Without KEY or --prefix, watch the cluster: nodes joining, leaving, failing and recovering, replicas being added and removed,
leader changes, and anything that blocks rebalancing.

With KEY or --prefix, watch keys. Each change is printed once, and changes to the same key are printed in order, even when nodes
fail. On exit, the command prints a token that you can pass to --resume to continue without a gap (with -o json, the tokens are in
the output lines). The cluster retains only recent changes: if the watch needs older ones, it fails with an error.`,
		Example: `  kvctl watch
  kvctl watch --for 1m -o json
  kvctl watch apple --after-version 7
  kvctl watch --prefix session: -o json`,
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: session.FirstArgOnly(s.KeyNames),
	}
	length := cmdline.DurationFlag(cmd.Flags(), "for", 0, "how long to watch; 0 means until Ctrl-C")
	keys := new(keyWatchFlags)
	keys.register(cmd)
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.PrefixNames))
	s.DatabaseFlag(cmd)
	out := display.OutputFlag(cmd, "json")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := out.Check(); err != nil {
			return err
		}
		if *length < 0 {
			return cmdline.Invalidf("--for %s: must be a positive duration", *length)
		}
		var request *kvv1.WatchRequest
		if keys.watchesKeys(args) {
			var err error
			if request, err = keys.request(args); err != nil {
				return err
			}
			request.Database = uint32(s.DatabaseOf(cmd))
		}
		ctx := cmd.Context()
		if *length > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, *length)
			defer cancel()
		}
		t, err := s.OpenTarget(ctx)
		switch {
		case err != nil:
			return err
		case request != nil:
			return watchKeys(ctx, cmd, s.API(s.DatabaseOf(cmd)), request, out.Format)
		}
		if display.IsTerminal(cmd.OutOrStdout()) { // otherwise the command appears to hang
			fmt.Fprintln(cmd.ErrOrStderr(), "watching; press Ctrl-C to stop")
		}
		return watchCluster(ctx, display.WrapOutput(cmd.OutOrStdout()), t, out.Format)
	}
	return cmd
}

// watchCluster prints cluster changes until ctx is done.
func watchCluster(ctx context.Context, w io.Writer, t target.Target, form string) error {
	before, err := t.Observe(ctx)
	if err != nil {
		return err
	}
	encoder := json.NewEncoder(escape.JSONWriter(display.RawOutput(w)))
	for tasks.Sleep(ctx, session.FollowInterval) == nil {
		o, err := t.Observe(ctx)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		for _, c := range target.Changes(before, o) {
			if form == "json" {
				err = encoder.Encode(timedChange{o.At, c})
			} else {
				_, err = fmt.Fprintln(w, o.At.Format("15:04:05.000"), c.Text)
			}
			if err != nil {
				return err
			}
		}
		before = o
	}
	return nil
}

// timedChange is a line of watch -o json.
type timedChange struct {
	At time.Time `json:"at"`
	target.Change
}
