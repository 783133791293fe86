// Command kvctl manages ringkv clusters. It runs local clusters, inspects and changes clusters locally and in
// Kubernetes, generates load, and examines write-ahead logs. When invoked as kubectl-kv, it acts as a kubectl plugin.
package main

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

	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvnode"
)

func main() {
	if filepath.Base(os.Args[0]) == kvnode.Name { // local clusters run kvctl as kvnode if that binary is missing
		kvnode.Main()
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// Restore default signal handling after the first signal, so that a second one terminates the process immediately.
	context.AfterFunc(ctx, stop)
	plugin, arguments := parseInvocation(os.Args)
	s := &session{plugin: plugin}
	cmd := newCommand(s)
	cmd.SetArgs(arguments)
	err := explainUnknownCommand(simplifyCanceled(ctx, cmd.ExecuteContext(ctx)))
	s.close()
	if err != nil && !errors.Is(err, errReported) {
		fmt.Fprintf(escape.TextWriter(wrapOutput(os.Stderr)), "%s: %v\n", s.name(), err)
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
