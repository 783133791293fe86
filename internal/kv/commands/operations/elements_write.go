package operations

import (
	"math"
	"strconv"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/valuetype"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// InsertMode specifies where a Put adds elements to a list.
type InsertMode uint8

// The insert modes.
const (
	InsertAtEnd  InsertMode = iota
	InsertBefore            // insert before index At
	Overwrite               // replace the elements starting at index At
)

// ElementsOp is an atomic change to the elements of one key. It holds only fixed-size fields; the key and elements are
// separate arguments (see ElementsArgs). The field order is part of the log format.
type ElementsOp struct {
	Kind OpKind // OpPut, OpDelete or OpIncrement
	// Type is the type that the key must have, and the type that a Put or Increment creates if the key is missing. For
	// a Delete, String matches any collection type.
	Type store.Kind
	// Replace makes a Put discard the key's previous value.
	Replace    bool
	HasVersion bool
	IfAbsent   bool
	IfVersion  uint64
	TTL        int64 // for a Put, in milliseconds; 0 keeps the key's TTL, if any
	// Mode and At specify where a Put adds elements to a list. A Delete without names removes Count elements starting
	// at At. A negative At counts from the end.
	Mode      InsertMode
	At, Count int64
	Previous  bool // return the deleted elements in the result
	// Delta and Score are what an Increment adds to the field of a hash or to a member's score.
	Delta int64
	Score float64
}

// ElementsArgs returns the command that applies o to key. elements holds the elements to put, or the names of those to
// delete or increment. With a non-empty idempotencyKey, the command is executed at most once.
func ElementsArgs(key []byte, o ElementsOp, elements []Element, idempotencyKey string) (*command.Spec, [][]byte) {
	spec := changeElementsSpec
	if o.Kind == OpDelete {
		spec = deleteElementsSpec
	}
	var encoded []byte
	for i := range elements {
		encoded = valuetype.Of(o.elementType()).Parts.Append(encoded, &elements[i])
	}
	args := [][]byte{[]byte(spec.Name), key, EncodeFixed(&o), encoded}
	if idempotencyKey != "" {
		o.Type = o.elementType() // a Delete's Type depends on the current value, so it may differ on a retry
		args = append(args, IdempotencyArgs(idempotencyKey, args[0], key, EncodeFixed(&o), args[3])...)
	}
	return spec, args
}

// elementType returns the kind with which the elements are encoded. The elements of a Delete have only names.
func (o *ElementsOp) elementType() store.Kind {
	if o.Kind == OpDelete {
		return store.String
	}
	return o.Type
}

// hasValidType reports whether the operation can be applied to its type.
func (o *ElementsOp) hasValidType() bool {
	t := valuetype.Of(o.Type)
	return t != nil && (t.Writable || o.Kind == OpDelete && !o.Replace)
}

// format returns the batch format that the operation needs. Earlier formats reject a Delete that is restricted to streams.
func (o *ElementsOp) format() int {
	if o.Type == store.Stream {
		return formats.Redis8
	}
	return formats.Collections
}

// elementsFormat is the Spec.OptionFormat of the commands that change elements.
func elementsFormat(args [][]byte) int {
	var o ElementsOp
	DecodeFixed(args[2], &o) // a malformed operation fails in every format
	return o.format()
}

// changeElements implements RINGKV.ELEMENTS.CHANGE key change elements [id fingerprint]. The reply is an array of one
// OpResult.
func changeElements(c *command.Context, args [][]byte, r *command.Reply) {
	var o ElementsOp
	if !DecodeFixed(args[2], &o) || !o.hasValidType() || !c.Allows(o.format()) {
		r.Error(command.ErrSyntax)
		return
	}
	elements, ok := valuetype.Of(o.elementType()).Parts.Decode(args[3])
	if !ok || len(elements) > MaxElements || len(args) != 4 && len(args) != 6 {
		r.Error(command.ErrSyntax)
		return
	}
	p := newPage(o.Type, MaxElements, PageBytes)
	if len(args) == 4 {
		result := o.execute(c, args[1], elements, p)
		r.Array(1)
		result.append(r)
		return
	}
	p.bytes, p.strict = maxIdempotentReplyBytes, true
	Deduplicate(c, args[4], args[5], r, func(answer *command.Reply) bool {
		result := o.execute(c, args[1], elements, p)
		if p.rejected && len(p.elements) == 0 {
			r.Error(ErrIdempotentReplyTooLong)
			return false
		}
		answer.Array(1)
		result.append(answer)
		return true
	})
}

// execute applies o to key and adds the elements to be returned to p.
func (o *ElementsOp) execute(c *command.Context, key []byte, elements []Element, p *page) OpResult {
	it := c.Item(key)
	condition := Op{Kind: OpDelete, HasVersion: o.HasVersion, IfVersion: o.IfVersion, IfAbsent: o.IfAbsent}
	if _, failure := stateOf(it).after(&condition); failure.Status != OpDone {
		return failure
	}
	result := OpResult{Found: it.Exists(), Type: o.Type, Version: it.Version}
	isAny := o.Kind == OpDelete && o.Type == store.String
	switch {
	case o.Replace:
		it = store.Item{}
	case it.Exists() && (it.Kind != o.Type && !isAny || !valuetype.Of(it.Kind).IsCollection()):
		return wrongType(it.Kind, it.Version)
	case it.Exists():
		result.Type = it.Kind
	case o.Kind == OpDelete:
		result.Value = new(Elements).encode(nil)
		return result
	}
	p.kind = result.Type
	x := valuetype.Of(result.Type).Open(c, key, it)
	var info Elements
	switch {
	case o.Kind != OpDelete && x.Len()+len(elements) > command.MaxElements:
		result.Status = OpTooManyElements
	case o.Kind == OpPut:
		info.Changed, result.Status = o.put(c, x, elements)
	case o.Kind == OpIncrement:
		result.Status = o.increment(x, elements, p)
	default:
		info.Changed = o.delete(x, elements, p)
	}
	if result.Status != OpDone {
		return result
	}
	x.Save()
	switch info.Length = uint64(x.Len()); {
	case o.Replace && info.Length == 0:
		c.Store.Delete(key) // all new fields had already expired
	case o.TTL > 0 && info.Length > 0:
		c.Store.SetExpiry(key, expiryOf(c, &Op{TTL: o.TTL}, it))
	}
	it = c.Item(key)
	result.Version, result.ItemVersion, result.ExpireAt = it.Version, it.Version, it.ExpireAt
	result.Value = info.encode(p.elements)
	return result
}

// put stores elements and returns how many of them are new.
func (o *ElementsOp) put(c *command.Context, x valuetype.Collection, elements []Element) (added uint64, _ OpStatus) {
	if l, ok := x.(valuetype.Sequence); ok {
		return o.putInto(l, elements)
	}
	for i := range elements {
		e := &elements[i]
		if e.ExpireAt != 0 && e.ExpireAt <= c.Now {
			x.(valuetype.Named).RemoveElement(e.Name)
		} else if x.(valuetype.Named).PutElement(e) {
			added++
		}
	}
	return added, OpDone
}

func (o *ElementsOp) putInto(l valuetype.Sequence, elements []Element) (added uint64, _ OpStatus) {
	at, length := o.At, int64(l.Len())
	if at < 0 {
		at += length
	}
	if o.Mode == InsertAtEnd {
		at = length
	}
	if at < 0 || at > length || o.Mode == Overwrite && at+int64(len(elements)) > length {
		return 0, OpIndexOutOfRange
	}
	for i := range elements {
		if o.Mode == Overwrite {
			l.Replace(int(at)+i, elements[i].Value)
		} else {
			l.Insert(int(at)+i, elements[i].Value)
			added++
		}
	}
	return added, OpDone
}

// delete removes elements by name or index and returns their number. If they are to be returned, it removes only as
// many as fit in p.
func (o *ElementsOp) delete(x valuetype.Collection, elements []Element, p *page) (deleted uint64) {
	take := func(e Element) bool {
		if o.Previous {
			if !p.fits(&e) {
				return false
			}
			p.add(e)
		}
		deleted++
		return true
	}
	n, isNamed := x.(valuetype.Named)
	l, isOrdered := x.(valuetype.Ordered)
	switch {
	case len(elements) > 0 && isNamed:
		for i := range elements {
			e, found := n.Element(elements[i].Name)
			if found && !take(e) {
				break
			}
			n.RemoveElement(elements[i].Name)
		}
	case len(elements) == 0 && isOrdered:
		from := clampIndex(o.At, x.Len())
		if limit := min(int(o.Count), x.Len()-from); limit > 0 {
			l.EachElement(from, func(e Element) bool { return take(e) && deleted < uint64(limit) })
		}
		l.RemoveElements(from, int(deleted))
	}
	return deleted
}

// increment adds to a hash field or a member's score, and adds the updated element to p.
func (o *ElementsOp) increment(x valuetype.Collection, elements []Element, p *page) OpStatus {
	n, ok := x.(valuetype.Named)
	if !ok || len(elements) != 1 {
		return OpNotInteger
	}
	e, found := n.Element(elements[0].Name)
	e = cloneElement(e)
	e.Name = elements[0].Name
	if valuetype.Of(o.Type).Has(valuetype.ValuePart) {
		sum, status := (keyState{found: found, value: e.Value}).increment(o.Delta)
		if status != OpDone {
			return status
		}
		e.Value = strconv.AppendInt(nil, sum, 10)
	} else if e.Score += o.Score; math.IsNaN(e.Score) {
		return OpOverflow
	}
	n.PutElement(&e)
	p.add(e)
	return OpDone
}
