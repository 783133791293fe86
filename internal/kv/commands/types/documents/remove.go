package documents

import (
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/document"
)

// JSON.DEL key [path], JSON.FORGET key [path]
func del(c *command.Context, args [][]byte, r *command.Reply) {
	if !hasAtMost(3, args, r) {
		return
	}
	if deleted, ok := deletePath(c, args[1], optionalPath(args, 2), r); ok {
		r.Int(int64(deleted))
	}
}

// deletePath removes the values at a path, and returns their number. If it returns false, it has written an error.
func deletePath(c *command.Context, key, path []byte, r *command.Reply) (deleted int, ok bool) {
	t, ok := begin(c).find(key, path, r)
	if !ok {
		return 0, false
	}
	if t.matches.Len() == 0 {
		return 0, true
	}
	if t.path.IsRoot() {
		c.Store.Delete(key)
		return 1, true
	}
	var edit document.Edit
	for v := range t.matches.Outermost() {
		edit.Remove(v, v)
		deleted++
	}
	u, err := edit.Finish(t.text)
	switch {
	case !succeeded(err, r):
		return 0, false
	case u.IsEmptyContainer():
		c.Store.Delete(key)
	default:
		t.Apply(u)
	}
	return deleted, true
}

var zero = document.Literal{Text: []byte("0")}

// JSON.CLEAR key [path]
func clearValues(c *command.Context, args [][]byte, r *command.Reply) {
	if !hasAtMost(3, args, r) {
		return
	}
	t, ok := begin(c).findExisting(args[1], optionalPath(args, 2), r)
	if !ok {
		return
	}
	var edit document.Edit
	cleared := 0
	for v := range t.matches.Outermost() {
		switch kind := v.Type(); {
		case kind.IsNumber() && v.Number().Float != 0:
			edit.Replace(v, zero)
		case (kind == document.Array || kind == document.Object) && !v.IsEmpty():
			edit.Clear(v)
		default:
			continue
		}
		cleared++
	}
	if succeeded(t.commit(&edit), r) {
		replyLength(r, cleared)
	}
}
