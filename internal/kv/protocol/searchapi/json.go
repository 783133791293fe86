package searchapi

import (
	"encoding/base64"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/search/aggregate"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// Number is a float64 that JSON can always hold, because infinities and NaN become strings.
type Number float64

// MarshalJSON implements json.Marshaler.
func (n Number) MarshalJSON() ([]byte, error) { return appendNumber(nil, float64(n), 64), nil }

// appendNumber appends the shortest text that identifies x among the floats of that many bits.
func appendNumber(dst []byte, x float64, bits int) []byte {
	switch size := math.Abs(x); {
	case math.IsNaN(x) || math.IsInf(x, 0):
		return document.AppendQuoted(dst, aggregate.Number(x).AppendText(nil))
	case size >= 1e-6 && size < 1e21: // decoders refuse an exponent in an integer
		return strconv.AppendFloat(dst, x, 'f', -1, bits)
	}
	return strconv.AppendFloat(dst, x, 'g', -1, bits)
}

// appendBytes appends a string, or an object with base64 if b is not UTF-8.
func appendBytes(dst, b []byte) []byte {
	if utf8.Valid(b) {
		return document.AppendQuoted(dst, b)
	}
	return append(base64.StdEncoding.AppendEncode(append(dst, `{"base64":"`...), b), `"}`...)
}

// encodedNamePrefix marks a member whose name is in base64.
const encodedNamePrefix = "base64:"

// appendName begins a member of an object. It encodes a name that is not UTF-8 or that looks encoded, so that names stay distinct.
func appendName(dst []byte, name string) []byte {
	if !utf8.ValidString(name) || strings.HasPrefix(name, encodedNamePrefix) {
		name = encodedNamePrefix + base64.StdEncoding.EncodeToString([]byte(name))
	}
	return append(document.AppendQuoted(dst, []byte(name)), ':')
}

// appendList appends an array or an object, depending on the pair of brackets.
func appendList[T any](dst []byte, brackets string, entries []T, appendEntry func([]byte, T) []byte) []byte {
	dst = append(dst, brackets[0])
	for i, entry := range entries {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendEntry(dst, entry)
	}
	return append(dst, brackets[1])
}
