package tree

// IsLargerThan reports whether the encoded elements take more than limit bytes. It stops reading leaves as soon as the
// answer is known.
func (t *Tree) IsLargerThan(limit int) bool {
	if t.Node == 0 {
		return false
	}
	if int64(t.Count) > int64(limit) {
		return true // every element takes at least one byte
	}
	return t.remainingBudget(t.Node, t.Height, limit) < 0
}

// remainingBudget subtracts the encoded size of the elements under a node from bytes. It stops early once the result is
// negative.
func (t *Tree) remainingBudget(id uint32, height uint8, bytes int) int {
	body := t.Nodes.Node(id)
	if height == 0 {
		return bytes - leaf(body).encodedSize()
	}
	for i := 0; i < inner(body).len() && bytes >= 0; i++ {
		bytes = t.remainingBudget(inner(body).child(i), height-1, bytes)
	}
	return bytes
}
