package rdb

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRareTypesAreReadOrSkipped(t *testing.T) {
	const at = "\x81\x00\x00\x03\xbb\x2c\xc3\xd8\x00" // 4102444800000 as a length
	const listpack = "\x17\x00\x00\x00\x03\x00\x81f\x02\x81v\x02\xf4\x00\xd8\xc3\x2c\xbb\x03\x00\x00\x09\xff"
	for name, test := range map[string]struct{ entries, want string }{
		"hash of a 7.4 release candidate":     {"\x16\x01h\x02" + at + "\x01f\x01v\x00\x01g\x01w", "0 h: f=v@4102444800000 g=w"},
		"listpack of a 7.4 release candidate": {"\x17\x01h\x17" + listpack, "0 h: f=v@4102444800000"},
		"note of Redis Enterprise":            {"\x6b\x05\x00\x01h\x01v", "0 h: v"},
		"array": {
			"\x1c\x01h\x04\x01\x02" + "\x00\x03\x01a" + "\x01\x0112345678" + "\x02\x0212345678" + "\x80\x00\x01\x86\xa0\x00\x02bc",
			"0 h: array",
		},
		"library": {"\xf5\x11#!lua NAME=\"h\"\r\n;", "0 h: function"},
	} {
		lines, err := describe(strings.NewReader("REDIS0012" + test.entries + "\x00\x01z\x01!\xff" + strings.Repeat("\x00", 8)))
		require.NoError(t, err, name)
		require.Equal(t, []string{test.want, "0 z: !"}, lines, name)
	}
	_, err := describe(strings.NewReader("REDIS0015\x1e\x01h\x00"))
	require.ErrorIs(t, err, ErrUnknownType)
}

func TestACompressedPayloadIsMeasuredWithoutDecompressingIt(t *testing.T) {
	var e Entry
	e.SetPayload(End([]byte("\x00\xc3\x01\x80\x10\x00\x00\x00x"), 0))
	require.EqualValues(t, 256<<20, e.MaxStringLen)
}
