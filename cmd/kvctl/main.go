// Command kvctl works with ringkv clusters of any kind: it runs them on this
// machine, shows and changes them there and in Kubernetes, puts load on them, and
// looks into logs. Under the name kubectl-kv it is a plugin of kubectl.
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
	if filepath.Base(os.Args[0]) == kvnode.Name { // a cluster on this machine, where there is no kvnode
		kvnode.Main()
		return
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	// A second signal ends the process at once: whoever sends it does not want to
	// wait.
	context.AfterFunc(ctx, stop)
	plugin, arguments := calledAs(os.Args)
	s := &session{plugin: plugin}
	cmd := newCommand(s)
	cmd.SetArgs(arguments)
	err := clearer(stopped(ctx, cmd.ExecuteContext(ctx)))
	s.close()
	if err != nil && !errors.Is(err, errReported) {
		fmt.Fprintf(escape.TextWriter(forPeople(os.Stderr)), "%s: %v\n", s.name(), err)
	}
	os.Exit(exitCode(err))
}

// calledAs tells whether kubectl runs this program, as its plugin or to complete the plugin's words, and returns the
// arguments.
func calledAs(words []string) (plugin bool, arguments []string) {
	switch name := filepath.Base(words[0]); {
	case strings.HasPrefix(name, "kubectl_complete-"):
		return true, append([]string{cobra.ShellCompRequestCmd}, words[1:]...)
	default:
		return strings.HasPrefix(name, "kubectl-"), words[1:]
	}
}
