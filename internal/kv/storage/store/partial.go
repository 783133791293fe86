package store

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// NodeRef identifies a tree node by its position. Node IDs would not do, because they differ between replicas.
type NodeRef struct {
	Tree   int   // which of the collection's trees
	Height uint8 // 0 for a leaf
	// Rank is the rank of the first element under the node, and Count the number of elements under it.
	Rank, Count uint32
}

// NodeLoader returns the bodies of a key's nodes, as NodeAt returns them in the store that owns the key. It may return only some
// of the first, but at least one. If it cannot, it must not return, and the partial store must be discarded.
type NodeLoader func(key []byte, refs []NodeRef) [][]byte

const (
	// PartialRevision is the initial revision of a partial store. It exceeds the version of every adopted key.
	PartialRevision = 1 << 58
	// partialSeed differs from the seeds of partitions, so that Import does not rely on the order of exported elements.
	partialSeed = 0x7061727469616c
	// readAheadAfter is the number of leaves of a collection that are loaded one at a time. After that, a command is probably
	// scanning it, and each miss also loads the leaf's siblings.
	readAheadAfter = 4
)

// Partial is a store that holds copies of keys that other stores own. Of a large collection it holds only the tree nodes that commands
// have visited. Every other node is a stub, which is loaded on first use, so commands run unchanged and cost what they read.
type Partial struct {
	*Store
	load         NodeLoader
	grow         func()
	seeds        map[string]uint64 // of the stores that own the keys
	stubs        map[uint32]stub   // by node ID; an entry counts only while the node's body is stubBody
	adopted      int64             // the part of Store.Bytes that was copied, not written
	copiesLazily bool              // see CopyLazily
}

type stub struct {
	ref      NodeRef
	origin   *origin
	siblings []uint32
}

// origin is the collection that stubs belong to.
type origin struct {
	key    []byte
	leaves int // loaded so far
}

// stubBody is the body of every stub, and is recognized by its address.
var stubBody = []byte{0}

// NewPartial returns an empty partial store. It calls grow before a write adds a tree node. Like load, grow need not return.
func NewPartial(load NodeLoader, grow func()) *Partial {
	p := &Partial{Store: New(partialSeed), load: load, grow: grow, seeds: map[string]uint64{}, stubs: map[uint32]stub{}}
	p.partial = p
	p.StartAtRevision(PartialRevision)
	return p
}

// Adopt adds a key to a partial store, as Get returned it in a store with the given seed. The item need not exist. Adopting a
// key is not a change, and Rollback does not undo it.
func (p *Partial) Adopt(key []byte, it Item, seed uint64) {
	p.seeds[string(key)] = seed
	if !it.Exists() {
		return
	}
	defer p.beginAdopting()()
	if it.HasTrees() {
		c, from := it.Collection(), &origin{key: slices.Clone(key)}
		for i, root := range c.roots() {
			c.Trees[i].Node = p.newStub(stub{ref: NodeRef{Tree: i, Height: root.Height, Count: root.Count}, origin: from})
		}
		it.Value = c.append(nil)
	}
	p.set(key, it.Value, it.Kind, it.ExpireAt, it.Version, false)
}

// beginAdopting suspends the undo log and the count of Written until end is called.
func (p *Partial) beginAdopting() (end func()) {
	undo, before := p.undo, p.Bytes()
	p.undo = nil
	return func() {
		p.undo = undo
		p.adopted += p.Bytes() - before
	}
}

// Written returns the number of bytes by which writes have grown a partial store. It is negative if they shrank it.
func (p *Partial) Written() int64 { return p.Bytes() - p.adopted }

// NodeAt returns the body of a collection's node. It returns false if the tree has no such node, which can
// happen if the reference came from another replica.
func (s *Store) NodeAt(it Item, ref NodeRef) ([]byte, bool) {
	if !it.Exists() || !it.HasTrees() {
		return nil, false
	}
	c := it.Collection()
	if ref.Tree < 0 || ref.Tree >= len(c.roots()) {
		return nil, false
	}
	t := tree.Tree{Root: c.Trees[ref.Tree], Nodes: s.ownNodes()}
	return t.NodeAt(ref.Height, ref.Rank, ref.Count)
}

func (p *Partial) newStub(x stub) uint32 {
	id := (*treeNodes)(&p.table).New(stubBody, x.ref.Height > 0)
	p.stubs[id] = x
	return id
}

func (p *Partial) isStub(id uint32) bool {
	body := (*treeNodes)(&p.table).Node(id)
	return len(body) == 1 && &body[0] == &stubBody[0]
}

// resolve replaces a stub with the node that it stands for. It does nothing for any other node.
func (p *Partial) resolve(id uint32) {
	if !p.isStub(id) {
		return
	}
	x := p.stubs[id]
	ids, refs := []uint32{id}, []NodeRef{x.ref}
	if x.ref.Height == 0 {
		if x.origin.leaves++; x.origin.leaves > readAheadAfter {
			for _, other := range x.siblings {
				if other != id && p.isStub(other) && p.stubs[other].origin == x.origin {
					ids, refs = append(ids, other), append(refs, p.stubs[other].ref)
				}
			}
		}
	}
	bodies := p.load(x.origin.key, refs)
	defer p.beginAdopting()()
	for i, body := range bodies {
		(*treeNodes)(&p.table).Put(ids[i], p.withStubs(slices.Clone(body), refs[i], x.origin))
	}
}

// withStubs replaces the children of a loaded node with stubs.
func (p *Partial) withStubs(body []byte, ref NodeRef, from *origin) []byte {
	if ref.Height == 0 {
		return body
	}
	siblings, rank := tree.Children(body), ref.Rank
	tree.ReplaceChildren(body, func(i int, count uint32) uint32 {
		child := NodeRef{Tree: ref.Tree, Height: ref.Height - 1, Rank: rank, Count: count}
		siblings[i], rank = p.newStub(stub{ref: child, origin: from, siblings: siblings}), rank+count
		return siblings[i]
	})
	return body
}

// partialNodes adapts a Partial to the tree.Nodes interface.
type partialNodes struct{ *treeNodes }

func (n partialNodes) Node(id uint32) []byte {
	n.partial.resolve(id)
	return n.treeNodes.Node(id)
}

func (n partialNodes) New(body []byte, isInner bool) uint32 {
	n.partial.grow()
	return n.treeNodes.New(body, isInner)
}

func (n partialNodes) Edit(id uint32) []byte {
	n.partial.resolve(id)
	return n.treeNodes.Edit(id)
}
