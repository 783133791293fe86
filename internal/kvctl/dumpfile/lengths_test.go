package dumpfile

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// listLines returns the lines in which a node lists a list, with that many elements in each.
func listLines(value string, counts ...int) (lines []string) {
	for i, n := range counts {
		elements := strings.Repeat(`,{"value":"`+value+`"}`, n)[1:]
		lines = append(lines, fmt.Sprintf(`{"key":"l","type":"list","elements":[%s],"continued":%t,"version":1}`+"\n", elements, i > 0))
	}
	return lines
}

func withLengths(t *testing.T, lines []string) []string {
	var out strings.Builder
	w := NewLengthWriter(&out)
	defer w.Close()
	for _, line := range lines {
		require.NoError(t, w.WriteLine([]byte(line)))
	}
	require.NoError(t, w.Flush())
	return slices.Collect(strings.Lines(out.String()))
}

func TestKeyIsReadOnlyWithAllItsLinesInOrder(t *testing.T) {
	const stream = `{"key":"l","type":"stream","version":1,"continued":%t,"stream":{"groups":[{"name":"g","pending":[%s]}]}}` + "\n"
	for name, listing := range map[string][]string{
		"many elements":   listLines("v", 1000, 1000, 1000),
		"short lines":     listLines("v", 1, 1, 1),
		"pending entries": {fmt.Sprintf(stream, false, ""), fmt.Sprintf(stream, true, `{"id":"1-1"}`), fmt.Sprintf(stream, true, `{"id":"2-1"}`)},
	} {
		lines := append(withLengths(t, listing), sampleLines[0])
		read := func(r Reader, numbers string) error {
			var file strings.Builder
			for _, n := range numbers {
				file.WriteString(lines[n-'0'])
			}
			return r.Each(strings.NewReader(file.String()), func(*Record) error { return nil })
		}
		require.NoError(t, read(Reader{}, "0120123"), name)
		require.NoError(t, read(Reader{Select: func(n Name) bool { return n.Key == "a" }}, "13"), name)
		for _, numbers := range []string{"0", "1", "32", "013", "02", "021", "0112", "0122"} {
			require.ErrorIs(t, read(Reader{}, numbers), ErrIncompleteKey, "%s: lines %s", name, numbers)
		}
	}
}

func TestLargeKeyIsHeldInATemporaryFile(t *testing.T) {
	dir, lines := t.TempDir(), listLines("v", 1000, 1000)
	t.Setenv("TMPDIR", dir)
	var out strings.Builder
	w := NewLengthWriter(&out)
	require.NoError(t, w.WriteLine([]byte(lines[0])))
	w.size = heldBytes
	require.NoError(t, w.WriteLine(append(make([]byte, 0, 2*fullLineBytes), lines[1]...)))
	require.DirExists(t, w.dir)
	require.NoError(t, w.Flush())
	w.Close()
	require.Equal(t, strings.Join(withLengths(t, lines), ""), out.String())
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}

func TestKeysWithoutLengthsAreCheckedAsFarAsPossible(t *testing.T) {
	lines := listLines("v", 1000, 1000, 5)
	for i, c := range []struct {
		lines        []string
		want         error
		isUnverified bool
	}{
		{lines: lines},
		{lines: lines[:2], isUnverified: true},
		{lines: withLengths(t, lines[:1])},
		{lines: lines[1:], want: ErrIncompleteKey},
		{lines: []string{`{"key":"edited","type":"list","length":2,"version":1,"elements":[{"value":"1"}]}`}},
	} {
		isUnverified := false
		r := Reader{Unverified: func(*Record) error { isUnverified = true; return nil }}
		require.ErrorIs(t, r.Each(strings.NewReader(strings.Join(c.lines, "")), func(*Record) error { return nil }), c.want, i)
		require.Equal(t, c.isUnverified, isUnverified, i)
	}
}
