package command

import "encoding/binary"

// maxReadSetBytes bounds the key names of a ReadSet, each counted with readSetOverhead.
const (
	maxReadSetBytes = 1 << 20
	readSetOverhead = 32
)

// ReadSet collects the keys that the scripts of a call read, so that client-side caching can track undeclared keys.
// It belongs to the call's executor until the call is complete.
type ReadSet struct {
	// Known reports that every key the scripts read is in Keys or was passed to Expect. It is false if there were too many,
	// or if the call was executed where nothing collected them.
	Known bool
	Keys  map[string]struct{}
	// Expect, if set, is given keys before the call reads them in a cross-partition transaction.
	Expect func(keys [][]byte)

	bytes int
}

// ReadSetObserver is an Observer that may request a ReadSet.
type ReadSetObserver interface {
	Observer
	// ReadSet returns the set to fill, or nil.
	ReadSet() *ReadSet
}

// ReadSet returns the set requested by the call's observer, or nil.
func (c *Call) ReadSet() *ReadSet {
	if w, ok := c.Observer.(ReadSetObserver); ok {
		return w.ReadSet()
	}
	return nil
}

// RunsUndeclaredScript reports whether a call is, or contains, a script that may use keys outside KEYS.
func (s *Spec) RunsUndeclaredScript(args [][]byte) (runs bool) {
	if s.Program == nil {
		return s.Undeclared != nil && s.Undeclared(s, args)
	}
	s.forEachCommand(args, func(s *Spec, args [][]byte) { runs = runs || s.RunsUndeclaredScript(args) })
	return runs
}

// CollectReads empties a set, and makes scripts add the keys that they read to it. nil ends the collection.
func (c *Context) CollectReads(s *ReadSet) {
	if c.reads = s; s != nil {
		s.Reset()
	}
}

// Reset makes the set known and empty.
func (s *ReadSet) Reset() { s.Known, s.Keys, s.bytes = true, nil, 0 }

func (s *ReadSet) add(key []byte) {
	if _, found := s.Keys[string(key)]; found || !s.Known {
		return
	}
	if s.bytes += len(key) + readSetOverhead; s.bytes > maxReadSetBytes {
		s.Known, s.Keys = false, nil
		return
	}
	if s.Keys == nil {
		s.Keys = map[string]struct{}{}
	}
	s.Keys[string(key)] = struct{}{}
}

// Encode returns the number of keys, then each key after its length, with numbers as uvarints. It returns nil if the set is
// nil or not known.
func (s *ReadSet) Encode() []byte {
	if s == nil || !s.Known {
		return nil
	}
	b := binary.AppendUvarint(nil, uint64(len(s.Keys)))
	for key := range s.Keys {
		b = append(binary.AppendUvarint(b, uint64(len(key))), key...)
	}
	return b
}

// Decode reverses Encode. Empty or malformed input leaves the set unknown.
func (s *ReadSet) Decode(b []byte) {
	s.Reset()
	count, size := binary.Uvarint(b)
	for s.Known = size > 0; s.Known && count > 0; count-- {
		b = b[size:]
		length, header := binary.Uvarint(b)
		if s.Known = header > 0 && length <= uint64(len(b)-header); s.Known {
			size = header + int(length)
			s.add(b[header:size])
		}
	}
}
