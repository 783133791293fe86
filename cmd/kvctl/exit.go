package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/bench"
	"github.com/ringkv/ringkv/internal/kvctl/keytrace"
	"github.com/ringkv/ringkv/internal/ops/target"
)

// The exit codes of kvctl, for scripts.
const (
	exitFailed      = 1 // the answer is no: no such key, something is wrong, a wish was refused
	exitUsage       = 2 // the command line is wrong; nothing was done
	exitUnreachable = 3 // the cluster, or every node of it, cannot be reached
	exitUnknown     = 4 // a write may have been executed or not
)

// errReported ends the process with exit code 1 when everything there is to say
// has been printed.
var errReported = errors.New("already reported")

// stopped is what a command returns when ctx has ended meanwhile: who pressed Ctrl-C does not
// need to hear which request that broke, but whether something may have been written.
func stopped(ctx context.Context, err error) error {
	if ctx.Err() == nil || !errors.Is(err, context.Canceled) || errors.Is(err, keytrace.ErrUnknown) {
		return err
	}
	return errors.New("stopped")
}

// usageError is an error in the command line.
type usageError struct{ error }

func (u usageError) Unwrap() error { return u.error }

func exitCode(err error) int {
	switch usage := (usageError{}); {
	case err == nil:
		return 0
	case errors.As(err, &usage) || isCobraUsage(err):
		return exitUsage
	case errors.Is(err, keytrace.ErrUnknown):
		return exitUnknown
	case errors.Is(err, target.ErrUnreachable) || errors.Is(err, keytrace.ErrNoNode) || errors.Is(err, bench.ErrUnreachable):
		return exitUnreachable
	}
	return exitFailed
}

// isCobraUsage recognises the errors in the command line that the library finds
// where it can be told of no function to wrap them.
func isCobraUsage(err error) bool {
	for _, beginning := range []string{"unknown command ", "required flag(s) ", "if any flags in the group "} {
		if strings.HasPrefix(err.Error(), beginning) {
			return true
		}
	}
	return false
}

// clearer says in one line what the library says of an unknown command, and what to do.
func clearer(err error) error {
	if err == nil || !strings.HasPrefix(err.Error(), "unknown command ") {
		return err
	}
	first, more, _ := strings.Cut(err.Error(), "\n")
	what, program, _ := strings.Cut(first, " for ")
	if _, similar, found := strings.Cut(more, "Did you mean this?"); found {
		return usageError{fmt.Errorf("%s: did you mean %s?", what, strings.Join(strings.Fields(similar), " or "))}
	}
	return usageError{fmt.Errorf("%s: see %s --help", what, strings.Trim(program, `"`))}
}

// markUsageErrors completes all commands from cmd down: wrong flags and arguments are
// usageErrors, help fits into a terminal, and Tab offers no files as arguments but where a
// command wants some.
func markUsageErrors(cmd *cobra.Command) {
	cmd.SetUsageTemplate(strings.ReplaceAll(cmd.UsageTemplate(), ".FlagUsages |", fmt.Sprintf(".FlagUsagesWrapped %d |", helpColumns)))
	markCommand(cmd)
}

func markCommand(cmd *cobra.Command) {
	cmd.Long = fill(cmd.Long, helpColumns)
	if cmd.ValidArgsFunction == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error { return usageError{explainFlag(cmd, err)} })
	if check := cmd.Args; check != nil {
		cmd.Args = func(cmd *cobra.Command, args []string) error {
			if check(cmd, args) == nil {
				return nil
			}
			usage := strings.TrimPrefix(cmd.UseLine(), "shell ") // what is typed there
			if len(args) > 0 && !strings.Contains(cmd.Use, " ") {
				return usageError{fmt.Errorf("unexpected argument %q; usage: %s", args[0], usage)}
			}
			return usageError{fmt.Errorf("wrong number of arguments: %d; usage: %s", len(args), usage)}
		}
	}
	for _, c := range cmd.Commands() {
		markCommand(c)
	}
}

// helpColumns is what every terminal has room for.
const helpColumns = 80

// fill breaks the lines of paragraphs anew, so that none is longer than that many
// characters. Lines that begin with a blank stay as they are.
func fill(text string, columns int) string {
	var out []string
	room := 0 // in the last line of the paragraph; 0 between two
	for line := range strings.SplitSeq(text, "\n") {
		if line == "" || line[0] == ' ' {
			out, room = append(out, line), 0
			continue
		}
		for word := range strings.FieldsSeq(line) {
			length := utf8.RuneCountInString(word)
			if room > length {
				out[len(out)-1] += " " + word
				room -= length + 1
				continue
			}
			out, room = append(out, word), columns-length
		}
	}
	return strings.Join(out, "\n")
}
