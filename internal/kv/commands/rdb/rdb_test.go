package rdb

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/keyspace"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// all returns copies of the elements of a payload.
func all(payload []byte) (elements []Element, ok bool) {
	ok = Read(payload, func(e Element) {
		e.Name, e.Value = append([]byte{}, e.Name...), append([]byte(nil), e.Value...)
		elements = append(elements, e)
	})
	return elements, ok
}

// write encodes elements as a payload.
func write(kind store.Kind, elements []Element) []byte {
	first := int64(math.MaxInt64)
	for _, e := range elements {
		if e.ExpireAt != 0 {
			first = min(first, e.ExpireAt)
		}
	}
	times := first != math.MaxInt64
	b := Begin([]byte("before"), kind, len(elements))
	if times {
		b = BeginHashWithTTLs([]byte("before"), first, len(elements))
	}
	for _, e := range elements {
		if times {
			b = AppendFieldTTL(b, e.ExpireAt, first)
		}
		b = AppendString(b, e.Name)
		switch kind {
		case store.Hash:
			b = AppendString(b, e.Value)
		case store.SortedSet:
			b = AppendScore(b, e.Score)
		}
	}
	return End(b, len("before"))[len("before"):]
}

func TestPayloadRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		kind := rapid.SampledFrom([]store.Kind{store.String, store.Hash, store.List, store.Set, store.SortedSet}).Draw(t, "kind")
		text := rapid.OneOf(
			rapid.SliceOf(rapid.Byte()),
			rapid.Map(rapid.Int64(), func(n int64) []byte { return strconv.AppendInt(nil, n, 10) }),
			rapid.Map(rapid.IntRange(0, 70_000), func(n int) []byte { return []byte(strings.Repeat("x", n)) }),
		)
		elements := make([]Element, 1)
		if kind != store.String {
			elements = make([]Element, rapid.IntRange(1, 100).Draw(t, "elements"))
		}
		times := kind == store.Hash && rapid.Bool().Draw(t, "times")
		for i := range elements {
			elements[i].Name = append([]byte{}, text.Draw(t, "name")...)
			switch kind {
			case store.Hash:
				elements[i].Value = append([]byte(nil), text.Draw(t, "value")...)
			case store.SortedSet:
				elements[i].Score = rapid.Float64().Draw(t, "score")
			}
			if times {
				elements[i].ExpireAt = rapid.OneOf(rapid.Just(int64(0)), rapid.Int64Range(1, 1<<46)).Draw(t, "expireAt")
			}
		}
		payload := write(kind, elements)
		require.True(t, VerifyChecksum(payload))
		got, ok := all(payload)
		require.True(t, ok)
		require.Equal(t, elements, got)
		payload[rapid.IntRange(0, len(payload)-1).Draw(t, "at")] ^= 1 << rapid.IntRange(0, 7).Draw(t, "bit")
		require.False(t, VerifyChecksum(payload))
	})
}

// The payloads were produced by real Redis servers. Those of older versions were derived from the Redis source and have
// no checksum.
func TestReadRedisPayloads(t *testing.T) {
	const ziplist = "\x18\x18\x00\x00\x00\x13\x00\x00\x00\x04\x00\x00\x01a\x03\xf2\x02\x02-x\x04\xc0\x00\x80\xff"
	for _, test := range []struct{ name, want, payload string }{
		{"Redis 7.2 set", "a 1 -5 300",
			"\x14\x12\x12\x00\x00\x00\x04\x00\x81a\x02\x01\x01\xdf\xfb\x02\xc1,\x02\xff\x0b\x00\xe4\xe8Y>\xe1\xe7\xe6K"},
		{"Redis 7.2 sorted set", "b(-Inf) a(1.5) c(3)",
			"\x11\x1d\x1d\x00\x00\x00\x06\x00\x81b\x02\x84-inf\x05\x81a\x02\x831.5\x04\x81c\x02\x03\x01\xff\x0b\x00@\xafx\xfc0y\x15\xb8"},
		{"Redis 7.2 hash", "f=v 1=-70000",
			"\x10\x14\x14\x00\x00\x00\x04\x00\x81f\x02\x81v\x02\x01\x01\xf2\x90\xee\xfe\x04\xff\x0b\x00\xcf\xc4\xff\x89\xbb/\x9ev"},
		{"Redis 7.2 compressed list", "a -1 " + strings.Repeat("b", 70) + " 5000000000 x",
			"\x12\x01\x02\xc3#@c\x0ec\x00\x00\x00\x05\x00\x81a\x02\xdf\xff\x02\xe0Fb\xe0<\x00\x06H\xf4\x00\xf2\x05*\x01 " +
				"Y\x04\x09\x81x\x02\xff\x0b\x00\xff\xe38\x11@\xdb\xcb\xea"},
		{"Redis 8 small hash with field expiry", "f=v@4102444800000 g=w",
			"\x19\x00\xd8\xc3,\xbb\x03\x00\x00\x1f\x1f\x00\x00\x00\x06\x00\x81f\x02\x81v\x02\xf4\x00\xd8\xc3,\xbb\x03\x00\x00\x09\x81g\x02\x81w\x02\x00\x01\xff\x0e\x00=\x1b57!\x1ff\xa1"},
		{"Redis 8 large hash with field expiry", "h=1 g=w@4102444805000 f=" + strings.Repeat("v", 70) + "@4102444800000",
			"\x18\x00\xd8\xc3,\xbb\x03\x00\x00\x03\x00\x01h\xc0\x01S\x89\x01g\x01w\x01\x01f\xc3\x09@F\x01vv\xe09\x00\x01vv\x0e\x00&w\x0f\x8a\xed\xba\xae4"},
		{"Redis 3.0 list", "a 1 -x -32768", "\x0a" + ziplist},
		{"Redis 6 list", "a 1 -x -32768", "\x0e\x01" + ziplist},
		{"Redis 6 hash", "a=1 -x=-32768", "\x0d" + ziplist},
		{"Redis 2.6 sorted set", "a(1.5) b(+Inf) c(-Inf)", "\x03\x03\x01a\x031.5\x01b\xfe\x01c\xff"},
		{"Redis 2.4 hash", "f=vw g=x", "\x09\x0f\x02\x01f\x02\x00vw\x01g\x01\x02x..\xff"},
		{"integers", "1 -2 300", "\x0b\x0e\x02\x00\x00\x00\x03\x00\x00\x00\x01\x00\xfe\xff\x2c\x01"},
	} {
		elements, ok := all([]byte(test.payload))
		require.True(t, ok, test.name)
		kind, _ := KindOf([]byte(test.payload))
		var words []string
		for _, e := range elements {
			word := string(e.Name)
			switch kind {
			case store.Hash:
				word += "=" + string(e.Value)
			case store.SortedSet:
				word += fmt.Sprintf("(%g)", e.Score)
			}
			if e.ExpireAt != 0 {
				word += fmt.Sprintf("@%d", e.ExpireAt)
			}
			words = append(words, word)
		}
		require.Equal(t, test.want, strings.Join(words, " "), test.name)
		decompressed := map[string]int64{"Redis 7.2 compressed list": 99, "Redis 8 large hash with field expiry": 70}
		require.Equal(t, decompressed[test.name], DecompressedBytes([]byte(test.payload)), test.name)
	}
}

func FuzzRead(f *testing.F) {
	for _, s := range []string{
		"\x00\x05hello", "\x00\xc0\x7f", "\x00\xc1\x00\x80", "\x00\xc2\xff\xff\xff\xff", "\x00\xc3\x04\x08\x01ab\xa0", "\x00\x41\x00",
		"\x00\x80\x00\x00\x00\x01a", "\x01", "\x0f\x00\x00\x8000000\x00",
	} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, body []byte) {
		decompressed := DecompressedBytes(body)
		elements, ok := all(body)
		if !ok {
			return
		}
		kind, ok := KindOf(body)
		require.True(t, ok)
		for _, e := range elements {
			require.LessOrEqual(t, max(len(e.Name), len(e.Value)), command.MaxValueBytes)
			require.LessOrEqual(t, int64(len(e.Name)), int64(len(body))+decompressed+2*maxIntDigits+1, "a stream ID has two numbers")
		}
		again, ok := all(rewrite(t, kind, body, elements))
		require.True(t, ok)
		require.Equal(t, elements, again)
	})
}

// rewrite encodes the value of a payload again. A stream is more than its elements.
func rewrite(t *testing.T, kind store.Kind, payload []byte, elements []Element) []byte {
	if kind != store.Stream {
		return write(kind, elements)
	}
	s := keyspace.OpenStream(store.New(0), nil, store.Item{})
	require.True(t, ReadLegacyStream(payload[0], payload[1:], &s))
	return End(AppendStream(nil, &s, math.MaxInt), 0)
}
