package dumpfile

import (
	"cmp"
	"encoding/json"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"hash/fnv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/protocol/httpapi"
	"github.com/ringkv/ringkv/internal/kv/search/schema"
	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kvctl/escape"
)

// Types of records that are not written through the HTTP API.
const (
	Stream  = "stream"
	Library = "library"
	Index   = "index"
)

// The types of JSON documents and Bloom filters, which have a value like a string.
const (
	Document = "json"
	Bloom    = "bloom"
)

// Name identifies a key, a function library or a search index.
type Name struct {
	IsLibrary, IsIndex bool
	DB                 int
	Key                string
}

// String formats the name for messages.
func (n Name) String() string {
	key := cmp.Or(escape.Text(n.Key), `""`)
	switch {
	case n.IsLibrary:
		return "function library " + key
	case n.IsIndex:
		return schema.Declaration{Database: n.DB, Name: n.Key}.String()
	case n.DB != 0:
		return fmt.Sprintf("key %s of database %d", key, n.DB)
	}
	return "key " + key
}

// Record is a key, a part of a collection, a function library or a search index.
type Record struct {
	Name Name
	// Line is the line on which the record starts. Size is its approximate length in bytes.
	Line, Size int
	// Type is empty for a string.
	Type string
	// Value is a string's value, a document's text, a Bloom filter's encoding or a library's code.
	Value     []byte
	Elements  []httpapi.ElementJSON
	Continued bool
	Expires   time.Time
	// State is nil for a stream that was dumped without it.
	State *httpapi.StreamJSON
	// Index is set for a search index.
	Index schema.Declaration

	versioned bool
	length    int // 0 if the line has none; see lengths.go
}

// WrapError adds the record's line and name to an error.
func (r *Record) WrapError(err error) error {
	return fmt.Errorf("line %d, %s: %w", r.Line, r.Name, err)
}

// Expired reports whether the key has expired.
func (r *Record) Expired(now time.Time) bool { return !r.Expires.IsZero() && !r.Expires.After(now) }

// line is the JSON form of a record.
type line struct {
	httpapi.LibraryJSON
	httpapi.IndexJSON
	DB          int                 `json:"db"`
	Key         *string             `json:"key"`
	KeyBase64   []byte              `json:"keyBase64"`
	Type        string              `json:"type"`
	Value       *string             `json:"value"`
	ValueBase64 []byte              `json:"valueBase64"`
	Elements    json.RawMessage     `json:"elements"`
	Continued   bool                `json:"continued"`
	Expires     string              `json:"expires"`
	Stream      *httpapi.StreamJSON `json:"stream"`
	Version     json.RawMessage     `json:"version"`
	Page        string              `json:"page"`
	Length      json.RawMessage     `json:"length"`
	// Listings have this field, which a restore does not need.
	ETag json.RawMessage `json:"etag"`
}

// strict rejects unknown fields, because a misspelled "expires" or "db" must not be ignored.
var strict = jsonv2.JoinOptions(json.DefaultOptionsV1(), jsonv2.RejectUnknownMembers(true))

// parse does not keep text.
func parse(number int, text []byte) (*Record, error) {
	var l line
	if !utf8.Valid(text) {
		return nil, notARecord(number, errors.New("it is not valid UTF-8"))
	}
	if err := jsonv2.Unmarshal(text, &l, strict); err != nil {
		return nil, notARecord(number, plainError(err))
	}
	r := &Record{Line: number, Size: len(text), Continued: l.Continued, State: l.Stream, versioned: l.Version != nil}
	r.length = lengthOf(&l, text)
	if l.Index != nil || l.IndexBase64 != nil {
		if err := l.readIndex(r); err != nil {
			return nil, r.WrapError(err)
		}
		return r, nil
	}
	if l.Library != "" {
		r.Name, r.Type = Name{IsLibrary: true, Key: l.Library}, Library
		if err := exactlyOne("code", l.Code, l.CodeBase64); err != nil {
			return nil, r.WrapError(err)
		}
		r.Value = bytesOf(l.Code, l.CodeBase64)
		return r, nil
	}
	switch r.Type = strings.ToLower(l.Type); r.Type {
	case "string":
		r.Type = ""
	case valuetype.Of(store.SortedSet).Name:
		r.Type = valuetype.Of(store.SortedSet).JSONName
	}
	switch {
	case l.Page != "":
		return nil, fmt.Errorf("line %d indicates more pages: this dump is incomplete because it was created with a limit", number)
	case l.Key == nil && l.KeyBase64 == nil:
		return nil, notARecord(number, errors.New("it has no key"))
	case r.hasValue() && l.Value == nil && l.ValueBase64 == nil:
		return nil, notARecord(number, errors.New("it has no value: list keys with values=true"))
	}
	r.Name, r.Value = Name{DB: l.DB, Key: string(bytesOf(l.Key, l.KeyBase64))}, bytesOf(l.Value, l.ValueBase64)
	if err := l.check(r); err != nil {
		return nil, r.WrapError(err)
	}
	if err := r.readElements(l.Elements); err != nil {
		return nil, r.WrapError(err)
	}
	return r, nil
}

// hasValue reports whether the record is a key with one value instead of elements.
func (r *Record) hasValue() bool { return r.Type == "" || r.Type == Document || r.Type == Bloom }

// check validates everything but the elements, and reads the expiry time.
func (l *line) check(r *Record) (err error) {
	t := valuetype.ByJSONName(r.Type)
	isCollection := t != nil && t.IsCollection()
	switch {
	case r.Type != "" && t == nil:
		return fmt.Errorf("type is %q: use %s", l.Type, valuetype.JSONNames(valuetype.All()[1:])) // a string needs none
	case l.checkDatabase() != nil:
		return l.checkDatabase()
	case len(r.Name.Key) > httpapi.MaxValueBytes || ring.HasDatabasePrefix([]byte(r.Name.Key)):
		return fmt.Errorf("the key is reserved or longer than %d bytes: copy it with export and import", httpapi.MaxValueBytes)
	case len(r.Value) > httpapi.MaxValueBytes:
		return fmt.Errorf("the value is larger than %d bytes", httpapi.MaxValueBytes)
	case isCollection && len(r.Value) > 0:
		return fmt.Errorf(`a %s has "elements", not a "value"`, r.Type)
	case r.Type != "" && !isCollection && (l.Continued || l.Elements != nil):
		return fmt.Errorf(`a key of type %s has one "value", and no "elements"`, r.Type)
	case r.Type == Bloom:
		_, _, invalid := bloom.Decode(r.Value)
		err = cmp.Or(exactlyOne("value", l.Value, l.ValueBase64), invalid)
	case r.Type == Document:
		text, invalid := document.Parse(r.Value, nil)
		r.Value, err = text.Text, cmp.Or(exactlyOne("value", l.Value, l.ValueBase64), invalid)
	case !isCollection && l.Continued:
		return errors.New("a string cannot be continued")
	case !isCollection:
		err = exactlyOne("value", l.Value, l.ValueBase64)
	}
	var timeErr error
	r.Expires, timeErr = parseExpiry(l.Expires)
	return cmp.Or(exactlyOne("key", l.Key, l.KeyBase64), err, timeErr)
}

func (l *line) checkDatabase() error {
	if l.DB < 0 || l.DB >= ring.Databases {
		return fmt.Errorf(`"db" is %d: use 0 to %d`, l.DB, ring.Databases-1)
	}
	return nil
}

func parseExpiry(text string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05Z0700", "2006-01-02T15:04:05Z07"} {
		if at, err := time.Parse(layout, strings.Replace(text, " ", "T", 1)); err == nil && at.UnixMilli() > 0 {
			return at, nil
		}
	}
	return time.Time{}, fmt.Errorf(`"expires" is %q: use a time such as 2030-01-31T12:00:00Z`, text)
}

func (r *Record) readElements(text json.RawMessage) error {
	if text == nil {
		return nil
	}
	if err := jsonv2.Unmarshal(text, &r.Elements, strict); err != nil {
		return fmt.Errorf("elements: %w", plainError(err))
	}
	if r.Type == "" && len(r.Elements) > 0 {
		return errors.New(`it has "elements" but no "type"`)
	}
	for i := range r.Elements {
		if err := checkElement(valuetype.ByJSONName(r.Type), &r.Elements[i]); err != nil {
			return fmt.Errorf("element %d: %w", i+1, err)
		}
	}
	return nil
}

func checkElement(t *valuetype.Type, e *httpapi.ElementJSON) error {
	for _, field := range []struct {
		name    string
		part    valuetype.Parts
		present bool
	}{
		{"name", valuetype.NamePart, e.Name != nil || e.NameBase64 != nil},
		{"value", valuetype.ValuePart, e.Value != nil || e.ValueBase64 != nil},
		{"score", valuetype.ScorePart, e.Score != nil},
		{"fields", valuetype.FieldsPart, len(e.Fields) > 0},
	} {
		switch required := t.Has(field.part); {
		case required && !field.present:
			return fmt.Errorf("%q is missing or null", field.name)
		case !required && field.present:
			return fmt.Errorf("the elements of a %s have no %q", t.JSONName, field.name)
		}
	}
	switch {
	case e.Name != nil && e.NameBase64 != nil, e.Value != nil && e.ValueBase64 != nil:
		return errors.New("specify text or base64, not both")
	case e.Expires != "" && !t.Has(valuetype.ExpiryPart):
		return errors.New(`only hash fields can have "expires"`)
	}
	for i := range e.Fields {
		if err := checkElement(valuetype.Of(store.Hash), &e.Fields[i]); err != nil {
			return fmt.Errorf("field %d: %w", i+1, err)
		}
	}
	at, err := parseExpiry(e.Expires)
	if !at.IsZero() {
		e.Expires = at.Format(time.RFC3339Nano) // the only form that the API accepts
	}
	return err
}

func exactlyOne(field string, text *string, decoded []byte) error {
	if (text == nil) == (decoded == nil) {
		return fmt.Errorf("specify either %q or %q", field, field+"Base64")
	}
	return nil
}

func bytesOf(text *string, decoded []byte) []byte {
	if text != nil {
		return []byte(*text)
	}
	return decoded
}

// plainError rewords errors that name Go types.
func plainError(err error) error {
	mismatch, ok := errors.AsType[*json.UnmarshalTypeError](err)
	switch {
	case !ok:
		return errors.New(strings.TrimPrefix(err.Error(), "json: "))
	case mismatch.Field == "":
		return fmt.Errorf("unexpected JSON %s", mismatch.Value)
	}
	return fmt.Errorf("%q cannot be a JSON %s", mismatch.Field, mismatch.Value)
}

// Digests maps keys, libraries and indexes to a hash of their contents.
type Digests map[Name]Digest

// Digest is a hash of a key's contents that does not depend on how they are split into records.
type Digest struct {
	sum      uint64
	elements int
}

// Add adds a record. The times at which consumers were seen and entries delivered are left out.
func (ds Digests) Add(r *Record) {
	d := ds[r.Name]
	if !r.Continued {
		d = Digest{sum: hashOf(r.Type, r.Expires.UnixMilli(), r.Value)}
	}
	if r.Type == Index {
		d.sum += hashOf(schema.Script(r.Index))
	}
	for i := range r.Elements {
		position := 0
		if r.Type == "list" { // the order of the other types is arbitrary, or follows from their elements
			position = d.elements
		}
		d.sum += hashOf(position, &r.Elements[i])
		d.elements++
	}
	if s := r.State; s != nil {
		d.sum += hashOf(s.LastID, s.MaxDeletedID, s.EntriesAdded)
		if x := s.Idempotency; x != nil { // its messages expire, so they are left out
			d.sum += hashOf(x.Seconds, x.MaxMessages)
		}
		for _, g := range s.Groups {
			name := bytesOf(g.Name, g.NameBase64)
			d.sum += hashOf(name, g.LastDeliveredID, g.EntriesRead)
			for _, c := range g.Consumers {
				d.sum += hashOf(name, bytesOf(c.Name, c.NameBase64))
			}
			for _, p := range g.Pending {
				d.sum += hashOf(name, p.ID, bytesOf(p.Consumer, p.ConsumerBase64), p.Deliveries, p.Released)
			}
		}
	}
	ds[r.Name] = d
}

func hashOf(parts ...any) uint64 {
	h := fnv.New64a()
	_ = json.NewEncoder(h).Encode(parts) // cannot fail: the values were decoded from JSON
	return h.Sum64()
}
