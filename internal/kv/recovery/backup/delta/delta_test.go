package delta

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/test/seeds"
)

// stream is a stream with its index.
type stream struct{ data, index []byte }

func apply(t testing.TB, base, patch []byte) []byte {
	result, err := io.ReadAll(NewReader(iotest.DataErrReader(bytes.NewReader(base)), iotest.DataErrReader(bytes.NewReader(patch))))
	require.NoError(t, err)
	return result
}

// next writes pieces as a patch of s, and returns what a reader makes of it and the size of both patches.
func (s stream) next(t testing.TB, pieces []string) (_ stream, size int) {
	anchors, err := ReadAnchors(bytes.NewReader(s.index))
	require.NoError(t, err)
	var data, index bytes.Buffer
	w := NewWriter(&data, &index, bytes.NewReader(s.index), anchors)
	for _, p := range pieces {
		err = errors.Join(err, w.WritePiece(nil, []byte(p)))
	}
	require.NoError(t, errors.Join(err, w.Close()))
	result := stream{apply(t, s.data, data.Bytes()), apply(t, s.index, index.Bytes())}
	require.True(t, strings.Join(pieces, "") == string(result.data), "the stream differs")
	require.Len(t, result.data, int(w.Copied+w.Added))
	return result, data.Len() + index.Len()
}

func numbered(from, count int) (pieces []string) {
	for i := range count {
		pieces = append(pieces, fmt.Sprintf("%20d", from+i))
	}
	return pieces
}

func TestAnyChangeIsReproduced(t *testing.T) {
	r := seeds.Rand(t)
	var s stream
	var pieces []string
	for range 60 {
		for range r.IntN(20) {
			at := r.IntN(len(pieces) + 1)
			end := min(at+r.IntN(10), len(pieces))
			switch r.IntN(8) {
			case 0:
				pieces = slices.Delete(pieces, at, end)
			case 1:
				slices.Reverse(pieces[at:end])
			case 2:
				pieces = slices.Insert(pieces, r.IntN(len(pieces)+1), slices.Clone(pieces[at:end])...)
			case 3:
				pieces = slices.Insert(pieces, at, strings.Repeat("x", r.IntN(2)*r.IntN(2)*r.IntN(2*maxAdded)))
			default:
				pieces = slices.Insert(pieces, at, numbered(r.IntN(100), r.IntN(5))...)
			}
		}
		s, _ = s.next(t, pieces)
	}
}

func TestPatchHasOnlyWhatChanged(t *testing.T) {
	const count = 4 * windowPieces
	pieces := numbered(0, count)
	base, full := stream{}.next(t, pieces)
	scattered := slices.Clone(pieces)
	for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(count)[:count/100] {
		scattered[i] = fmt.Sprintf("%20d", -i)
	}
	for name, changed := range map[string][]string{
		"one in a hundred":             scattered,
		"a few deleted":                slices.Delete(slices.Clone(pieces), 10, 20),
		"a queue":                      append(slices.Clone(pieces[500:]), numbered(count, 500)...),
		"more deleted than the window": slices.Delete(slices.Clone(pieces), 10, 2*windowPieces),
	} {
		_, size := base.next(t, changed)
		require.Less(t, size, full/20, name)
	}
	same := slices.Repeat([]string{"the same piece"}, 2*windowPieces)
	base, _ = stream{}.next(t, same)
	_, size := base.next(t, same)
	require.Less(t, size, 20)
}

func TestScopeSeparatesEqualPieces(t *testing.T) {
	base, _ := stream{}.next(t, []string{"ab"})
	for _, p := range [][2]string{{"key", "ab"}, {"a", "b"}} {
		w := NewWriter(io.Discard, io.Discard, bytes.NewReader(base.index), nil)
		require.NoError(t, w.WritePiece([]byte(p[0]), []byte(p[1])))
		require.Zero(t, w.Copied)
	}
}

func TestBadInputIsReported(t *testing.T) {
	for name, patch := range map[string]string{
		"skips too much": "\x05\x00\x00", "copies too much": "\x02\x03\x00", "lacks bytes": "\x00\x00\x02x", "lacks a number": "\x00\x01",
		"huge number": "\x00\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01\x00",
	} {
		_, err := io.ReadAll(NewReader(strings.NewReader("base"), strings.NewReader(patch)))
		require.ErrorIs(t, err, ErrCorrupt, name)
	}
	_, err := ReadAnchors(strings.NewReader("short"))
	require.ErrorIs(t, err, ErrCorrupt)

	// An object's checksum is verified at its end, so even the unused part of a base must be read.
	broken := errors.New("wrong checksum")
	_, err = io.ReadAll(NewReader(io.MultiReader(strings.NewReader("base"), iotest.ErrReader(broken)), strings.NewReader("\x00\x01\x00")))
	require.ErrorIs(t, err, broken)
	require.ErrorIs(t, NewWriter(io.Discard, io.Discard, iotest.ErrReader(broken), nil).Close(), broken)
}

func FuzzReader(f *testing.F) {
	f.Add([]byte("base"), []byte("\x01\x02\x01x"))
	f.Fuzz(func(t *testing.T, base, patch []byte) {
		result, err := io.ReadAll(NewReader(bytes.NewReader(base), bytes.NewReader(patch)))
		require.True(t, err == nil || errors.Is(err, ErrCorrupt), err)
		require.LessOrEqual(t, len(result), len(base)+len(patch))
	})
}
