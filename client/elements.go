package client

import (
	"context"
	"iter"
	"strconv"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	kvv1 "github.com/ringkv/ringkv/api/kv/v1"
	"github.com/ringkv/ringkv/api/kv/v1/kvv1connect"
)

// Type is the data type of a key.
type Type = kvv1.Type

// The data types. [Client.Get] and [Client.Put] work on strings. The element methods, such as [Client.GetElements],
// work on collections.
const (
	String = kvv1.Type_TYPE_STRING
	// Hash maps fields to values.
	Hash = kvv1.Type_TYPE_HASH
	// List is a sequence of values in insertion order.
	List = kvv1.Type_TYPE_LIST
	// Set is an unordered collection of unique members.
	Set = kvv1.Type_TYPE_SET
	// SortedSet holds unique members ordered by score.
	SortedSet = kvv1.Type_TYPE_SORTED_SET
	// Stream holds entries, each with an ID and fields. Use Redis commands to write streams.
	Stream = kvv1.Type_TYPE_STREAM
	// JSON is a JSON document, whose text [Client.Get] returns. Write it with [Client.PutDocument]: [Client.Put] stores a string.
	JSON = kvv1.Type_TYPE_JSON
	// Bloom is a Bloom filter, whose value is opaque. Use Redis commands to add and test items.
	Bloom = kvv1.Type_TYPE_BLOOM
)

// Element is one element of a [Hash], [List], [Set], [SortedSet] or [Stream].
type Element struct {
	// Name is the hash field, the set or sorted set member, or the stream entry ID.
	Name string
	// Value is the value of a hash field or list element.
	Value []byte
	// Score is the score of a sorted set member.
	Score float64
	// Expires is when the hash field expires, or zero if it has no TTL.
	Expires time.Time
	// Fields holds the fields of a stream entry, each with a name and a value.
	Fields []Element
}

func elementsOf(from []*kvv1.Element) []Element {
	if len(from) == 0 {
		return nil
	}
	out := make([]Element, len(from))
	for i, e := range from {
		out[i] = Element{
			Name: string(e.GetName()), Value: e.GetValue(), Score: e.GetScore(), Expires: timeOf(e.GetExpireTime()),
			Fields: elementsOf(e.GetFields()),
		}
	}
	return out
}

// Elements holds some of a collection's elements, and the collection's metadata.
type Elements struct {
	Elements []Element
	// Type is [String] if the key does not exist.
	Type Type
	// Length is the total number of elements. In the result of a write, it is the number after the write.
	Length uint64
	// Version is the key's version. See [IfVersion].
	Version uint64
	// Expires is when the key expires, or zero if it has no TTL. It is not set in the result of a write.
	Expires time.Time
}

// GetElements returns up to limit elements of a [List] or [SortedSet], beginning at index start. A negative start
// counts from the end. For a [Hash] or [Set], pass 0 as start to get the first page. A response holds up to 1,000
// elements and about 1 MiB; use [Client.AllElements] to read a whole collection.
func (c *Client) GetElements(ctx context.Context, key string, start int64, limit uint32) (Elements, error) {
	r, err := c.getElements(ctx, &kvv1.GetElementsRequest{Key: []byte(key), Start: start, Limit: limit})
	return pageOf(r), err
}

// GetNamed returns the named fields of a [Hash], or the named members of a [Set] or [SortedSet]. Names that do not
// exist are skipped.
func (c *Client) GetNamed(ctx context.Context, key string, names ...string) (Elements, error) {
	if len(names) == 0 {
		return Elements{}, &failure{kind: ErrInvalid, says: "at least one name is required"}
	}
	request := &kvv1.GetElementsRequest{Key: []byte(key), Names: bytesOf(names)}
	r, err := c.getElements(ctx, request)
	all := pageOf(r)
	for err == nil && len(r.GetPageToken()) > 0 {
		request.PageToken = r.GetPageToken()
		r, err = c.getElements(ctx, request)
		all.Elements = append(all.Elements, elementsOf(r.GetElements())...)
	}
	return all, err
}

// AllElements iterates over the elements of a collection, fetching one page at a time. If the key changes during the
// iteration, fields and members that exist throughout are still returned, but [List] elements may be skipped or
// repeated. The iteration ends after an error, which is [ErrNotFound] if the key does not exist.
func (c *Client) AllElements(ctx context.Context, key string) iter.Seq2[Element, error] {
	return func(yield func(Element, error) bool) {
		for request := (&kvv1.GetElementsRequest{Key: []byte(key)}); ; {
			r, err := c.getElements(ctx, request)
			if err != nil {
				yield(Element{}, err)
				return
			}
			for _, e := range elementsOf(r.GetElements()) {
				if !yield(e, nil) {
					return
				}
			}
			if request.PageToken = r.GetPageToken(); len(request.PageToken) == 0 {
				return
			}
		}
	}
}

func (c *Client) getElements(ctx context.Context, request *kvv1.GetElementsRequest) (*kvv1.GetElementsResponse, error) {
	return call(ctx, c, string(request.Key), true, request, kvv1connect.KVClient.GetElements)
}

func pageOf(r *kvv1.GetElementsResponse) Elements {
	return Elements{
		Elements: elementsOf(r.GetElements()), Type: r.GetType(), Length: r.GetLength(), Version: r.GetVersion(),
		Expires: timeOf(r.GetExpireTime()),
	}
}

// PutElementsOption is an option for [Client.PutElements]. Every [PutOption] is also a PutElementsOption.
type PutElementsOption interface {
	putElements(*kvv1.PutElementsRequest)
}

type elementsOption func(*kvv1.PutElementsRequest)

func (f elementsOption) putElements(r *kvv1.PutElementsRequest) { f(r) }

// Replace discards the key's current value first, whatever its type.
func Replace() PutElementsOption {
	return elementsOption(func(r *kvv1.PutElementsRequest) { r.Replace = true })
}

// Before inserts elements into a [List] before index i instead of appending them. A negative index counts from the end.
func Before(i int64) PutElementsOption {
	return elementsOption(func(r *kvv1.PutElementsRequest) { r.Place = &kvv1.PutElementsRequest_Before{Before: i} })
}

// At overwrites the elements of a [List] starting at index i.
func At(i int64) PutElementsOption {
	return elementsOption(func(r *kvv1.PutElementsRequest) { r.Place = &kvv1.PutElementsRequest_At{At: i} })
}

// PutElements adds up to 10,000 elements to a collection of the given type, creating it if necessary. Fields and
// members replace existing ones with the same name. It returns the number of new elements.
func (c *Client) PutElements(
	ctx context.Context, key string, of Type, elements []Element, options ...PutElementsOption,
) (added uint64, err error) {
	request := &kvv1.PutElementsRequest{Key: []byte(key), Type: of, IdempotencyKey: string(randomKey())}
	for _, e := range elements {
		m := &kvv1.Element{Name: []byte(e.Name), Value: e.Value, Score: e.Score}
		if !e.Expires.IsZero() {
			m.ExpireTime = timestamppb.New(e.Expires)
		}
		request.Elements = append(request.Elements, m)
	}
	for _, o := range options {
		o.putElements(request)
	}
	r, err := call(ctx, c, key, false, request, kvv1connect.KVClient.PutElements)
	return r.GetAdded(), err
}

// DeleteElements deletes up to 10,000 named fields or members and returns the number deleted. Removing the last element
// deletes the key.
func (c *Client) DeleteElements(ctx context.Context, key string, names []string, options ...DeleteOption) (deleted uint64, err error) {
	r, err := c.deleteElements(ctx, &kvv1.DeleteElementsRequest{Key: []byte(key), Names: bytesOf(names)}, options)
	return r.GetDeleted(), err
}

// TakeElements removes and returns up to count elements of a [List] or [SortedSet], beginning at index start. Use start
// 0 to pop the head of a list or the lowest scores, and start -1 with count 1 to pop the last element. It removes only
// as many elements as fit in 64 KiB, and fails if a single element is larger. If the key does not exist, it returns no
// elements.
func (c *Client) TakeElements(ctx context.Context, key string, start int64, count uint32, options ...DeleteOption) (Elements, error) {
	r, err := c.deleteElements(ctx, &kvv1.DeleteElementsRequest{Key: []byte(key), Start: &start, Count: count, ReturnElements: true}, options)
	return Elements{Elements: elementsOf(r.GetElements()), Type: r.GetType(), Length: r.GetLength(), Version: r.GetVersion()}, err
}

func (c *Client) deleteElements(
	ctx context.Context, request *kvv1.DeleteElementsRequest, options []DeleteOption,
) (*kvv1.DeleteElementsResponse, error) {
	chosen := deleteRequest("", append([]DeleteOption{randomKey()}, options...))
	request.IfVersion, request.IdempotencyKey = chosen.IfVersion, chosen.IdempotencyKey
	return call(ctx, c, string(request.Key), false, request, kvv1connect.KVClient.DeleteElements)
}

// IncrementField adds delta to a decimal integer in a [Hash] and returns the result. A missing field counts as 0. It
// fails in the same cases as [Client.Increment].
func (c *Client) IncrementField(ctx context.Context, key, field string, delta int64, options ...IncrementOption) (sum int64, err error) {
	r, err := c.incrementElement(ctx, &kvv1.IncrementElementRequest{
		Key: []byte(key), Name: []byte(field), By: &kvv1.IncrementElementRequest_Delta{Delta: delta},
	}, options)
	if err != nil {
		return 0, err
	}
	return strconv.ParseInt(string(r.GetElement().GetValue()), 10, 64)
}

// IncrementScore adds delta to the score of a [SortedSet] member and returns the result. A missing member starts at 0.
func (c *Client) IncrementScore(
	ctx context.Context, key, member string, delta float64, options ...IncrementOption,
) (sum float64, err error) {
	r, err := c.incrementElement(ctx, &kvv1.IncrementElementRequest{
		Key: []byte(key), Name: []byte(member), By: &kvv1.IncrementElementRequest_Score{Score: delta},
	}, options)
	return r.GetElement().GetScore(), err
}

func (c *Client) incrementElement(
	ctx context.Context, request *kvv1.IncrementElementRequest, options []IncrementOption,
) (*kvv1.IncrementElementResponse, error) {
	request.IdempotencyKey = incrementRequest("", 0, append([]IncrementOption{randomKey()}, options...)).IdempotencyKey
	return call(ctx, c, string(request.Key), false, request, kvv1connect.KVClient.IncrementElement)
}

func bytesOf(names []string) [][]byte {
	out := make([][]byte, len(names))
	for i, name := range names {
		out[i] = []byte(name)
	}
	return out
}
