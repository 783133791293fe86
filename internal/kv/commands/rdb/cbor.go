package rdb

import (
	"errors"
	"math"
	"slices"
	"strconv"

	"github.com/fxamacker/cbor/v2"

	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

var errMalformedDocument = errors.New("the JSON document is corrupt: dump or copy it again")

// Redis writes no items of indefinite length.
var cborMode, _ = cbor.DecOptions{
	MaxNestedLevels: document.MaxDepth, MaxArrayElements: math.MaxInt32, MaxMapPairs: math.MaxInt32, IndefLength: cbor.IndefLengthForbidden,
}.DecMode()

// The major types of CBOR (RFC 8949, section 3.1) that are not scalars of JSON.
const cborBytes, cborArray, cborMap, cborTag = 2, 4, 5, 6

// jsonFromCBOR returns the text of a document that Redis has stored as CBOR, with its members in their order. It builds no tree, and
// stops as soon as the text is too large for a document.
func jsonFromCBOR(encoded []byte) ([]byte, error) {
	var tooDeep *cbor.MaxNestedLevelError
	if err := cborMode.Wellformed(encoded); errors.As(err, &tooDeep) {
		return nil, document.ErrTooDeep
	} else if err != nil {
		return nil, errMalformedDocument
	}
	c := cborConverter{rest: encoded}
	if err := c.value(); err != nil {
		return nil, err
	}
	return c.text, c.checkSize()
}

// cborConverter turns well-formed CBOR into JSON.
type cborConverter struct{ rest, text []byte }

func (c *cborConverter) checkSize() error {
	if len(c.text) > document.MaxBytes {
		return document.ErrTooLarge
	}
	return nil
}

func (c *cborConverter) majorType() byte { return c.rest[0] >> 5 }

// head consumes the head of an item, and returns its length or tag number. The library cannot enter an item without decoding all of it,
// which would lose the order of a map.
func (c *cborConverter) head() uint64 {
	const firstWithBytes = 24 // the codes from here on announce 1, 2, 4 and 8 bytes
	code := c.rest[0] & 31
	c.rest = c.rest[1:]
	if code < firstWithBytes {
		return uint64(code)
	}
	size, argument := 1<<(code-firstWithBytes), uint64(0)
	for _, b := range c.rest[:size] {
		argument = argument<<8 | uint64(b)
	}
	c.rest = c.rest[size:]
	return argument
}

func (c *cborConverter) value() error {
	switch c.majorType() {
	case cborArray:
		return c.container("[]", c.head(), c.value)
	case cborMap:
		return c.container("{}", c.head(), c.member)
	case cborTag:
		return c.typedArray()
	}
	return c.scalar()
}

// container appends an array or an object, with count calls of entry between its brackets.
func (c *cborConverter) container(brackets string, count uint64, entry func() error) error {
	c.text = append(c.text, brackets[0])
	for i := range count {
		if i > 0 {
			c.text = append(c.text, ',')
		}
		if err := entry(); err != nil {
			return err
		}
		if err := c.checkSize(); err != nil {
			return err
		}
	}
	c.text = append(c.text, brackets[1])
	return nil
}

func (c *cborConverter) member() error {
	from := len(c.text)
	if err := c.value(); err != nil {
		return err
	}
	if c.text[from] != '"' {
		return errMalformedDocument
	}
	c.text = append(c.text, ':')
	return c.value()
}

func (c *cborConverter) typedArray() error {
	element, isKnown := typedArrays[c.head()]
	if !isKnown || c.majorType() != cborBytes {
		return errMalformedDocument
	}
	size := c.head()
	if size%element.size != 0 {
		return errMalformedDocument
	}
	return c.container("[]", size/element.size, func() error {
		c.text = element.appendTo(c.text, littleEndianBits(c.rest[:element.size]))
		c.rest = c.rest[element.size:]
		return nil
	})
}

func (c *cborConverter) scalar() (err error) {
	var scalar any
	if c.rest, err = cborMode.UnmarshalFirst(c.rest, &scalar); err != nil {
		return errMalformedDocument
	}
	switch v := scalar.(type) {
	case nil:
		c.text = append(c.text, "null"...)
	case bool:
		c.text = strconv.AppendBool(c.text, v)
	case uint64:
		c.text = strconv.AppendUint(c.text, v, 10)
	case int64:
		c.text = strconv.AppendInt(c.text, v, 10)
	case float64: // a short encoding only saves space here: Redis holds the number in 64 bits
		c.text = appendFloat(c.text, v)
	case string:
		return c.string(v)
	default:
		return errMalformedDocument
	}
	return nil
}

// string appends s in pieces, because escapes can make it six times as long.
func (c *cborConverter) string(s string) error {
	const pieceBytes = 64 << 10
	var quoted []byte
	c.text = append(c.text, '"')
	for piece := range slices.Chunk([]byte(s), pieceBytes) {
		quoted = document.AppendQuoted(quoted[:0], piece)
		c.text = append(c.text, quoted[1:len(quoted)-1]...)
		if err := c.checkSize(); err != nil {
			return err
		}
	}
	c.text = append(c.text, '"')
	return nil
}
