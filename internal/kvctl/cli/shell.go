package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/shell"
)

func newShellCommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "shell",
		Short: "Open an interactive shell with history and completion",
		Long: `
Open an interactive shell with history and completion.

Type Redis commands as in redis-cli, and kvctl commands without the leading "kvctl"; "help" lists those. If both have a command of
the same name, such as "keys" or "watch", a line that is a valid Redis command and has no flags runs as in Redis. Write "kvctl watch
apple" for kvctl's command. A transaction takes only Redis commands.

Tab completes commands, flags, nodes and keys. After a Redis command, press Tab twice to see its arguments. Ctrl-R searches the
history, Ctrl-C stops the running command, and "exit" or Ctrl-D leaves the shell. Commands that contain passwords are not saved in
the history.

Lines are split as in redis-cli: quote arguments that contain spaces, and use double quotes for escapes such as \n and \x00. When
reading from a pipe or a file, the shell runs one command per line, skips lines that start with #, and exits with 1 if any command
failed.`,
		Example: `  kvctl shell
  printf 'put apple 123\nget apple\n' | kvctl shell`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			s.Database = s.DatabaseOf(cmd)
			return runShell(cmd, s)
		},
	}
	s.DatabaseFlag(cmd)
	return cmd
}

func runShell(cmd *cobra.Command, s *session.Session) error {
	t, err := s.OpenTarget(cmd.Context())
	if err != nil {
		return err
	}
	in, out, errOut := cmd.InOrStdin(), cmd.OutOrStdout(), cmd.ErrOrStderr()
	s.InShell = true
	sh := &shell.Shell{
		Run:     newLineRunner(s, out, errOut).run,
		Prompt:  "ringkv> ",
		History: historyFile(),
		Secret:  hasPassword,
		Err:     escape.TextWriter(display.WrapOutput(errOut)),
	}
	if f, ok := in.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		s.Interactive = true
		fmt.Fprintf(display.WrapOutput(out), "%s; help lists the commands\n", t)
		ctx, stop := interactiveContext(cmd.Context())
		defer stop()
		sh.Complete = func(line string) []string { return completeLine(ctx, s, line) }
		return sh.Interact(ctx, func(ctx context.Context) (context.Context, context.CancelFunc) {
			return signal.NotifyContext(ctx, os.Interrupt)
		})
	}
	failed, err := sh.Pipe(cmd.Context(), in)
	switch {
	case err != nil:
		return err
	case s.Shell.InTransaction:
		return errors.New("the input ended after MULTI without EXEC, so the transaction was not run")
	case failed > 0:
		return cmdline.ErrReported
	}
	return nil
}

// interactiveContext returns a context for the interactive shell that is canceled by SIGTERM but not by Ctrl-C, which
// should stop only the running command. The process's context is unsuitable, because the first signal of either kind
// cancels it permanently.
func interactiveContext(ctx context.Context) (context.Context, context.CancelFunc) {
	dropped := make(chan os.Signal, 1) // ignore Ctrl-C between commands
	signal.Notify(dropped, os.Interrupt)
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second SIGTERM terminates immediately
	return ctx, func() {
		stop()
		signal.Stop(dropped)
	}
}

func historyFile() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "ringkv", "history")
}

// lineCommand returns the shell's command tree. Flags retain their values, so each of kvctl's commands needs a new tree.
func lineCommand(s *session.Session, out, errOut io.Writer) *cobra.Command {
	root := newRoot()
	root.Use, root.Short, root.Long, root.Version = "shell", "Shell commands", "", ""
	root.CompletionOptions.DisableDefaultCmd = true
	addClusterCommands(root, s)
	root.AddCommand(&cobra.Command{
		Use:     "exit",
		Aliases: []string{"quit"},
		Short:   "Exit the shell; the cluster keeps running",
		Args:    cobra.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return shell.ErrExit },
	})
	root.InitDefaultHelpCmd() // add it now, or help is treated as a Redis command
	finalizeCommands(root)
	root.SetOut(out)
	root.SetErr(errOut)
	root.SetIn(unavailableStdin{})
	return root
}

// unavailableStdin is the standard input of commands in the shell. Reads fail, because the shell itself consumes the
// real input.
type unavailableStdin struct{}

// Read implements io.Reader.
func (unavailableStdin) Read([]byte) (int, error) {
	return 0, errors.New("the shell is reading commands from standard input: use --file, or put -- before a dash that is the value")
}

// hasPassword reports whether any suffix of words is a Redis command that contains a secret. Such lines are not saved
// in the history.
func hasPassword(words []string) bool {
	args := make([][]byte, len(words))
	for i, w := range words {
		args[i] = []byte(w)
	}
	for i := range args {
		if &command.Redacted(args[i:])[0] != &args[i] {
			return true
		}
	}
	return false
}

// completeLine returns the possible completions of line, using the same mechanism as cobra's completion scripts.
func completeLine(ctx context.Context, s *session.Session, line string) []string {
	words, err := shell.Split(line)
	if err != nil {
		return nil
	}
	head, last := line, ""
	if n := len(words); n > 0 && !strings.HasSuffix(line, " ") {
		last = words[n-1]
		head, words = strings.TrimSuffix(line, last), words[:n-1]
		if head+last != line {
			return nil // quoted words are not completed
		}
	}
	var answer bytes.Buffer
	root := lineCommand(s, &answer, io.Discard)
	if len(words) > 0 && words[0] == ownPrefix {
		words = words[1:]
	}
	if _, _, err := root.Find(words); err != nil {
		return completeRedis(head, words, last)
	}
	root.SetArgs(slices.Concat([]string{cobra.ShellCompNoDescRequestCmd}, words, []string{last}))
	if root.ExecuteContext(ctx) != nil {
		return nil
	}
	var lines []string
	// The last line is a colon followed by the bit mask of completion directives.
	candidates, directive, _ := strings.Cut("\n"+answer.String(), "\n:")
	how, _ := strconv.Atoi(strings.TrimSpace(directive))
	end := " "
	if cobra.ShellCompDirective(how)&cobra.ShellCompDirectiveNoSpace != 0 {
		end = ""
	}
	for _, candidate := range strings.Split(candidates, "\n") {
		if candidate != "" && strings.HasPrefix(candidate, last) {
			lines = append(lines, head+candidate+end)
		}
	}
	if len(lines) == 0 && len(words) == 0 {
		return completeRedis(head, words, last)
	}
	return lines
}

// completeRedis completes Redis command names and shows their argument syntax.
func completeRedis(head string, words []string, last string) (lines []string) {
	specs, upper := catalog.Commands.All(), strings.ToUpper(last)
	for _, word := range words {
		i := slices.IndexFunc(specs, func(s *command.Spec) bool { return strings.EqualFold(s.Name, word) })
		if i < 0 {
			return nil
		}
		if len(specs[i].Subcommands) == 0 { // show the syntax, as redis-cli does
			if last == "" && len(words) <= 2 && specs[i].Syntax != "" {
				return []string{head, head + specs[i].Syntax}
			}
			return nil
		}
		specs = specs[i].Subcommands
	}
	for _, spec := range specs {
		if name := strings.ToUpper(spec.Name); strings.HasPrefix(name, upper) {
			lines = append(lines, head+name+" ")
		}
	}
	return lines
}
