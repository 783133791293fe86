package document

import "bytes"

// operand is a constant, or a path that starts at the root or at the entry that the filter tests. A filter has one operand for all uses of
// the same path, so that a list such as @.id==1 || @.id==2 reads each entry once.
type operand struct {
	constant   []comparand // one value, or nil for a path
	isAbsolute bool
	segments   []segment
	index      int // among the operands of its Path that are not constant
}

// comparand is a value of an operand, decoded for comparisons.
type comparand struct {
	kind   Type
	number Number
	// text is the content of a string, the text of a boolean, or the fingerprint of a container.
	text []byte
	// container is set until the fingerprint is needed.
	container *Value
	owner     *evaluation // of a container
}

func comparandOf(v Value) comparand {
	switch v.firstByte() {
	case '"':
		return comparand{kind: String, text: v.Content()}
	case '[', '{':
		container := v
		return comparand{kind: v.Type(), container: &container}
	case 'n', 't', 'f':
		return comparand{kind: v.Type(), text: v.token()}
	}
	return comparand{kind: Float, number: v.Number()}
}

func constantOf(v Value) *operand { return &operand{constant: []comparand{comparandOf(v)}} }

// resolve computes the fingerprint of a container.
func (s *Search) resolve(c *comparand) bool {
	if c.container == nil {
		return s.err == nil
	}
	size := c.container.Size()
	if s.spend(fingerprintSteps*size) && s.hold(size) {
		c.owner.bytes += size
		c.text, c.container = c.container.appendFingerprint(nil, true), nil
	}
	return s.err == nil
}

// evaluation holds the matches of an operand's path in one value.
type evaluation struct {
	of      Value
	matches []comparand
	bytes   int // of the texts that the matches have copied
	longest int // the most matches that it has had
}

// comparandBytes is about the memory of a comparand, without its text.
const comparandBytes = 80

// addMatch adds a value to an evaluation, unless the search has no memory for it.
func (s *Search) addMatch(e *evaluation, v Value) {
	more := 0
	if !v.isContainer() {
		s.text.work.add(v.Size())
		if bytes.IndexByte(v.token(), '\\') >= 0 {
			more = v.Size()
		}
	}
	e.bytes += more
	if len(e.matches) == e.longest {
		e.longest++
		more += comparandBytes
	}
	if s.hold(more) {
		c := comparandOf(v)
		c.owner = e
		e.matches = append(e.matches, c)
	}
}

// valuesOf returns the values of an operand. They are valid until it is evaluated for another entry.
func (s *Search) valuesOf(o *operand, entry Value) []comparand {
	if o.constant != nil {
		return o.constant
	}
	last := &s.evaluations[o.index]
	if last.of.text != nil && (o.isAbsolute || last.of.start == entry.start) {
		return last.matches
	}
	if last.of, last.matches = entry, last.matches[:0]; o.isAbsolute {
		last.of = s.text.Root()
	}
	s.hold(-last.bytes)
	last.bytes = 0
	s.eachMatch(last.of, o.segments, func(v Value) { s.addMatch(last, v) })
	return last.matches
}
