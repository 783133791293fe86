package document

import "slices"

// fewMembers is the size of a patch up to which searching the target for each member is faster than visiting all of the target's.
const fewMembers = 4

// Merge applies a JSON merge patch (RFC 7396) to a value. New members come last, in the order of the patch. If the document's Work
// reaches its limit, the edit is incomplete and must be discarded.
func (e *Edit) Merge(v Value, patch Literal) {
	e.checkDepth(v.depth + patch.Depth)
	if patch.Text[0] != '{' {
		e.Replace(v, Literal{Text: patch.Text})
		return
	}
	e.merge(v, patch.ValueWith(v.text.work))
}

func (e *Edit) merge(v, patch Value) {
	switch {
	case v.text.work.Err() != nil:
	case patch.Type() != Object:
		e.Replace(v, Literal{Text: patch.token()})
	case v.Type() != Object:
		e.Replace(v, Literal{Text: appendWithoutNulls(make([]byte, 0, patch.Size()), patch)})
	default:
		e.mergeObjects(v, patch)
	}
}

func (e *Edit) mergeObjects(object, patch Value) {
	var added Entries
	if patch.Len() <= fewMembers {
		for m := range patch.Entries() {
			if old, ok := object.member(m.label()); ok {
				e.mergeMember(old, m)
			} else {
				added.addPatch(m)
			}
		}
	} else {
		patches := indexMembers(patch)
		for old := range object.Entries() {
			if m, ok := patches.take(old.label()); ok {
				e.mergeMember(old, m)
			}
		}
		for m := range patch.Entries() {
			if _, ok := patches.take(m.label()); ok {
				added.addPatch(m)
			}
		}
	}
	if added.text != nil {
		e.Append(object, added)
	}
}

func (e *Edit) mergeMember(old, patch Value) {
	if patch.Type() == Null {
		e.Remove(old, old)
	} else {
		e.merge(old, patch)
	}
}

// addPatch appends a member of a patch that its target lacks.
func (n *Entries) addPatch(member Value) {
	if member.Type() == Null {
		return
	}
	size := len(member.label()) + member.Size() + len(",")
	if size > cap(n.text)-len(n.text) {
		n.text = slices.Grow(n.text, max(size, len(n.text))) // append would grow by only a quarter
	}
	n.text = append(n.text, member.label()...)
	n.text = append(appendWithoutNulls(n.text, member), ',')
}

// WithoutNulls returns the result of merging a patch into a value that does not exist.
func (l Literal) WithoutNulls(w *Work) (Literal, error) {
	text := appendWithoutNulls(make([]byte, 0, len(l.Text)), l.ValueWith(w))
	return Literal{text, l.Depth}, w.Err()
}

func appendWithoutNulls(dst []byte, patch Value) []byte {
	if patch.Type() != Object {
		return patch.AppendTo(dst)
	}
	dst = append(dst, '{')
	for m := range patch.Entries() {
		if m.Type() != Null && patch.text.work.Err() == nil {
			dst = appendWithoutNulls(append(appendSeparator(dst), m.label()...), m)
		}
	}
	return append(dst, '}')
}
