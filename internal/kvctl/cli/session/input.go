package session

import (
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/units"
)

// ReadInput reads all of standard input.
func ReadInput(cmd *cobra.Command) (string, error) {
	in := cmd.InOrStdin()
	if f, ok := in.(*os.File); ok && display.IsTerminal(f) {
		fmt.Fprintln(cmd.ErrOrStderr(), "type the value, then press Ctrl-D at the start of a line")
	}
	type input struct {
		text string
		err  error
	}
	read := make(chan input, 1)
	go func() {
		text, err := ReadAll(in)
		read <- input{text, err}
	}()
	select {
	case r := <-read:
		return r.text, r.err
	case <-cmd.Context().Done(): // a terminal read cannot be interrupted
		return "", errors.New("interrupted: nothing was written")
	}
}

// ReadAll reads a binary value and enforces the maximum value size.
func ReadAll(in io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(in, command.MaxValueBytes+1))
	if err != nil {
		return "", err
	}
	if len(b) > command.MaxValueBytes {
		return "", fmt.Errorf("the value exceeds the maximum size of %s", units.Bytes(command.MaxValueBytes))
	}
	return string(b), nil
}
