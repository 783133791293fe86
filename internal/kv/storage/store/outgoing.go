package store

import (
	"encoding/binary"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Outgoing describes a value of a partial store without loading it, so that it can be staged in another store.
type Outgoing struct {
	Kind     Kind
	ExpireAt int64
	// Header is the record of a collection, or the length of a string.
	Header []byte
	// Pieces hold the content, tree by tree and in order.
	Pieces []Piece
}

// Piece is a part of a value. The partial store has it, unless Owner is set.
type Piece struct {
	Tree uint8
	// Owner is the adopted key whose tree has Count elements from Rank on. The elements of a string are its bytes.
	Owner       []byte
	Rank, Count uint32

	text, leaf []byte
}

// Size returns the size of a piece that the partial store has.
func (p *Piece) Size() int { return len(p.text) + len(p.leaf) }

// AppendTo appends a piece that the partial store has to a block for Stage.
func (p *Piece) AppendTo(block []byte) []byte {
	if p.leaf != nil {
		return tree.AppendLeaf(block, p.leaf)
	}
	return append(block, p.text...)
}

// Outgoing describes the value of an existing key, with strings in pieces of the given size. The description is valid until the next
// write, or for good after Pin.
func (p *Partial) Outgoing(key []byte, pieceBytes int) *Outgoing {
	it, _ := p.Get(key)
	o := OutgoingOf(key, it, pieceBytes)
	if it.HasTrees() {
		c := it.Collection()
		o.Pieces = nil
		for n, root := range c.roots() {
			p.addPieces(o, uint8(n), root.Node, root.Height)
		}
	}
	return o
}

// OutgoingOf describes the value of a key of another store, given its item.
func OutgoingOf(key []byte, it Item, pieceBytes int) *Outgoing {
	o := &Outgoing{Kind: it.Kind, ExpireAt: it.ExpireAt}
	if it.Kind == String {
		o.Header = binary.AppendUvarint(nil, uint64(len(it.Value)))
		for text := range slices.Chunk(it.Value, pieceBytes) {
			o.Pieces = append(o.Pieces, Piece{text: text})
		}
		return o
	}
	o.Header = slices.Clone(it.Value)
	c := it.Collection()
	for n, root := range c.roots() {
		o.Pieces = append(o.Pieces, Piece{Tree: uint8(n), Owner: append([]byte{}, key...), Count: root.Count})
	}
	return o
}

// OutgoingString describes a string of the given length that only the store of the key owner has.
func OutgoingString(owner []byte, length int, expireAt int64) *Outgoing {
	return &Outgoing{
		Kind: String, ExpireAt: expireAt, Header: binary.AppendUvarint(nil, uint64(length)),
		Pieces: []Piece{{Owner: append([]byte{}, owner...), Count: uint32(length)}},
	}
}

func (p *Partial) addPieces(o *Outgoing, n uint8, id uint32, height uint8) {
	switch body := (*treeNodes)(&p.table).Node(id); {
	case p.isStub(id):
		x := p.stubs[id]
		if last := len(o.Pieces) - 1; last >= 0 {
			if prior := &o.Pieces[last]; prior.Tree == n && prior.Owner != nil && prior.Rank+prior.Count == x.ref.Rank {
				prior.Count += x.ref.Count // all stubs of a tree have the same origin
				return
			}
		}
		o.Pieces = append(o.Pieces, Piece{Tree: n, Owner: append([]byte{}, x.origin.key...), Rank: x.ref.Rank, Count: x.ref.Count})
	case height == 0:
		o.Pieces = append(o.Pieces, Piece{Tree: n, leaf: body})
	default:
		for _, child := range tree.Children(body) {
			p.addPieces(o, n, child, height-1)
		}
	}
}

// Pin keeps later writes to a partial store from changing the memory of its current values.
func (p *Partial) Pin() { p.Snapshot() }

// AppendRange appends bytes of a string, or elements of tree n of a collection, to a block for Stage, from a rank on. It stops after count
// elements or once the block has reached limit bytes. It returns false if there are no such elements.
func (s *Store) AppendRange(block []byte, it Item, n int, rank, count uint32, limit int) ([]byte, bool) {
	if it.Kind == String && n == 0 && count > 0 && uint64(rank)+uint64(count) <= uint64(len(it.Value)) {
		return append(block, it.Value[rank:][:min(int(count), max(limit-len(block), 1))]...), true
	}
	if !it.Exists() || !it.HasTrees() {
		return nil, false
	}
	c := it.Collection()
	if n < 0 || n >= len(c.roots()) || count == 0 || uint64(rank)+uint64(count) > uint64(c.Trees[n].Count) {
		return nil, false
	}
	t := tree.Tree{Root: c.Trees[n], Nodes: s.ownNodes()}
	t.Each(rank, func(element []byte) bool {
		block, count = tree.AppendElement(block, element), count-1
		return count > 0 && len(block) < limit
	})
	return block, true
}

// CountElements returns the number of elements in a block, or 0 if it is malformed.
func CountElements(block []byte) uint32 {
	if !tree.ValidElements(block) {
		return 0
	}
	return uint32(tree.Elements(block).Len())
}

// DependsOnSeed reports whether the order of a value's elements depends on the seed of its store.
func (i Item) DependsOnSeed() bool {
	return i.Exists() && i.HasTrees() && slices.ContainsFunc(layouts[i.Kind].orders[:], func(o tree.Order) bool { return o.By == tree.ByHash })
}

// CopyLazily sets whether Copy in a partial store copies stubs instead of loading them. Written does not count such nodes.
func (p *Partial) CopyLazily(on bool) { p.copiesLazily = on }
