package document

// fewMembers is the size of a patch up to which searching the target for each member is faster than visiting all of the target's.
const fewMembers = 4

// Merge applies a JSON merge patch (RFC 7396) to a value. New members come last, in the order of the patch.
func (e *Edit) Merge(v Value, patch Literal) {
	e.checkDepth(v.depth + patch.Depth)
	e.merge(v, patch.Value())
}

func (e *Edit) merge(v, patch Value) {
	if patch.Type() != Object || v.Type() != Object {
		e.Replace(v, Literal{Text: appendWithoutNulls(nil, patch)})
		return
	}
	var added Entries
	find := finderFor(v, patch)
	for m := range patch.Entries() {
		switch old, exists := find(m.label()); {
		case exists && m.Type() == Null:
			e.Remove(old, old)
		case exists:
			e.merge(old, m)
		case m.Type() != Null:
			added.add(m.label(), Literal{Text: appendWithoutNulls(nil, m)})
		}
	}
	if added.text != nil {
		e.Append(v, added)
	}
}

// finderFor returns a function that finds the members of an object that a patch names.
func finderFor(object, patch Value) func(label []byte) (Value, bool) {
	if patch.Len() <= fewMembers {
		return object.member
	}
	found := map[string]Value{}
	for m := range patch.Entries() {
		found[string(m.label())] = Value{}
	}
	for m := range object.Entries() {
		if _, isNamed := found[string(m.label())]; isNamed {
			found[string(m.label())] = m
		}
	}
	return func(label []byte) (Value, bool) {
		m := found[string(label)]
		return m, m.text != nil
	}
}

// WithoutNulls returns the result of merging a patch into a value that does not exist.
func (l Literal) WithoutNulls() Literal { return Literal{appendWithoutNulls(nil, l.Value()), l.Depth} }

func appendWithoutNulls(dst []byte, patch Value) []byte {
	if patch.Type() != Object {
		return patch.AppendTo(dst)
	}
	dst = append(dst, '{')
	for m := range patch.Entries() {
		if m.Type() != Null {
			dst = appendWithoutNulls(append(appendSeparator(dst), m.label()...), m)
		}
	}
	return append(dst, '}')
}
