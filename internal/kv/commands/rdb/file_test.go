package rdb

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// describe returns one line per key in a file, sorted. Elements are sorted too, except in lists.
func describe(in io.Reader) ([]string, error) {
	file, err := NewFile(in)
	if err != nil {
		return nil, err
	}
	var lines, elements []string
	for {
		e, err := file.Next()
		if errors.Is(err, io.EOF) {
			slices.Sort(lines)
			return lines, nil
		}
		if err != nil {
			return lines, err
		}
		if e.Unsupported != "" {
			lines = append(lines, strings.TrimSpace(fmt.Sprintf("%d %s: %s %s", e.DB, e.Key, e.Unsupported, e.ModuleName)))
			continue
		}
		if !ReadValue(e.Type, e.Value, func(x Element) {
			text := string(x.Name)
			switch e.Kind {
			case store.Hash:
				text += "=" + string(x.Value)
			case store.SortedSet:
				text += fmt.Sprintf("(%g)", x.Score)
			}
			if x.ExpireAt != 0 {
				text += fmt.Sprintf("@%d", x.ExpireAt)
			}
			if len(text) > 40 {
				text = fmt.Sprintf("%.20s...%d", text, len(text))
			}
			elements = append(elements, text)
		}) {
			return lines, fmt.Errorf("key %s cannot be decoded", e.Key)
		}
		if e.More {
			continue
		}
		if e.Kind != store.List {
			slices.Sort(elements)
		}
		line := fmt.Sprintf("%d %s", e.DB, e.Key)
		if e.ExpireAt != 0 {
			line += fmt.Sprintf("@%d", e.ExpireAt)
		}
		if len(elements) > 12 {
			elements = append(elements[:6], fmt.Sprintf("... %d", len(elements)), elements[len(elements)-1])
		}
		lines = append(lines, line+": "+strings.Join(elements, " "))
		elements = nil
	}
}

// The testdata directory holds files written by several versions of Redis and Valkey, each with a .txt file of the keys
// as reported by the same server.
func TestReadFilesFromRealServers(t *testing.T) {
	files, err := filepath.Glob("testdata/*.rdb")
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for _, name := range files {
		data, err := os.ReadFile(name)
		require.NoError(t, err)
		lines, err := describe(bytes.NewReader(data))
		require.NoError(t, err, name)
		want, err := os.ReadFile(strings.TrimSuffix(name, ".rdb") + ".txt")
		require.NoError(t, err)
		require.Equal(t, string(want), strings.Join(lines, "\n")+"\n", name)

		_, err = describe(bytes.NewReader(data[:len(data)/2]))
		require.ErrorIs(t, err, ErrCorrupt)
		require.ErrorContains(t, err, "check that it was copied completely")
		data[len(data)-1] ^= 1
		_, err = describe(bytes.NewReader(data))
		require.ErrorContains(t, err, "checksum mismatch")
	}
}

// The collections are large enough to be read in several parts.
func TestSnapshotFileRoundTrip(t *testing.T) {
	st := store.New(1)
	st.Set([]byte("string"), []byte("12"), 5_000_000_000_000)
	long := strings.Repeat("x", 1000)
	h := keyspace.OpenHash(st, []byte("hash"), store.Item{}, 0)
	s := keyspace.OpenSet(st, []byte("set"), store.Item{})
	l := keyspace.OpenList(st, []byte("list"), store.Item{})
	z := keyspace.OpenSortedSet(st, []byte("zset"), store.Item{})
	small := keyspace.OpenHash(st, []byte("small"), store.Item{}, 0)
	small.Put(keyspace.Field{Name: []byte("a"), Value: []byte("1")})
	small.Put(keyspace.Field{Name: []byte("b"), Value: []byte("2"), ExpireAt: 6_000_000_000_000})
	small.Save()
	for i := range 3000 {
		name := fmt.Appendf(nil, "%05d", i)
		field := keyspace.Field{Name: name, Value: []byte(long)}
		if i%2 == 0 {
			field.ExpireAt = int64(6_000_000_000_000 + i)
		}
		h.Put(field)
		s.Add(name)
		l.Insert(l.Len(), []byte(long+string(name)))
		z.Put(name, float64(i)/2)
	}
	h.Save()
	s.Save()
	l.Save()
	z.Save()
	var state, file bytes.Buffer
	snapshot := st.Snapshot()
	_, err := snapshot.WriteTo(&state)
	require.NoError(t, err)
	snapshot.Release()
	w := NewWriter(&file, "redis-ver", "7.2.0")
	require.NoError(t, store.EachRecord(&state, w.Add))
	require.NoError(t, w.Close())
	lines, err := describe(&file)
	require.NoError(t, err)
	require.Equal(t,
		`0 hash: 00000=xxxxxxxxxxxxxx...1020 00001=xxxxxxxxxxxxxx...1006 00002=xxxxxxxxxxxxxx...1020 00003=xxxxxxxxxxxxxx...1006 00004=xxxxxxxxxxxxxx...1020 00005=xxxxxxxxxxxxxx...1006 ... 3000 02999=xxxxxxxxxxxxxx...1006
0 list: xxxxxxxxxxxxxxxxxxxx...1005 xxxxxxxxxxxxxxxxxxxx...1005 xxxxxxxxxxxxxxxxxxxx...1005 xxxxxxxxxxxxxxxxxxxx...1005 xxxxxxxxxxxxxxxxxxxx...1005 xxxxxxxxxxxxxxxxxxxx...1005 ... 3000 xxxxxxxxxxxxxxxxxxxx...1005
0 set: 00000 00001 00002 00003 00004 00005 ... 3000 02999
0 small: a=1 b=2@6000000000000
0 string@5000000000000: 12
0 zset: 00000(0) 00001(0.5) 00002(1) 00003(1.5) 00004(2) 00005(2.5) ... 3000 02999(1499.5)`, strings.Join(lines, "\n"))
}

func FuzzFile(f *testing.F) {
	for _, entries := range []string{
		"\xfa\x03ver\x017\xfe\x01\xfc\x00\x00\x00\x00\x01\x00\x00\x00\x00\x01a\x01b\xff", "\x01\x01l\x02\x01a\xc0\x07",
		"\x05\x01z\x01\x01a\x00\x00\x00\x00\x00\x00\xf0\x3f",
		"\x07\x01m\x81\x00\x00\x00\x00\x00\x00\x04\x00\x05\x01x\x01\x05\x00",
		"\x0f\x01s\x00\x00\x00\x00\x01\x01g\x00\x00\x00\x01\x01c\x00\x00\x00\x00\x00\x00\x00\x00\x00",
	} {
		f.Add([]byte("REDIS0004" + entries))
		f.Add([]byte("VALKEY080" + entries))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := NewFile(bytes.NewReader(data))
		for err == nil {
			require.LessOrEqual(t, file.Offset(), int64(len(data)))
			var e *Entry
			if e, err = file.Next(); err == nil && e.Unsupported == "" {
				ReadValue(e.Type, e.Value, func(Element) {})
			}
		}
	})
}
