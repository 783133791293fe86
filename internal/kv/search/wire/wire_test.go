package wire_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

const encoded = "\xac\x02" + "\x01" + "\x00\x00\x00\x00\x00\x00\xf0\x3f" + "\x02ab" + "\x02\x00\x01c"

func read(r *wire.Reader) []any { return []any{r.Int(), r.Bool(), r.Float(), r.Bytes(), r.List()} }

func TestValuesKeepTheirEncoding(t *testing.T) {
	var w wire.Writer
	w.Int(300)
	w.Bool(true)
	w.Float(1)
	w.String("ab")
	w.List([][]byte{{}, {'c'}})
	require.Equal(t, encoded, string(w.Buf))
	r := wire.NewReader(w.Buf)
	require.Equal(t, []any{300, true, 1.0, []byte("ab"), [][]byte{{}, {'c'}}}, read(r))
	require.True(t, r.IsDone())
}

func TestMalformedInputIsNeverDone(t *testing.T) {
	inputs := []string{encoded + "x", encoded[:14] + "\xff\xff\xff\xff\xff\xff\x01", "\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01" + encoded[2:]}
	for n := range len(encoded) {
		inputs = append(inputs, encoded[:n])
	}
	for _, input := range inputs {
		r := wire.NewReader([]byte(input))
		read(r)
		require.False(t, r.IsDone(), "%q", input)
	}
}
