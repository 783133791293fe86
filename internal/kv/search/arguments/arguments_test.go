package arguments_test

import (
	"bytes"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/arguments"
)

func TestReaderStopsAtItsFirstError(t *testing.T) {
	r := arguments.NewReader(bytes.Fields([]byte("prefix 2 a b limit 5 11 more")))
	require.False(t, r.Accept("PRE"))
	require.True(t, r.Accept("PREFIX"))
	require.Equal(t, []string{"a", "b"}, r.Strings())
	require.Equal(t, "LIMIT", r.Keyword())
	require.Equal(t, []int{5, 0}, []int{r.Int(0, 10), r.Int(0, 10)})
	require.False(t, r.More())
	require.Empty(t, r.List())
	require.EqualError(t, r.Err(), "Bad arguments for LIMIT: '11' is not an integer from 0 to 10")
}

func TestParseNumber(t *testing.T) {
	for text, isNumber := range map[string]bool{
		"-1.5e3": true, "+inf": true, ".5": true, "": false, "nan": false, "1 ": false, "2024_01": false,
	} {
		_, ok := arguments.ParseNumber([]byte(text))
		require.Equal(t, isNumber, ok, text)
	}
}

func TestShownTextIsOneShortLine(t *testing.T) {
	require.Equal(t, "é??b", arguments.Shown("é\r\nb"))
	require.Equal(t, strings.Repeat("a", 128)+"...", arguments.Shown(strings.Repeat("a", 129)))
}
