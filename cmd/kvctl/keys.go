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

	"github.com/ringkv/ringkv/internal/kv/command"
	"github.com/ringkv/ringkv/internal/ops/target"
	"github.com/ringkv/ringkv/internal/units"
)

// scanTime is how long findKeys looks once it is connected.
const scanTime = 300 * time.Millisecond

// findKeys returns some of the keys that begin so, in order, as far as they are found in
// a moment and can be typed.
func (s *session) findKeys(ctx context.Context, t target.Target, database int, begun string, most int) (keys []string) {
	conn, err := s.connectRedis(ctx, t, "")
	if err != nil {
		return nil
	}
	defer conn.Close()
	if selectDatabase(ctx, conn, database) != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, scanTime)
	defer cancel()
	pattern := strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`).Replace(begun) + "*"
	for cursor := "0"; len(keys) < most; {
		reply, err := conn.Do(ctx, "SCAN", cursor, "MATCH", pattern, "COUNT", "1000")
		if err != nil || len(reply.Elements) != 2 {
			break
		}
		for _, k := range reply.Elements[1].Elements {
			if key := string(k.Text); printable(key) == key && !strings.ContainsAny(key, " \t\"'") {
				keys = append(keys, key)
			}
		}
		if cursor = string(reply.Elements[0].Text); cursor == "0" {
			break
		}
	}
	slices.Sort(keys)
	keys = slices.Compact(keys) // SCAN may return a key twice
	return keys[:min(len(keys), most)]
}

// readValue returns the value of a key that the command line gives: as its last argument,
// or from a file or the standard input. What follows the word -- is always the value
// itself.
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

// readInput returns all of the standard input.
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
	case <-cmd.Context().Done(): // nothing else ends the wait for a terminal
		return "", errors.New("interrupted: nothing was written")
	}
}

// readAll reads a value of any bytes.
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

// roomFor is how many characters of a value fit into a line about what a node did with its key.
func roomFor(w io.Writer, key string) int {
	const most, others = 64, 45
	if columns := columnsOf(w); columns > 0 {
		return min(max(columns-others-len(key), 10), most)
	}
	return most
}

// brief is a value for a line of text: itself, or its length if that is more than there is room for.
func brief(value string, most int) string {
	if len(value) > most {
		return "(" + units.Bytes(uint64(len(value))) + ")"
	}
	return printable(value)
}

// mostShown is how much of a value a terminal is sent without --raw.
const mostShown = 4 << 10

// forScreen is a value as get prints it: on a terminal only the beginning of a long one.
func forScreen(w io.Writer, value []byte) string {
	if len(value) > mostShown && isTerminal(w) {
		return fmt.Sprintf("%s... (%s in total; use --raw to print everything)", printable(string(value[:mostShown])), units.Bytes(uint64(len(value))))
	}
	return printable(string(value))
}
