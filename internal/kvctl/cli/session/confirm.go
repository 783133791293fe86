package session

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
)

// errDeclined means that the user did not confirm.
var errDeclined = errors.New("canceled, nothing was changed")

// Confirm asks the user whether to proceed. With --yes or without a terminal, it proceeds without asking. In the
// interactive shell, it fails and asks for --yes.
func (s *Session) Confirm(cmd *cobra.Command, yes bool) error {
	if yes {
		return nil
	}
	if s.Interactive {
		return cmdline.Invalidf("nothing was changed: pass --yes to confirm")
	}
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !display.IsTerminal(in) || !display.IsTerminal(cmd.ErrOrStderr()) {
		return nil
	}
	fmt.Fprint(cmd.ErrOrStderr(), "Continue? [y/N] ")
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(in).ReadString('\n') // a read error counts as no
		answers <- strings.ToLower(strings.TrimSpace(line))
	}()
	select {
	case answer := <-answers:
		if answer == "y" || answer == "yes" {
			return nil
		}
	case <-cmd.Context().Done():
		fmt.Fprintln(cmd.ErrOrStderr())
	}
	return errDeclined
}
