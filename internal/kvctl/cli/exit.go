package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// Exit codes of kvctl.
const (
	exitFailed      = 1 // key not found, problem detected or request rejected
	exitUsage       = 2 // invalid command line; nothing was done
	exitUnreachable = 3 // the cluster or all of its nodes are unreachable
	exitUnknown     = 4 // the outcome of a write is unknown
)

// simplifyCanceled replaces an error caused by Ctrl-C with a plain "stopped", since the interrupted request is of no
// interest. It keeps errors that mean a write may have been executed.
func simplifyCanceled(ctx context.Context, err error) error {
	if ctx.Err() == nil || !errors.Is(err, context.Canceled) || errors.Is(err, target.ErrOutcomeUnknown) {
		return err
	}
	return errors.New("stopped")
}

func exitCode(err error) int {
	switch usage := (cmdline.UsageError{}); {
	case err == nil:
		return 0
	case errors.As(err, &usage) || isCobraUsage(err):
		return exitUsage
	case errors.Is(err, target.ErrOutcomeUnknown):
		return exitUnknown
	case errors.Is(err, target.ErrUnreachable) || errors.Is(err, target.ErrNoNode) || errors.Is(err, bench.ErrUnreachable):
		return exitUnreachable
	}
	return exitFailed
}

// isCobraUsage reports whether err is one of the usage errors that cobra offers no hook to wrap.
func isCobraUsage(err error) bool {
	for _, beginning := range []string{"unknown command ", "required flag(s) ", "if any flags in the group "} {
		if strings.HasPrefix(err.Error(), beginning) {
			return true
		}
	}
	return false
}

// explainUnknownCommand rewrites cobra's unknown command error as one line with a suggestion.
func explainUnknownCommand(err error) error {
	if err == nil || !strings.HasPrefix(err.Error(), "unknown command ") {
		return err
	}
	first, more, _ := strings.Cut(err.Error(), "\n")
	what, program, _ := strings.Cut(first, " for ")
	if what == `unknown command "set"` && strings.Contains(more, "put") { // its Redis name also resembles five other commands
		return cmdline.Invalidf("%s: did you mean put?", what)
	}
	if _, similar, found := strings.Cut(more, "Did you mean this?"); found {
		return cmdline.Invalidf("%s: did you mean %s?", what, strings.Join(strings.Fields(similar), " or "))
	}
	return cmdline.Invalidf("%s: see %s --help", what, strings.Trim(program, `"`))
}

// finalizeCommands configures cmd and its descendants: invalid flags and arguments become usageErrors, help text is
// wrapped to helpColumns, and file completion is off unless a command enables it.
func finalizeCommands(cmd *cobra.Command) {
	cmd.SetUsageTemplate(strings.ReplaceAll(cmd.UsageTemplate(), ".FlagUsages |", fmt.Sprintf(".FlagUsagesWrapped %d |", helpColumns)))
	finalizeCommand(cmd)
}

func finalizeCommand(cmd *cobra.Command) {
	cmd.Long = reflow(strings.TrimPrefix(cmd.Long, "\n"), helpColumns)
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return cmdline.Invalid(cmdline.ExplainFlag(cmd, err)) })
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if check(cmd, args) == nil {
				return nil
			}
			usage := strings.TrimPrefix(cmd.UseLine(), "shell ") // the prefix is not typed in the shell
			if len(args) > 0 && !strings.Contains(cmd.Use, " ") {
				return cmdline.Invalidf("unexpected argument %q; usage: %s", args[0], usage)
			}
			return cmdline.Invalidf("wrong number of arguments: %d; usage: %s", len(args), usage)
		}
	}
	for _, c := range cmd.Commands() {
		finalizeCommand(c)
	}
}

// helpColumns is the width of help text.
const helpColumns = 80

// reflow rewraps the paragraphs of text to at most columns characters per line. Indented lines are left unchanged.
func reflow(text string, columns int) string {
	var out []string
	remaining := 0 // columns left in the current line; 0 between paragraphs
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" || line[0] == ' ' {
			out, remaining = append(out, line), 0
			continue
		}
		for word := range strings.FieldsSeq(line) {
			length := utf8.RuneCountInString(word)
			if remaining > length {
				out[len(out)-1] += " " + word
				remaining -= length + 1
				continue
			}
			out, remaining = append(out, word), columns-length
		}
	}
	return strings.Join(out, "\n")
}
