// Package shell reads commands line by line from a terminal or a pipe. The caller implements the commands.
package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/peterh/liner"

	"github.com/ringkv/ringkv/internal/kvctl/textfile"
)

// Shell is a read-eval loop.
type Shell struct {
	// Run executes one command. Its errors are written to Err, and the shell continues.
	Run func(ctx context.Context, words []string) error
	// Complete, if not nil, returns the full-line completions of line when the user presses Tab.
	Complete func(line string) []string
	// Prompt is printed before each interactive line.
	Prompt string
	// History is the path of the history file; empty means none.
	History string
	// Secret, if not nil, reports whether a command must be kept out of the history.
	Secret func(words []string) bool
	Err    io.Writer
}

// Sentinel errors that Run can return. The shell does not print them.
var (
	ErrExit   = errors.New("exit")   // ends the shell
	ErrFailed = errors.New("failed") // the command failed and has already printed why
)

// Split splits a line into words as redis-cli does. A line that starts with # is a comment, and has none.
func Split(line string) ([]string, error) {
	if strings.HasPrefix(strings.TrimSpace(line), "#") {
		return nil, nil
	}
	split, err := textfile.SplitCommand([]byte(line))
	var words []string
	for _, word := range split {
		words = append(words, string(word))
	}
	return words, err
}

// Pipe runs the commands read from in and returns the number that failed. It continues after a failure.
func (s *Shell) Pipe(ctx context.Context, in io.Reader) (failed int, err error) {
	_, err = textfile.EachLine(in, func(number int, line []byte) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		words, err := Split(string(line))
		if err == nil && len(words) > 0 {
			err = s.Run(ctx, words)
		}
		switch {
		case errors.Is(err, ErrExit):
			return err
		case errors.Is(err, ErrFailed):
			failed++
		case err != nil:
			failed++
			fmt.Fprintf(s.Err, "line %d: %v\n", number, err)
		}
		return nil
	})
	if errors.Is(err, ErrExit) {
		return failed, nil
	}
	return failed, err
}

// Interact reads commands from the terminal until exit or Ctrl-D. interruptible derives a context for each command that
// Ctrl-C cancels.
func (s *Shell) Interact(ctx context.Context, interruptible func(context.Context) (context.Context, context.CancelFunc)) error {
	terminal := liner.NewLiner()
	defer terminal.Close()
	terminal.SetCtrlCAborts(true)
	terminal.SetTabCompletionStyle(liner.TabPrints)
	if s.Complete != nil {
		terminal.SetCompleter(s.Complete)
	}
	s.loadHistory(terminal)
	for {
		line, err := terminal.Prompt(s.Prompt)
		switch {
		case errors.Is(err, liner.ErrPromptAborted): // Ctrl-C drops the line
			continue
		case errors.Is(err, io.EOF):
			fmt.Fprintln(s.Err)
			return nil
		case err != nil:
			return err
		}
		words, err := Split(line)
		if err == nil && len(words) > 0 {
			if s.Secret == nil || !s.Secret(words) {
				terminal.AppendHistory(line)
				s.saveHistory(terminal)
			}
			command, done := interruptible(ctx)
			err = s.Run(command, words)
			done()
		}
		switch {
		case errors.Is(err, ErrExit):
			return nil
		case err != nil && !errors.Is(err, ErrFailed):
			fmt.Fprintln(s.Err, err)
		}
	}
}

// loadHistory reads the history file, ignoring errors.
func (s *Shell) loadHistory(terminal *liner.State) {
	if s.History == "" {
		return
	}
	if f, err := os.Open(s.History); err == nil {
		defer f.Close()
		_, _ = terminal.ReadHistory(f) // best effort
	}
}

// saveHistory writes the history file. It runs for every command, so that closing the terminal loses nothing. Only the
// owner can read the file, because values may be secrets.
func (s *Shell) saveHistory(terminal *liner.State) {
	if s.History == "" || os.MkdirAll(filepath.Dir(s.History), 0o700) != nil {
		return
	}
	var b strings.Builder
	if _, err := terminal.WriteHistory(&b); err == nil {
		_ = os.WriteFile(s.History, []byte(b.String()), 0o600) // best effort
	}
}
