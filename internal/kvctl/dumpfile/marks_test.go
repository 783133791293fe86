package dumpfile

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/vfs/golden"
)

var sampleLines = []string{
	`{"key":"a","value":"1  }","version":1}` + "\n",
	`{"key":"l","type":"list","elements":[{"value":"1"}],"version":2}` + "\n",
	`{"key":"l","type":"list","elements":[{"value":"2"}],"continued":true}` + "\n",
	`{"key":"s","type":"stream","version":3,"stream":{"groups":[{"name":"g","lastDeliveredId":"0-0",` +
		`"consumers":[{"name":"c","active":"2026-01-01T00:00:00Z"},{"name":"d","neverActive":true}]}]}}` + "\n",
	`{"key":"d","type":"json","value":"{\"a\":1.50}","version":4}` + "\n",
	`{"key":"f","type":"bloom","valueBase64":"AQcCAGQAAAAAAAAA","version":5}` + "\n",
	`{"index":"i","definition":["ON","JSON","SCHEMA","$.a","AS","a","NUMERIC"],"aliases":["alias"]}` + "\n",
	`{"db":3,"indexBase64":"/w==","definitionBase64":["U0NIRU1B","/w==","VEFH"],"aliasesBase64":["/g=="]}` + "\n",
	`{"library":"l","code":"#!lua name=l\n"}` + "\n",
}

func marked(t *testing.T, complete bool, lines ...string) string {
	var out strings.Builder
	w := NewWriter(&out)
	for part := range slices.Chunk([]byte(strings.Join(lines, "")), 50) {
		_, err := w.Write(part)
		require.NoError(t, err)
	}
	require.NoError(t, w.End(complete))
	return out.String()
}

func requireOnlyWholeIsRead(t *testing.T, dump []byte) {
	for length := range len(dump) + 1 {
		_, err := describe(string(dump[:length]))
		require.Equal(t, length >= len(dump)-len("\n"), err == nil, "%q: %v", dump[:length], err)
	}
}

func TestDumpThatIsCutAnywhereIsRejected(t *testing.T) {
	require.Empty(t, marked(t, true))
	for last := range sampleLines {
		dump := marked(t, true, sampleLines[:last+1]...)
		requireOnlyWholeIsRead(t, []byte(dump))
		for i, line := range slices.Collect(strings.Lines(dump)) {
			require.JSONEq(t, sampleLines[i], line)
		}
		_, err := describe(marked(t, false, sampleLines[:last+1]...))
		require.ErrorIs(t, err, ErrIncomplete, "the dump has failed")
	}
}

func TestDumpsOfEarlierBuilds(t *testing.T) {
	write := func(t *testing.T) []byte { return []byte(marked(t, true, withLengths(t, sampleLines)...)) }
	golden.Read(t, "dump", write, requireOnlyWholeIsRead)
}

func TestEditedDumpIsIncompleteOnlyWithoutItsEnd(t *testing.T) {
	dump := marked(t, true, sampleLines...)
	lines := slices.Collect(strings.Lines(dump))
	first, last := lines[0], lines[len(lines)-1]
	for file, want := range map[string]error{
		dump + dump:                             nil,
		last + first:                            nil,
		lines[1] + last:                         nil,
		dump + sampleLines[0]:                   nil,
		strings.ReplaceAll(dump, "\n", "\r\n"):  nil,
		`{"key":"a","value":"1"  }`:             nil,
		`{ "key":"a","value":"","version":1  }`: nil,
		first + dump:                            ErrIncomplete,
		dump + first:                            ErrIncomplete,
	} {
		_, err := describe(file)
		require.Equal(t, want, err, file)
	}
}
