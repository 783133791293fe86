package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/respclient"
	"github.com/ringkv/ringkv/internal/tasks"
	"github.com/ringkv/ringkv/internal/units"
)

// prefixPattern returns the glob pattern that matches the keys with a prefix.
func prefixPattern(prefix string) string {
	return strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(prefix) + "*"
}

// prefixDeletion holds the flags of del --prefix, and is what it prints as JSON and YAML.
type prefixDeletion struct {
	Database int  `json:"db"`
	DryRun   bool `json:"dryRun,omitempty"`
	// Keys is the number of keys that were deleted, or that would be.
	Keys int `json:"keys"`
	// AtLeast is set if replies may have been lost, so that Keys may be too low.
	AtLeast bool   `json:"atLeast,omitempty"`
	Error   string `json:"error,omitempty"`

	prefix string
	yes    bool
}

// addPrefixDeletion extends the del command with --prefix.
func (s *session) addPrefixDeletion(cmd *cobra.Command, out *output) {
	d, flags := new(prefixDeletion), cmd.Flags()
	flags.StringVar(&d.prefix, "prefix", "", "delete all keys that start with this text; * and ? have no special meaning")
	flags.BoolVar(&d.DryRun, "dry-run", false, "with --prefix, list the keys that would be deleted, without deleting them")
	flags.BoolVarP(&d.yes, "yes", "y", false, "do not ask for confirmation")
	cobra.CheckErr(cmd.RegisterFlagCompletionFunc("prefix", s.prefixNames))
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if flags.Changed("prefix") {
			return nil
		}
		return cobra.ExactArgs(1)(cmd, args)
	}
	cmd.PreRunE = func(_ *cobra.Command, args []string) error {
		switch byPrefix := flags.Changed("prefix"); {
		case !byPrefix && d.DryRun:
			return usageError{errors.New("--dry-run requires --prefix")}
		case byPrefix && len(args) > 0:
			return usageError{errors.New("specify either KEY or --prefix, not both")}
		case byPrefix && d.prefix == "":
			return usageError{errors.New("--prefix must not be empty: to delete all keys of a database, use FLUSHDB")}
		}
		return out.check()
	}
	deleteKey := cmd.RunE
	deletePrefix := s.withTarget(func(cmd *cobra.Command, t target.Target, _ []string) error { return d.run(cmd, s, t, out) })
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if d.prefix == "" {
			return deleteKey(cmd, args)
		}
		return deletePrefix(cmd, args)
	}
}

func (d *prefixDeletion) run(cmd *cobra.Command, s *session, t target.Target, out *output) error {
	d.Database = s.databaseOf(cmd)
	which := fmt.Sprintf("with the prefix %q in database %d", d.prefix, d.Database)
	if !d.DryRun && !d.yes {
		fmt.Fprintf(cmd.ErrOrStderr(), "This deletes all keys %s.\n", which)
		if err := s.confirm(cmd); err != nil {
			return err
		}
	}
	w, summary, verb := cmd.OutOrStdout(), cmd.OutOrStdout(), "deleted"
	deleter := prefixDeleter{session: s, target: t, deletion: d, list: io.Discard}
	if d.DryRun {
		summary, verb = cmd.ErrOrStderr(), "would delete"
	}
	progressTo := cmd.ErrOrStderr()
	if d.DryRun && out.format == "text" {
		if deleter.list = w; isTerminal(w) {
			progressTo = io.Discard // it would overwrite the list
		}
	}
	progress := newProgressReporter(progressTo, "scanning")
	err := deleter.run(cmd.Context(), func() { progress.setStatus(verb + " " + units.Plural(d.Keys, "key") + " so far") })
	progress.clear()
	if cmd.Context().Err() != nil {
		err = errors.New("interrupted: run the command again to continue")
	}
	if err != nil {
		d.Error = err.Error()
	}
	if done, writeErr := out.writeStructured(w, d); done {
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

// prefixDeleter scans for the keys with a prefix and deletes them page by page. A cursor is valid on every node, so another node
// can take over when one fails.
type prefixDeleter struct {
	session  *session
	target   target.Target
	deletion *prefixDeletion
	list     io.Writer // receives the keys of a dry run

	conn *respclient.Conn // nil until connected, and after a failure
}

// run deletes the keys, and calls progress after each page.
func (p *prefixDeleter) run(ctx context.Context, progress func()) error {
	defer p.disconnect()
	if err := p.connect(ctx); err != nil {
		return err
	}
	for cursor, advanced := "0", time.Now(); ; {
		next, err := p.deletePage(ctx, cursor)
		progress()
		switch {
		case err == nil && next == "0":
			return nil
		case err == nil:
			cursor, advanced = next, time.Now()
			continue
		case !isTransient(err):
			return err
		case time.Since(advanced) > 2*apiRetryTimeout:
			return fmt.Errorf("%w: run the command again to continue (%w)", target.ErrNoNode, err)
		}
		p.disconnect()
		if err := tasks.Sleep(ctx, retryInterval); err != nil {
			return err
		}
	}
}

// isTransient reports whether an idempotent Redis command may succeed if it is sent again.
func isTransient(err error) bool {
	if refusal, refused := errors.AsType[respclient.ServerError](err); refused {
		return slices.Contains([]string{"CLUSTERDOWN", "TRYAGAIN", "LOADING", "UNKNOWNRESULT"}, refusal.Prefix())
	}
	return isRetryable(err)
}

func (p *prefixDeleter) connect(ctx context.Context) (err error) {
	if p.conn, err = p.session.connectRedis(ctx, p.target, ""); err != nil {
		return err
	}
	if database := p.deletion.Database; database != p.session.database {
		if _, err := p.conn.Do(ctx, "SELECT", strconv.Itoa(database)); err != nil {
			return err
		}
	}
	return p.conn.DisableOrdering(ctx)
}

func (p *prefixDeleter) disconnect() {
	if p.conn != nil {
		_ = p.conn.Close() // the connection is being discarded
		p.conn = nil
	}
}

// deletePage deletes the keys of one page of SCAN, and returns the next cursor.
func (p *prefixDeleter) deletePage(ctx context.Context, cursor string) (next string, err error) {
	ctx, cancel := context.WithTimeout(ctx, redisTimeout)
	defer cancel()
	if p.conn == nil {
		if err := p.connect(ctx); err != nil {
			return "", err
		}
	}
	d, conn := p.deletion, p.conn
	reply, err := conn.Do(ctx, "SCAN", cursor, "MATCH", prefixPattern(d.prefix), "COUNT", "1000")
	if err != nil {
		return "", err
	}
	if len(reply.Elements) != 2 {
		return "", permanentError{errors.New("the node sent an invalid reply to SCAN")}
	}
	next, keys := string(reply.Elements[0].Text), reply.Elements[1].Elements
	var out []byte
	if d.DryRun {
		for _, k := range keys {
			out = append(append(out, escape.Quoted(string(k.Text))...), '\n')
		}
		if _, err := p.list.Write(out); err != nil {
			return "", permanentError{err}
		}
		d.Keys += len(keys)
		return next, nil
	}
	// Each key has its own command, because one DEL for keys of several partitions would be a cross-partition transaction.
	for _, k := range keys {
		out = respclient.AppendCommand(out, []byte("DEL"), k.Text)
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	defer func() { d.AtLeast = d.AtLeast || err != nil && isTransient(err) }()
	if err := conn.Write(out); err != nil {
		return "", err
	}
	var deleted respclient.Reply
	for _, k := range keys {
		if err := conn.Read(&deleted); err != nil {
			return "", err
		}
		if string(deleted.Text) == "1" {
			d.Keys++
		} else if refusal := deleted.Err(); refusal != nil && err == nil {
			err = fmt.Errorf("delete %s: %w", escape.Quoted(string(k.Text)), refusal)
		}
	}
	return next, err
}
