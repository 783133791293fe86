package shell

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSplit(t *testing.T) {
	for line, want := range map[string][]string{
		"":                                    nil,
		"  \t ":                               nil,
		"# a comment":                         nil,
		"put apple 123":                       {"put", "apple", "123"},
		"  put\tapple  #fff # 1":              {"put", "apple", "#fff", "#", "1"},
		`put "a b" 'c "d" \n\''`:              {"put", "a b", `c "d" \n'`},
		`put "" ''`:                           {"put", "", ""},
		`put C:\temp\new e\-bike a\`:          {"put", `C:\temp\new`, `e\-bike`, `a\`},
		`put x"y z" "\x00\xff\r\n\"\q\u00e9"`: {"put", "xy z", "\x00\xff\r\n\"qu00e9"},
	} {
		got, err := Split(line)
		require.NoError(t, err, line)
		require.Equal(t, want, got, line)
	}
	for _, line := range []string{`put "a`, `put 'a`, `put "a"b`, "put a\x00b", `"`} {
		_, err := Split(line)
		require.Error(t, err, line)
	}
}

func TestPipeRunsEveryLineAndCountsFailures(t *testing.T) {
	var ran []string
	var output strings.Builder
	s := &Shell{Err: &output, Run: func(_ context.Context, words []string) error {
		ran = append(ran, strings.Join(words, "|"))
		switch words[0] {
		case "bad":
			return errors.New("it is bad")
		case "exit":
			return ErrExit
		case "no":
			return ErrFailed
		}
		return nil
	}}
	failed, err := s.Pipe(t.Context(), strings.NewReader("good 1\n\n# nothing\nbad\nput 'x\nno\ngood 2\nexit\ngood 3\n"))
	require.NoError(t, err)
	require.Equal(t, 3, failed)
	require.Equal(t, []string{"good|1", "bad", "no", "good|2", "exit"}, ran)
	require.Regexp(t, "^line 4: it is bad\nline 5: unbalanced quotes.*\n$", output.String())
}

func TestPipeReadsFilesOfAnyEditor(t *testing.T) {
	for _, text := range []string{"\ufeffa 1\r\nb\r\n", "a 1\rb\r", "\xff\xfea\x00 \x001\x00\n\x00b\x00"} {
		var ran [][]string
		s := &Shell{Run: func(_ context.Context, words []string) error {
			ran = append(ran, words)
			return nil
		}}
		_, err := s.Pipe(t.Context(), strings.NewReader(text))
		require.NoError(t, err)
		require.Equal(t, [][]string{{"a", "1"}, {"b"}}, ran, "%q", text)
	}
}

func TestPipeRunsALineBeforeTheNextArrives(t *testing.T) {
	in, writer := io.Pipe()
	go func() { _, _ = io.WriteString(writer, "PING\n") }()
	s := &Shell{Run: func(context.Context, []string) error { return writer.Close() }}
	failed, err := s.Pipe(t.Context(), in)
	require.NoError(t, err)
	require.Zero(t, failed)
}
