package inspectcmd

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/apiclient"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/ops/target"
)

func newUICommand(s *session.Session) *cobra.Command {
	cmd := &cobra.Command{
		Use:     "ui",
		Aliases: []string{"console"},
		Short:   "Open the web console in your browser",
		Long: `
Open the cluster's web console in your browser and print its URL.

In Kubernetes, the command forwards a local port to the nodes until you press Ctrl-C. The URL stays the same when pods are
replaced, and is reachable only from this machine.`,
		Example: "  kvctl ui\n  kubectl kv -n shop ui --no-browser --port 8080",
		Args:    cobra.NoArgs,
	}
	noBrowser := cmd.Flags().Bool("no-browser", false, "print the URL without opening a browser")
	port := cmd.Flags().Uint16("port", 0, "Kubernetes: local port (default: any free port)")
	cmd.RunE = s.WithTarget(func(cmd *cobra.Command, t target.Target, _ []string) error {
		address, err := apiclient.Address(cmd.Context(), t, 0)
		if err != nil {
			return err
		}
		wait := func() error { return nil }
		if s.InKubernetes() {
			listener, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(int(*port))))
			if err != nil {
				return fmt.Errorf("%w: choose another port with --port", err)
			}
			address = listener.Addr().String()
			wait = func() error { return apiclient.Proxy(cmd.Context(), listener, t) }
		}
		url := "http://" + address + "/"
		if _, err := fmt.Fprintln(cmd.OutOrStdout(), url); err != nil {
			return err
		}
		if !*noBrowser && openBrowser(url) != nil {
			fmt.Fprintln(cmd.ErrOrStderr(), "Could not start a browser. Open the URL manually.")
		}
		if locator, ok := t.(target.PasswordLocator); ok {
			if show := locator.PasswordCommand(cmd.Context()); show != "" {
				fmt.Fprintln(cmd.ErrOrStderr(), "The console requires a login. To print the password of the default user, run:\n  "+show)
			}
		}
		if s.InKubernetes() {
			fmt.Fprintln(cmd.ErrOrStderr(), "Keep this command running while you use the console. Press Ctrl-C to stop.")
		}
		return wait()
	})
	return cmd
}

// openBrowser opens url in the user's browser.
func openBrowser(url string) error {
	program := os.Getenv("BROWSER")
	switch runtime.GOOS {
	case "darwin":
		program = cmp.Or(program, "open")
	default:
		if program == "" && os.Getenv("DISPLAY") == "" && os.Getenv("WAYLAND_DISPLAY") == "" {
			return errors.New("no display is available")
		}
		program = cmp.Or(program, "xdg-open")
	}
	browser := exec.Command(program, url)
	if err := browser.Start(); err != nil {
		return err
	}
	go browser.Wait() //nolint:errcheck // it lives on as long as it likes
	return nil
}
