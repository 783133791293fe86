package keycmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/keyscan"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/units"
)

// prefixDeletion holds the flags of del --prefix, and is what it prints as JSON and YAML.
type prefixDeletion struct {
	Database int  `json:"db"`
	DryRun   bool `json:"dryRun,omitempty"`
	// Keys and AtLeast are copied from the keyscan.Deleter.
	Keys    int    `json:"keys"`
	AtLeast bool   `json:"atLeast,omitempty"`
	Error   string `json:"error,omitempty"`

	prefix string
	yes    bool
}

// addPrefixDeletion extends the del command with --prefix.
func addPrefixDeletion(s *session.Session, cmd *cobra.Command, out *display.Output) {
	d, flags := new(prefixDeletion), cmd.Flags()
	flags.StringVar(&d.prefix, "prefix", "", "delete all keys that start with this text; * and ? have no special meaning")
	flags.BoolVar(&d.DryRun, "dry-run", false, "with --prefix, list the keys that would be deleted, without deleting them")
	flags.BoolVarP(&d.yes, "yes", "y", false, "do not ask for confirmation")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.PrefixNames))
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if flags.Changed("prefix") {
			return nil
		}
		return cobra.ExactArgs(1)(cmd, args)
	}
	cmd.PreRunE = func(_ *cobra.Command, args []string) error {
		switch byPrefix := flags.Changed("prefix"); {
		case !byPrefix && d.DryRun:
			return cmdline.Invalidf("--dry-run requires --prefix")
		case byPrefix && len(args) > 0:
			return cmdline.Invalidf("specify either KEY or --prefix, not both")
		case byPrefix && d.prefix == "":
			return cmdline.Invalidf("--prefix must not be empty: to delete all keys of a database, use FLUSHDB")
		}
		return out.Check()
	}
	deleteKey := cmd.RunE
	deletePrefix := s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error { return d.run(cmd, s, t, out) })
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if d.prefix == "" {
			return deleteKey(cmd, args)
		}
		return deletePrefix(cmd, args)
	}
}

func (d *prefixDeletion) run(cmd *cobra.Command, s *session.Session, t target.Target, out *display.Output) error {
	d.Database = s.DatabaseOf(cmd)
	which := fmt.Sprintf("with the prefix %q in database %d", d.prefix, d.Database)
	if !d.DryRun && !d.yes {
		fmt.Fprintf(cmd.ErrOrStderr(), "This deletes all keys %s.\n", which)
		if err := s.Confirm(cmd, false); err != nil {
			return err
		}
	}
	w, summary, verb := cmd.OutOrStdout(), cmd.OutOrStdout(), "deleted"
	deleter := keyscan.Deleter{Prefix: d.prefix, Dial: func(ctx context.Context) (*respclient.Conn, error) {
		return s.ConnectToDatabase(ctx, t, "", d.Database)
	}}
	if d.DryRun {
		summary, verb, deleter.DryRun = cmd.ErrOrStderr(), "would delete", io.Discard
	}
	progressTo := cmd.ErrOrStderr()
	if d.DryRun && out.Format == "text" {
		deleter.DryRun = w
		if display.IsTerminal(w) {
			progressTo = io.Discard // it would overwrite the list
		}
	}
	progress := display.NewProgressReporter(progressTo, "scanning")
	err := deleter.Run(cmd.Context(), func() { progress.SetStatus(verb + " " + units.Plural(deleter.Keys, "key") + " so far") })
	progress.Clear()
	d.Keys, d.AtLeast = deleter.Keys, deleter.AtLeast
	if cmd.Context().Err() != nil {
		err = errors.New("interrupted: run the command again to continue")
	}
	if err != nil {
		d.Error = err.Error()
	}
	done, writeErr := out.WriteStructured(w, d)
	if done {
		return errors.Join(err, writeErr)
	}
	if d.AtLeast {
		verb += " at least"
	}
	if err == nil || d.Keys > 0 {
		fmt.Fprintf(summary, "%s %s %s\n", verb, units.Plural(d.Keys, "key"), which)
	}
	if err == nil && d.Keys == 0 && strings.ContainsAny(d.prefix, "*?[") {
		fmt.Fprintln(cmd.ErrOrStderr(), "The prefix is not a pattern: *, ? and [ match only themselves.")
	}
	return err
}
