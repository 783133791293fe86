package document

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
	if c.container != nil && s.spend(fingerprintSteps*c.container.Size()) {
		c.text, c.container = c.container.appendFingerprint(nil, true), nil
	}
	return s.err == nil
}

// evaluation holds the matches of an operand's path in one value.
type evaluation struct {
	of      Value
	matches []comparand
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
	s.eachMatch(last.of, o.segments, func(v Value) { last.matches = append(last.matches, comparandOf(v)) })
	return last.matches
}
