package rdb

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/x448/float16"

	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// cborDocuments maps CBOR, in hexadecimal, to what JSON.GET returns for it in Redis 8.8.
var cborDocuments = map[string]string{
	"a3 617a01 6161f6 616d82f5f4":                          `{"z":1,"a":null,"m":[true,false]}`,
	"82 80 a1 60 a0":                                       `[[],{"":{}}]`,
	"66 225c0a00c3a9":                                      `"\"\\\n\u0000é"`,
	"83 1bffffffffffffffff 3b7fffffffffffffff 20":          `[18446744073709551615,-9223372036854775808,-1]`,
	"84 f93c00 f934cd fa3e99999a fb3fd3333333333333":       `[1.0,0.300048828125,0.30000001192092896,0.3]`,
	"83 f98000 f97e00 f97c00":                              `[-0.0,null,null]`,
	"82 d840 42 01ff d848 42 01ff":                         `[[1,255],[1,-1]]`,
	"82 d845 42 0180 d84d 42 0180":                         `[[32769],[-32767]]`,
	"82 d846 44 feffffff d84e 44 feffffff":                 `[[4294967294],[-2]]`,
	"82 d847 48 feffffffffffffff d84f 48 feffffffffffffff": `[[18446744073709551614],[-2]]`,
	"d854 4c cd34 4842 4dd1 ff7b 0100 007c":                `[0.3,3.14,-42.4,65504.0,6e-8,null]`,
	"da00010000 48 9a3e 803f c8c2 0100":                    `[0.3,1.0,-100.0,9e-41]`,
	"d855 4c 9a99993e 0000803f 0000c07f":                   `[0.3,1.0,null]`,
	"d856 48 333333333333d33f":                             `[0.3]`,
	"d855 40":                                              `[]`,
}

func unhex(t testing.TB, digits string) []byte {
	b, err := hex.DecodeString(strings.ReplaceAll(digits, " ", ""))
	require.NoError(t, err)
	return b
}

func documentPayload(encoding uint64, content []byte) []byte {
	return End(appendModuleValue([]byte{typeModule}, documentID&^encodingMask|encoding, [][]byte{content}), 0)
}

// entriesOf returns what a file and a DUMP reply make of a payload.
func entriesOf(t *testing.T, payload []byte) []*Entry {
	file, err := NewFile(strings.NewReader("REDIS0004\x07\x01k" + string(payload[1:len(payload)-footerBytes]) + "\xff"))
	require.NoError(t, err)
	stored, err := file.Next()
	require.NoError(t, err)
	dumped := new(Entry)
	dumped.SetPayload(payload)
	return []*Entry{stored, dumped}
}

func TestDocumentsInCBORBecomeText(t *testing.T) {
	for encoded, text := range cborDocuments {
		payload, want := documentPayload(cborEncoding, unhex(t, encoded)), documentPayload(textEncoding, []byte(text))
		converted, err := ConvertPayload(payload)
		require.NoError(t, err, text)
		require.Equal(t, string(want), string(converted))
		for _, e := range entriesOf(t, payload) {
			require.Equal(t, store.Document, e.Kind)
			require.EqualValues(t, len(text), e.MaxStringLen)
			require.Equal(t, string(want), string(e.AppendPayload(nil)))
		}
		_, isKnown := KindOf(payload)
		require.False(t, isKnown, "a logged RESTORE that has failed must fail again")
	}
}

func TestAFileOfRedis88WithADocumentIsRead(t *testing.T) {
	const file = "524544495330303133fe000701648145e25238df912c040504a161610100ff14184f10395cdf30"
	lines, err := describe(bytes.NewReader(unhex(t, file)))
	require.NoError(t, err)
	require.Equal(t, []string{`0 d: {"a":1}`}, lines)
}

func TestEveryFloat16KeepsItsIdentity(t *testing.T) {
	for bits := range uint64(0x7c00) {
		x, err := strconv.ParseFloat(string(appendFloat16(nil, bits)), 32)
		require.NoError(t, err)
		require.EqualValues(t, bits, float16.Fromfloat32(float32(x)).Bits())
	}
	for bits := range uint64(0x7f80) {
		x, err := strconv.ParseFloat(string(appendBFloat16(nil, bits)), 32)
		require.NoError(t, err)
		require.EqualValues(t, bits, (math.Float32bits(float32(x))+0x8000)>>16)
	}
}

func TestBadCBORIsRefused(t *testing.T) {
	for encoded, want := range map[string]error{
		"": errMalformedDocument, "0101": errMalformedDocument, "9bffffffffffffffff": errMalformedDocument, "9fff": errMalformedDocument,
		"a10101": errMalformedDocument, "4100": errMalformedDocument, "61ff": errMalformedDocument, "3bffffffffffffffff": errMalformedDocument,
		"d85543000000": errMalformedDocument, "d8556100": errMalformedDocument, "d8514400000000": errMalformedDocument,
		strings.Repeat("81", document.MaxDepth) + "80": document.ErrTooDeep,
	} {
		payload := documentPayload(cborEncoding, unhex(t, encoded))
		_, err := ConvertPayload(payload)
		require.ErrorIs(t, err, want, encoded)
		for _, e := range entriesOf(t, payload) {
			require.Empty(t, e.Unsupported)
			require.False(t, ReadValue(e.Type, e.Value, func(Element) {}), encoded)
		}
	}
	_, err := jsonFromCBOR(unhex(t, strings.Repeat("81", document.MaxDepth)+"00"))
	require.NoError(t, err)
}

func TestConversionStopsAtTheSizeOfADocument(t *testing.T) {
	const controls = document.MaxBytes / 4 // each takes six bytes as text
	encoded := append(binary.BigEndian.AppendUint32([]byte{0x7a}, controls), make([]byte, controls)...)
	c := cborConverter{rest: encoded}
	require.ErrorIs(t, c.value(), document.ErrTooLarge)
	require.Less(t, len(c.text), document.MaxBytes+1<<20)

	var e Entry
	e.SetPayload(End(unhex(t, "07 8145e25238df912c04 05 c3 01 8010000000 00 00"), 0)) // compressed from 256 MiB
	require.Greater(t, e.MaxStringLen, uint64(document.MaxBytes))
}

func TestOnlyOtherEncodingsOfDocumentsAreConvertedOrExplained(t *testing.T) {
	for _, encoding := range []uint64{0, 1, 2, 5} {
		_, err := ConvertPayload(documentPayload(encoding, []byte("[]")))
		require.ErrorContains(t, err, "encoding "+strconv.FormatUint(encoding, 10)+": "+EncodingAdvice)
	}
	damaged := documentPayload(cborEncoding, []byte{0x80})
	damaged[len(damaged)-1]++
	for _, payload := range [][]byte{nil, damaged, documentPayload(textEncoding, []byte("[]")), End(AppendBloom(nil, nil), 0)} {
		converted, err := ConvertPayload(payload)
		require.NoError(t, err)
		require.Nil(t, converted)
	}
}

func FuzzCBOR(f *testing.F) {
	for encoded := range cborDocuments {
		seed := unhex(f, encoded)
		f.Add(seed)
		random := rand.New(rand.NewPCG(1, checksum(seed)))
		for range 50 {
			changed := bytes.Clone(seed)
			changed[random.IntN(len(changed))] ^= 1 << random.IntN(8)
			f.Add(changed)
		}
	}
	f.Fuzz(func(t *testing.T, encoded []byte) {
		if text, err := jsonFromCBOR(encoded); err == nil {
			require.True(t, json.Valid(text), "%s", text)
			require.LessOrEqual(t, len(text), 12*len(encoded))
		}
	})
}
