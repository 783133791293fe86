package keycmd

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kvctl/cli/session"
)

// TestReadValue checks that values are read byte for byte, and that a dash means standard input unless it follows --.
func TestReadValue(t *testing.T) {
	const input = "\xff\x00 in\n"
	file := filepath.Join(t.TempDir(), "photo")
	require.NoError(t, os.WriteFile(file, []byte("\xff\x00 file\n"), 0o600))
	for _, test := range []struct {
		args []string
		want string
	}{
		{[]string{"k", "v"}, "v"},
		{[]string{"k", ""}, ""},
		{[]string{"k", "-"}, input},
		{[]string{"k", "--file", "-"}, input},
		{[]string{"k", "--", "-"}, "-"},
		{[]string{"--", "k", "-"}, "-"},
		{[]string{"--", "k", "-5"}, "-5"},
		{[]string{"k", "-f", file}, "\xff\x00 file\n"},
	} {
		cmd := newPutCommand(new(session.Session))
		cmd.SetContext(t.Context())
		cmd.SetIn(strings.NewReader(input))
		require.NoError(t, cmd.ParseFlags(test.args))
		got, err := readValue(cmd, cmd.Flags().Args(), cmd.Flag("file").Value.String())
		require.NoError(t, err, test.args)
		require.Equal(t, test.want, got, test.args)
	}
	_, err := session.ReadAll(io.LimitReader(zeros{}, command.MaxValueBytes+1))
	require.ErrorContains(t, err, "exceeds the maximum size of 64.0 MiB")
}

type zeros struct{}

func (zeros) Read(b []byte) (int, error) { return len(b), nil }
