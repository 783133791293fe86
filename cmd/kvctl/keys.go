package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/kvctl/keyscan"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// scanTimeout bounds the scan in findKeys, not counting the time to connect.
const scanTimeout = 300 * time.Millisecond

// findKeys returns up to limit sorted keys with the given prefix. It scans for at most scanTimeout and skips keys that
// would need quoting.
func (s *session) findKeys(ctx context.Context, t target.Target, database int, prefix string, limit int) (keys []string) {
	conn, err := s.connectToDatabase(ctx, t, "", database)
	if err != nil {
		return nil
	}
	defer conn.Close()
	ctx, cancel := context.WithTimeout(ctx, scanTimeout)
	defer cancel()
	for page, err := range keyscan.Pages(ctx, conn, keyscan.PrefixPattern(prefix)) {
		for _, key := range page {
			if escape.Quoted(key) == key && !strings.ContainsAny(key, " \t\"'") {
				keys = append(keys, key)
			}
		}
		if err != nil || len(keys) >= limit { // an error only means fewer keys
			break
		}
	}
	slices.Sort(keys)
	keys = slices.Compact(keys) // SCAN may return a key twice
	return keys[:min(len(keys), limit)]
}

// readValue returns the value for put, from the last argument, a file or standard input. An argument after -- is always
// taken literally.
func readValue(cmd *cobra.Command, args []string, file string) (string, error) {
	given := len(args) == 2
	dash := given && args[1] == "-" && (cmd.ArgsLenAtDash() < 0 || cmd.ArgsLenAtDash() == 2)
	switch {
	case given && file != "":
		return "", usageError{errors.New("specify either VALUE or --file, not both")}
	case !given && file == "":
		return "", usageError{errors.New("missing value: specify VALUE, --file FILE, or - for standard input")}
	case dash || file == "-":
		return readInput(cmd)
	case given:
		return args[1], nil
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return readAll(f)
}

// readInput reads all of standard input.
func readInput(cmd *cobra.Command) (string, error) {
	in := cmd.InOrStdin()
	if f, ok := in.(*os.File); ok && isTerminal(f) {
		fmt.Fprintln(cmd.ErrOrStderr(), "type the value, then press Ctrl-D at the start of a line")
	}
	type input struct {
		text string
		err  error
	}
	read := make(chan input, 1)
	go func() {
		text, err := readAll(in)
		read <- input{text, err}
	}()
	select {
	case r := <-read:
		return r.text, r.err
	case <-cmd.Context().Done(): // a terminal read cannot be interrupted
		return "", errors.New("interrupted: nothing was written")
	}
}

// readAll reads a binary value and enforces the maximum value size.
func readAll(in io.Reader) (string, error) {
	b, err := io.ReadAll(io.LimitReader(in, command.MaxValueBytes+1))
	if err != nil {
		return "", err
	}
	if len(b) > command.MaxValueBytes {
		return "", fmt.Errorf("the value exceeds the maximum size of %s", units.Bytes(command.MaxValueBytes))
	}
	return string(b), nil
}

// valueWidth returns the number of columns available for the value in a replica's result line.
func valueWidth(w io.Writer, key string) int {
	const limit, others = 64, 45
	if columns := columnsOf(w); columns > 0 {
		return min(max(columns-others-len(key), 10), limit)
	}
	return limit
}

// abbreviate returns value in printable form, or only its size if it is longer than limit.
func abbreviate(value string, limit int) string {
	if len(value) > limit {
		return "(" + units.Bytes(uint64(len(value))) + ")"
	}
	return escape.Quoted(value)
}

// maxDisplayBytes is how much of a value is printed to a terminal without --raw.
const maxDisplayBytes = 4 << 10

// displayValue formats a value for get, truncating long values on a terminal.
func displayValue(w io.Writer, value []byte) string {
	if len(value) > maxDisplayBytes && isTerminal(w) {
		return fmt.Sprintf("%s... (%s in total; use --raw to print everything)",
			escape.Quoted(string(value[:maxDisplayBytes])), units.Bytes(uint64(len(value))))
	}
	return escape.Quoted(string(value))
}
