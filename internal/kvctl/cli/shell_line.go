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

// runLine executes one line of the shell.
func runLine(ctx context.Context, s *session.Session, words []string, out, errOut io.Writer) error {
	if strings.EqualFold(words[0], "exit") || strings.EqualFold(words[0], "quit") {
		return shell.ErrExit
	}
	root := lineCommand(s, out, errOut)
	switch {
	case words[0] == ownPrefix:
		return runOwnLine(ctx, s, root, words[1:])
	case isOwnLine(root, words):
		return runOwnLine(ctx, s, root, words)
	case s.Shell.InTransaction || !isTraceable(words):
		return runRedisLine(ctx, s, root, words, out, errOut)
	}
	err := runOwnLine(ctx, s, root, words)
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

// runOwnLine runs one of kvctl's commands. Those cannot be queued, so they abort a transaction, as an unknown command does in Redis.
func runOwnLine(ctx context.Context, s *session.Session, root *cobra.Command, words []string) error {
	if s.Shell.InTransaction && len(words) > 0 && words[0] != "help" {
		s.Shell.Close()
		return fmt.Errorf("kvctl's command %q cannot run in a transaction, which is now aborted: end it with DISCARD, "+
			"and use only Redis commands after MULTI", words[0])
	}
	root.SetArgs(words)
	err := simplifyCanceled(ctx, root.ExecuteContext(ctx))
	if errors.Is(err, cmdline.ErrReported) {
		return shell.ErrFailed
	}
	return err
}

// runRedisLine sends a line to the cluster as a Redis command.
func runRedisLine(ctx context.Context, s *session.Session, root *cobra.Command, words []string, out, errOut io.Writer) error {
	t, err := s.OpenTarget(ctx)
	if err != nil {
		return err
	}
	if session.IsStreaming(words) && !s.Shell.InTransaction {
		return s.Listen(ctx, t, "", words, out, errOut)
	}
	reply, err := s.SendInShell(ctx, t, session.ReplyTimeout(words), words)
	if reply == nil {
		return err
	}
	answer, isServerError := errors.AsType[respclient.ServerError](err)
	if isServerError && strings.HasPrefix(string(answer), "ERR unknown command") && !strings.Contains(string(answer), "does not support") {
		root.SuggestionsMinimumDistance = 2
		if similar := root.SuggestionsFor(words[0]); len(similar) > 0 {
			return fmt.Errorf("unknown command %q: did you mean %s?", words[0], strings.Join(similar, " or "))
		}
		return fmt.Errorf("unknown command %q: it is neither a shell command nor a Redis command; help lists the shell commands", words[0])
	}
	session.PrintReply(out, words, reply)
	if isServerError || (strings.EqualFold(words[0], "EXEC") && hasTransactionFailed(reply)) {
		return shell.ErrFailed
	}
	if words[0] == "watch" && s.Interactive {
		fmt.Fprintln(errOut, "This was Redis's WATCH. To print the changes of a key, enter: kvctl watch KEY")
	}
	return nil
}

// hasTransactionFailed reports whether the reply of EXEC says that a watched key has changed, or that a command has failed.
func hasTransactionFailed(reply *respclient.Reply) bool {
	return reply.Null || slices.ContainsFunc(reply.Elements, func(r respclient.Reply) bool { return r.Err() != nil })
}
