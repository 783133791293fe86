package keyspace

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/document"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Document is the accessor for a JSON document. Unlike the other accessors, it is not saved: Apply stores a whole update at once.
type Document struct {
	st   *store.Store
	key  []byte
	item store.Item
}

// OpenDocument opens a key that holds a document, or does not exist.
func OpenDocument(st *store.Store, key []byte, it store.Item) Document { return Document{st, key, it} }

// Exists reports whether the key existed when the accessor was opened.
func (d *Document) Exists() bool { return d.item.Exists() }

// Whole returns the compact text of an existing document, unless that is in pieces.
func (d *Document) Whole() (text []byte, ok bool) {
	c := d.item.Collection()
	text, _ = c.Packed.At(0)
	return text, !c.IsLarge()
}

// Text returns an existing document.
func (d *Document) Text() *document.Text {
	head, isWhole := d.Whole()
	if isWhole {
		return document.Small(head)
	}
	return document.Large(head, &pieces{d.st.Tree(d.key, store.Document, 0, d.item.Collection().Trees[0])})
}

type pieces struct{ tree tree.Tree }

func (p *pieces) Each(i int, f func(piece []byte) bool) { p.tree.Each(uint32(i), f) }

// Apply stores a new or edited document, and keeps the key's expiry time. The accessor and its Text must not be used afterwards.
func (d *Document) Apply(u document.Update) {
	var c store.Collection
	if u.KeepsPieces {
		c.Read(d.item)
	}
	if len(u.Runs) > 0 {
		t := d.st.Tree(d.key, store.Document, 0, c.Trees[0])
		for _, run := range slices.Backward(u.Runs) {
			replaceRun(&t, run)
		}
		c.Trees[0] = t.Root
	}
	buf := d.st.GetBuffer()
	c.Packed = tree.AppendElement(buf, u.Head)
	d.st.Put(d.key, store.Document, &c, d.item.ExpireAt)
	d.st.PutBuffer(buf)
}

func replaceRun(t *tree.Tree, run document.Run) {
	for i, piece := range run.Pieces {
		p := t.At(uint32(run.Index + i))
		if i >= run.Count {
			t.Insert(&p, piece)
			continue
		}
		t.SkipLeafEnd(&p)
		t.Replace(&p, piece)
	}
	if surplus := run.Count - len(run.Pieces); surplus > 0 {
		t.RemoveRange(uint32(run.Index+len(run.Pieces)), uint32(surplus))
	}
}
