package main

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"
)

// errDeclined means that a person did not want it after all.
var errDeclined = errors.New("canceled, nothing was changed")

// confirm asks a person whether to do what was just announced. Scripts, which nobody could
// answer for, go on.
func (s *session) confirm(cmd *cobra.Command) error {
	if s.talking {
		return usageError{errors.New("nothing was changed: pass --yes to confirm")}
	}
	in, ok := cmd.InOrStdin().(*os.File)
	if !ok || !isTerminal(in) || !isTerminal(cmd.ErrOrStderr()) {
		return nil
	}
	fmt.Fprint(cmd.ErrOrStderr(), "Continue? [y/N] ")
	answers := make(chan string, 1)
	go func() {
		line, _ := bufio.NewReader(in).ReadString('\n') // no answer is a no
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
