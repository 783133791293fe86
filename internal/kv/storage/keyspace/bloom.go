package keyspace

import (
	"slices"

	"github.com/ringkv/ringkv/internal/kv/storage/bloom"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
	"github.com/ringkv/ringkv/internal/kv/storage/tree"
)

// Bloom is the accessor for a Bloom filter. The key's record holds the head, and a tree holds the blocks; see package bloom.
type Bloom struct {
	st       *store.Store
	key      []byte
	expireAt int64
	c        store.Collection
	head     bloom.Head
	blocks   tree.Tree
	changed  bool
	lookups  int64
}

// OpenBloom opens a key that holds a Bloom filter, or does not exist.
func OpenBloom(st *store.Store, key []byte, it store.Item) (f Bloom) {
	f.st, f.key, f.expireAt = st, key, it.ExpireAt
	if it.Exists() {
		f.c.Read(it)
		head, _ := f.c.Packed.At(0)
		f.head = bloom.ReadHead(head)
	}
	f.blocks = st.Tree(key, store.Bloom, 0, f.c.Trees[0])
	return f
}

// Exists reports whether the filter existed or has been created.
func (f *Bloom) Exists() bool { return f.head.Capacity > 0 }

// Head returns the parameters and the number of items, or the zero value if the filter does not exist.
func (f *Bloom) Head() bloom.Head { return f.head }

// Lookups returns the number of blocks that the accessor has looked for. It is the same on every replica.
func (f *Bloom) Lookups() int64 { return f.lookups }

// Create creates a filter that does not exist. The arguments must be valid; see bloom.Decode.
func (f *Bloom) Create(head bloom.Head, blocks ...[]byte) {
	f.head, f.changed = head, true
	for _, block := range blocks {
		f.blocks.Append(block)
	}
}

// Has reports whether an item may have been added.
func (f *Bloom) Has(item []byte) bool {
	var at blockPosition
	return f.Exists() && f.find(&at, bloom.HashOf(item))
}

// Add adds an item to an existing filter, unless it may have been added before, or the filter is full.
func (f *Bloom) Add(item []byte) (added, full bool) {
	var at blockPosition
	h := bloom.HashOf(item)
	if f.find(&at, h) {
		return false, false
	}
	if f.head.Items == at.layer.Total.Capacity {
		if !f.head.Next(&at.layer) {
			return false, true
		}
		f.seek(&at, h)
	}
	switch {
	case f.st.Tiering.Missed(): // the leaf may be a placeholder, and the attempt only discovers what else it needs
	case at.isStored:
		at.layer.Set(f.blocks.Edit(&at.cursor), h)
	default:
		f.blocks.Insert(&at.cursor, at.layer.NewBlock(new([bloom.MaxBlockBytes]byte), h))
	}
	f.head.Items++
	f.changed = true
	return true, false
}

// MissingBlocks returns the number of blocks that are not stored yet, in the layers that the filter has after that many more items.
func (f *Bloom) MissingBlocks(items int64) int64 {
	return f.head.Last(f.head.Items+items).Total.Blocks - int64(f.blocks.Count)
}

// NewBlocks returns an upper bound on the number of blocks that adding these items allocates.
func (f *Bloom) NewBlocks(items [][]byte) (count int64) {
	n := int64(len(items))
	most := min(n, f.MissingBlocks(n))
	at := blockPosition{layer: f.head.Last(f.head.Items)}
	if most == 0 || f.head.Items+n > at.layer.Total.Capacity {
		return most
	}
	for _, item := range items {
		if f.seek(&at, bloom.HashOf(item)); !at.isStored {
			count++
		}
	}
	return min(count, most)
}

// Parts returns the parts whose concatenation is the encoding of an existing filter. They alias the store.
func (f *Bloom) Parts() [][]byte {
	parts := slices.Grow([][]byte{f.head.Append(nil)}, int(f.blocks.Count))
	f.blocks.Each(0, func(block []byte) bool {
		parts = append(parts, block)
		return true
	})
	return parts
}

// Save writes the modifications, if any, to the store as a single change of the key.
func (f *Bloom) Save() {
	if !f.changed {
		return
	}
	buf := f.st.GetBuffer()
	f.c.Packed = tree.AppendElement(buf, f.head.Append(make([]byte, 0, bloom.HeadBytes)))
	f.c.Trees[0], f.changed = f.blocks.Root, false
	f.st.Put(f.key, store.Bloom, &f.c, f.expireAt)
	f.st.PutBuffer(buf)
}

// blockPosition is the place of an item's block in one layer.
type blockPosition struct {
	layer    bloom.Layer
	cursor   tree.Cursor
	isStored bool
}

// find reports whether any layer has an item. If not, it leaves at in the last layer.
func (f *Bloom) find(at *blockPosition, h bloom.Hash) bool {
	at.layer = f.head.First()
	for {
		if f.seek(at, h); at.isStored && at.layer.Has(at.cursor.Element(), h) {
			return true
		}
		if at.layer.Total.Capacity >= f.head.Items || !f.head.Next(&at.layer) {
			return false
		}
	}
}

// seek moves to an item's block in at.layer. After a miss, the leaf may be a placeholder, whose elements have another length.
func (f *Bloom) seek(at *blockPosition, h bloom.Hash) {
	f.lookups++
	at.isStored = f.blocks.SeekNumber(&at.cursor, at.layer.BlockOf(h)) && len(at.cursor.Element()) == at.layer.BlockBytes()
}
