// Package cli is the command line of kvctl. It assembles the commands, maps their errors to exit codes, and runs the shell.
//
// Each group of commands in the help is a subpackage whose name ends in "cmd". They share three others: session reaches the
// cluster, cmdline parses flags, and display writes the output.
package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// Main runs the command in os.Args, and exits.
func Main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// Restore default signal handling after the first signal, so that a second one terminates the process immediately.
	context.AfterFunc(ctx, stop)
	plugin, arguments := parseInvocation(os.Args)
	s := &session.Session{Plugin: plugin}
	cmd := newCommand(s)
	cmd.SetArgs(arguments)
	err := explainUnknownCommand(simplifyCanceled(ctx, cmd.ExecuteContext(ctx)))
	s.Close()
	if err != nil && !errors.Is(err, cmdline.ErrReported) {
		fmt.Fprintf(escape.TextWriter(display.WrapOutput(os.Stderr)), "%s: %v\n", s.Name(), err)
	}
	os.Exit(exitCode(err))
}

// parseInvocation reports whether kubectl started this process, as a plugin or for plugin completion, and returns the
// arguments to execute.
func parseInvocation(words []string) (plugin bool, arguments []string) {
	switch name := filepath.Base(words[0]); {
	case strings.HasPrefix(name, "kubectl_complete-"):
		return true, append([]string{cobra.ShellCompRequestCmd}, words[1:]...)
	default:
		return strings.HasPrefix(name, "kubectl-"), words[1:]
	}
}
