package httpapi

import (
	"errors"
	"fmt"
	"io"

	"connectrpc.com/connect"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

// An empty element takes two or three bytes on the wire but over a hundred once parsed. To bound memory use, elements
// are counted before parsing.

const (
	// maxListElements limits the total number of list elements in a request. It exceeds MaxOperations so that a
	// slightly oversized request gets its handler's more precise error.
	maxListElements = 2 * MaxOperations
	// maxNesting limits the nesting depth of a request.
	maxNesting = 100
)

var (
	errTooManyElements = fmt.Errorf("the request has too many operations or elements: the limit is %d; send the rest in separate requests",
		MaxOperations)
	errTooDeep = fmt.Errorf("the request is nested more than %d levels deep", maxNesting)
)

// jsonCounter incrementally counts the array elements in a JSON text. It leaves syntax errors to the parser.
type jsonCounter struct {
	elements          int
	depth             int
	isArray           [maxNesting + 1]bool // by depth
	inString, escaped bool
}

func (c *jsonCounter) count(text []byte) error {
	for _, b := range text {
		switch {
		case c.escaped:
			c.escaped = false
		case c.inString:
			c.escaped, c.inString = b == '\\', b != '"'
		case b == '"':
			c.inString = true
		case b == '[', b == '{':
			if c.depth == maxNesting {
				return errTooDeep
			}
			c.depth++
			if c.isArray[c.depth] = b == '['; b == '[' {
				c.elements++
			}
		case b == ']', b == '}':
			c.depth = max(0, c.depth-1)
		case b == ',' && c.isArray[c.depth]:
			c.elements++
		}
		if c.elements > maxListElements {
			return errTooManyElements
		}
	}
	return nil
}

// countedJSON is a reader that fails once the JSON text has too many elements.
type countedJSON struct {
	io.Reader
	counter jsonCounter
}

// Read implements io.Reader.
func (j *countedJSON) Read(p []byte) (int, error) {
	n, err := j.Reader.Read(p)
	if tooMany := j.counter.count(p[:n]); tooMany != nil {
		return 0, tooMany
	}
	return n, err
}

// countProto adds the number of elements in an encoded message's repeated fields to count. It leaves malformed input to
// the parser.
func countProto(b []byte, message protoreflect.MessageDescriptor, depth int, count *int) error {
	if depth > maxNesting {
		return errTooDeep
	}
	for len(b) > 0 {
		number, kind, tag := protowire.ConsumeTag(b)
		if tag < 0 {
			return nil
		}
		size := protowire.ConsumeFieldValue(number, kind, b[tag:])
		if size < 0 {
			return nil
		}
		value := b[tag : tag+size]
		if b = b[tag+size:]; kind != protowire.BytesType {
			continue
		}
		field := message.Fields().ByNumber(number)
		if field == nil {
			continue
		}
		if field.IsList() || field.IsMap() {
			if *count++; *count > maxListElements {
				return errTooManyElements
			}
		}
		if inner := field.Message(); inner != nil {
			value, _ = protowire.ConsumeBytes(value)
			if err := countProto(value, inner, depth+1, count); err != nil {
				return err
			}
		}
	}
	return nil
}

// countingCodecs replace Connect's own codecs by ones that count before they parse.
func countingCodecs() connect.HandlerOption {
	return connect.WithHandlerOptions(
		connect.WithCodec(protoCodec{}), connect.WithCodec(jsonCodec("json")), connect.WithCodec(jsonCodec("json; charset=utf-8")),
	)
}

// protoCodec is the binary encoding. All messages of the service are proto.Message.
type protoCodec struct{}

// Name implements connect.Codec.
func (protoCodec) Name() string { return "proto" }

// Marshal implements connect.Codec.
func (c protoCodec) Marshal(message any) ([]byte, error) { return c.MarshalAppend(nil, message) }

// MarshalAppend lets Connect reuse its buffers.
func (protoCodec) MarshalAppend(dst []byte, message any) ([]byte, error) {
	return proto.MarshalOptions{}.MarshalAppend(dst, message.(proto.Message))
}

// Unmarshal implements connect.Codec.
func (protoCodec) Unmarshal(b []byte, message any) error {
	m, count := message.(proto.Message), 0
	if len(b) > 2*maxNesting { // shorter messages cannot exceed either limit
		if err := countProto(b, m.ProtoReflect().Descriptor(), 0, &count); err != nil {
			return err
		}
	}
	if err := proto.Unmarshal(b, m); err != nil {
		return fmt.Errorf("unmarshal into %T: %w", message, err)
	}
	return nil
}

// jsonCodec is the JSON encoding. Its value is the codec's name.
type jsonCodec string

// Name implements connect.Codec.
func (c jsonCodec) Name() string { return string(c) }

// Marshal implements connect.Codec.
func (c jsonCodec) Marshal(message any) ([]byte, error) { return c.MarshalAppend(nil, message) }

// MarshalAppend lets Connect reuse its buffers.
func (jsonCodec) MarshalAppend(dst []byte, message any) ([]byte, error) {
	return protojson.MarshalOptions{}.MarshalAppend(dst, message.(proto.Message))
}

// Unmarshal implements connect.Codec. It ignores unknown fields, which a newer client may send.
func (jsonCodec) Unmarshal(b []byte, message any) error {
	if len(b) == 0 {
		return errors.New("zero-length payload is not a valid JSON object")
	}
	var counter jsonCounter
	if err := counter.count(b); err != nil {
		return err
	}
	if err := (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(b, message.(proto.Message)); err != nil {
		return fmt.Errorf("unmarshal into %T: %w", message, err)
	}
	return nil
}
