package keycmd

import (
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/ringkv/ringkv/internal/kvctl/cli/cmdline"
	"github.com/ringkv/ringkv/internal/kvctl/cli/display"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
	"github.com/ringkv/ringkv/internal/units"
)

// readValue returns the value for put, from the last argument, a file or standard input. An argument after -- is always
// taken literally.
func readValue(cmd *cobra.Command, args []string, file string) (string, error) {
	given := len(args) == 2
	dash := given && args[1] == "-" && (cmd.ArgsLenAtDash() < 0 || cmd.ArgsLenAtDash() == 2)
	switch {
	case given && file != "":
		return "", cmdline.Invalidf("specify either VALUE or --file, not both")
	case !given && file == "":
		return "", cmdline.Invalidf("missing value: specify VALUE, --file FILE, or - for standard input")
	case dash || file == "-":
		return session.ReadInput(cmd)
	case given:
		return args[1], nil
	}
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	return session.ReadAll(f)
}

// valueWidth returns the number of columns available for the value in a replica's result line.
func valueWidth(w io.Writer, key string) int {
	const limit, others = 64, 45
	columns := display.ColumnsOf(w)
	if columns > 0 {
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
	if len(value) > maxDisplayBytes && display.IsTerminal(w) {
		return fmt.Sprintf("%s... (%s in total; use --raw to print everything)",
			escape.Quoted(string(value[:maxDisplayBytes])), units.Bytes(uint64(len(value))))
	}
	return escape.Quoted(string(value))
}
