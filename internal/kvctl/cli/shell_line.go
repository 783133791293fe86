package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/shell"
	"github.com/ringkv/ringkv/internal/respclient"
)

// ownPrefix starts a line of the shell that is one of kvctl's commands, even if Redis has one of that name.
const ownPrefix = "kvctl"

// lineRunner executes the lines of a shell.
type lineRunner struct {
	session     *session.Session
	out, errOut io.Writer
	// commands is only searched. Building a tree takes longer than most Redis commands.
	commands *cobra.Command
}

func newLineRunner(s *session.Session, out, errOut io.Writer) *lineRunner {
	return &lineRunner{session: s, out: out, errOut: errOut, commands: lineCommand(s, out, errOut)}
}

func (r *lineRunner) run(ctx context.Context, words []string) error {
	if strings.EqualFold(words[0], "exit") || strings.EqualFold(words[0], "quit") {
		return shell.ErrExit
	}
	switch {
	case words[0] == ownPrefix:
		return r.runOwn(ctx, words[1:])
	case isOwnLine(r.commands, words):
		return r.runOwn(ctx, words)
	case r.session.Shell.InTransaction || !isTraceable(words):
		return r.runRedis(ctx, words)
	}
	err := r.runOwn(ctx, words)
	if errors.Is(err, shell.ErrFailed) { // the key does not exist, which is no failure in Redis
		return nil
	}
	return err
}

// isOwnLine reports whether a line is one of kvctl's commands. If Redis has a command of the same name, the line is kvctl's only if
// Redis would reject the number of its words, or if it has a flag, which DEL would take for a key.
func isOwnLine(root *cobra.Command, words []string) bool {
	cmd, _, err := root.Find(words[:1])
	if err != nil || cmd == root {
		return false
	}
	spec := catalog.Commands.Lookup([]byte(words[0]))
	if spec == nil || !spec.ArityOK(len(words)) {
		return true
	}
	if len(spec.Subcommands) > 0 { // kvctl's acl only passes its arguments on
		return false
	}
	return slices.ContainsFunc(words[1:], func(word string) bool {
		isShorthand := len(word) == 2 && word[0] == '-' && cmd.Flags().ShorthandLookup(word[1:]) != nil
		return isShorthand || strings.HasPrefix(word, "--")
	})
}

// isTraceable reports whether a line is a Redis command that kvctl's command of the same name runs too, while it shows the replicas.
func isTraceable(words []string) bool {
	return len(words) == 2 && (words[0] == "get" || words[0] == "del") && !strings.HasPrefix(words[1], "-")
}

// runOwn runs one of kvctl's commands. Those cannot be queued, so they abort a transaction, as an unknown command does in Redis.
func (r *lineRunner) runOwn(ctx context.Context, words []string) error {
	s := r.session
	if s.Shell.InTransaction && len(words) > 0 && words[0] != "help" {
		s.Shell.Close()
		return fmt.Errorf("kvctl's command %q cannot run in a transaction, which is now aborted: end it with DISCARD, "+
			"and use only Redis commands after MULTI", words[0])
	}
	root := lineCommand(s, r.out, r.errOut)
	root.SetArgs(words)
	err := simplifyCanceled(ctx, root.ExecuteContext(ctx))
	if errors.Is(err, cmdline.ErrReported) {
		return shell.ErrFailed
	}
	return err
}

// runRedis sends a line to the cluster as a Redis command.
func (r *lineRunner) runRedis(ctx context.Context, words []string) error {
	s := r.session
	t, err := s.OpenTarget(ctx)
	if err != nil {
		return err
	}
	if session.IsStreaming(words) && !s.Shell.InTransaction {
		return s.Listen(ctx, t, "", words, r.out, r.errOut)
	}
	reply, err := s.SendInShell(ctx, t, session.ReplyTimeout(words), words)
	if reply == nil {
		return err
	}
	answer, isServerError := errors.AsType[respclient.ServerError](err)
	if isServerError && strings.HasPrefix(string(answer), "ERR unknown command") && !strings.Contains(string(answer), "does not support") {
		r.commands.SuggestionsMinimumDistance = 2
		similar := r.commands.SuggestionsFor(words[0])
		if len(similar) > 0 {
			return fmt.Errorf("unknown command %q: did you mean %s?", words[0], strings.Join(similar, " or "))
		}
		return fmt.Errorf("unknown command %q: it is neither a shell command nor a Redis command; help lists the shell commands", words[0])
	}
	session.PrintReply(r.out, words, reply)
	if isServerError || (strings.EqualFold(words[0], "EXEC") && hasTransactionFailed(reply)) {
		return shell.ErrFailed
	}
	if words[0] == "watch" && s.Interactive {
		fmt.Fprintln(r.errOut, "This was Redis's WATCH. To print the changes of a key, enter: kvctl watch KEY")
	}
	return nil
}

// hasTransactionFailed reports whether the reply of EXEC says that a watched key has changed, or that a command has failed.
func hasTransactionFailed(reply *respclient.Reply) bool {
	return reply.Null || slices.ContainsFunc(reply.Elements, func(r respclient.Reply) bool { return r.Err() != nil })
}
