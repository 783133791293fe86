package crashfs

import (
	"maps"
	"math/rand/v2"
)

// directory holds the current entries of a directory, its entries at the last sync, and the changes in between.
type directory struct {
	current map[string]*inode
	synced  map[string]*inode
	changes []change
}

// change is one atomic change to a directory. A rename has both set and unset.
type change struct {
	set   string // name to link to node, or ""
	unset string // name to unlink if it still refers to node or node is nil, or ""
	node  *inode
}

func newDirectory() *directory {
	return &directory{current: map[string]*inode{}, synced: map[string]*inode{}}
}

func (c change) apply(names map[string]*inode) {
	if c.set != "" {
		names[c.set] = c.node
	}
	if c.unset != "" && (c.node == nil || names[c.unset] == c.node) {
		delete(names, c.unset)
	}
}

func (d *directory) change(c change) {
	c.apply(d.current)
	d.changes = append(d.changes, c)
}

func (d *directory) sync() {
	d.synced = maps.Clone(d.current)
	d.changes = nil
}

// crash returns the entries that survive a crash.
func (d *directory) crash(keep float64, rng *rand.Rand) map[string]*inode {
	names := maps.Clone(d.synced)
	for _, c := range d.changes {
		if rng.Float64() < keep {
			c.apply(names)
		}
	}
	return names
}
