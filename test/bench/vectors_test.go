//go:build linux

package main

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRecallComparesEachQueryInAnyOrder(t *testing.T) {
	exact := neighbors{{"1", "2"}, {"3", "4"}}
	require.InDelta(t, 75, neighbors{{"2", "1"}, {"1", "4"}}.recall(exact), 0)
	require.InDelta(t, 50, neighbors{{"1", "2"}}.recall(exact), 0)
}

func TestDecodeImages(t *testing.T) {
	want := []image{bytes.Repeat([]byte{1}, imagePixels), bytes.Repeat([]byte{2}, imagePixels)}
	var file bytes.Buffer
	w := gzip.NewWriter(&file)
	for _, part := range []any{[]uint32{0x803, 2, 28, 28}, want[0], want[1]} {
		require.NoError(t, binary.Write(w, binary.BigEndian, part))
	}
	require.NoError(t, w.Close())

	images, err := decodeImages(bytes.NewReader(file.Bytes()), 2)
	require.NoError(t, err)
	require.Equal(t, want, images)
	_, err = decodeImages(&file, 3)
	require.ErrorContains(t, err, "found 2 images")
}
