package store

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

// A standby stores its primary's log in blocks until it executes them. They can be far larger than memory, so their data is in a
// spool. Like the rest of the state, they are durable through the replica's log and snapshots. In a snapshot, they are the entries of
// the Replication namespace whose names start with BlockPrefix.

// BlockPrefix starts the name of every block.
const BlockPrefix = "log/"

// block is immutable. Stores, snapshots and attempts share it, and the last one to release it frees its data.
type block struct {
	name      string
	data      spool.Blob
	hash      uint64
	unspooled bool // the data is in memory, because there was no spool or no space
	holders   atomic.Int32
}

func (b *block) release() {
	if b != nil && b.holders.Add(-1) == 0 {
		b.data.Release()
	}
}

func (b *block) read() ([]byte, error) {
	data, err := b.data.Bytes()
	if err == nil && hashEntry(Replication, b.name, data) != b.hash {
		err = errors.New("a temporary file is corrupt")
	}
	if err != nil {
		return nil, fmt.Errorf("staged block %s: %w", b.name, err)
	}
	return data, nil
}

// blockSet holds blocks. The zero value is empty. A shallow copy keeps the totals, but must not be used for anything else.
type blockSet struct {
	list          *blockList
	hash          uint64
	bytes, memory int64
}

// blockList has a lock of its own, because a store's files are closed without the store's lock.
type blockList struct {
	mu     sync.Mutex
	sorted []*block
}

// with calls f with the blocks, and keeps those that it returns.
func (bs *blockSet) with(f func(sorted []*block) []*block) {
	if l := bs.list; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.sorted = f(l.sorted)
	}
}

func searchBlocks(sorted []*block, name string) (int, bool) {
	return slices.BinarySearchFunc(sorted, name, func(b *block, name string) int { return strings.Compare(b.name, name) })
}

// from returns the first block whose name is not below the given one, or nil.
func (bs *blockSet) from(name string) (first *block) {
	bs.with(func(sorted []*block) []*block {
		if i, _ := searchBlocks(sorted, name); i < len(sorted) {
			first = sorted[i]
		}
		return sorted
	})
	return first
}

// swap replaces a block, and passes the hold on the previous one to the caller. Either may be nil.
func (bs *blockSet) swap(name string, b *block) (old *block) {
	if bs.list == nil {
		bs.list = new(blockList)
	}
	bs.with(func(sorted []*block) []*block {
		i, exists := searchBlocks(sorted, name)
		if exists {
			old = sorted[i]
			sorted = slices.Delete(sorted, i, i+1)
		}
		if b != nil {
			sorted = slices.Insert(sorted, i, b)
		}
		return sorted
	})
	bs.count(old, -1)
	bs.count(b, 1)
	return old
}

func (bs *blockSet) count(b *block, sign int64) {
	if b == nil {
		return
	}
	size := sign * int64(len(b.name)+b.data.Len())
	if bs.hash, bs.bytes = bs.hash+uint64(sign)*b.hash, bs.bytes+size; b.unspooled {
		bs.memory += size
	}
}

// clone returns a set that holds the same blocks.
func (bs *blockSet) clone() (c blockSet) {
	bs.with(func(sorted []*block) []*block {
		for _, b := range sorted {
			b.holders.Add(1)
		}
		c = *bs
		c.list = &blockList{sorted: slices.Clone(sorted)}
		return sorted
	})
	return c
}

// close releases the blocks. Calls after the first do nothing.
func (bs *blockSet) close() {
	bs.with(func(sorted []*block) []*block {
		for _, b := range sorted {
			b.release()
		}
		return nil
	})
}

func (bs *blockSet) len() (n int) {
	bs.with(func(sorted []*block) []*block {
		n = len(sorted)
		return sorted
	})
	return n
}

// writeTo writes the blocks as metadata entries.
func (bs *blockSet) writeTo(w *bufio.Writer) error {
	for b := bs.from(""); b != nil; b = bs.from(b.name + "\x00") {
		data, err := b.read()
		if err != nil {
			return err
		}
		writeEntry(w, Replication, b.name, data)
	}
	return nil
}

// UseSpool sets where the store keeps the data of new blocks, also when it restores a snapshot. The caller must hold the write lock.
func (s *Store) UseSpool(to *spool.Spool) { s.spool = to }

// PutBlock sets a block to a copy of data. Nil data deletes it. The caller must hold the write lock.
func (s *Store) PutBlock(name string, data []byte) {
	var b *block
	if data != nil {
		b = &block{name: name, hash: hashEntry(Replication, name, data), unspooled: s.spool == nil}
		b.holders.Store(1)
		var err error
		if b.data, err = s.spool.Put(bytes.Clone(data)); err != nil { // a committed entry cannot be refused
			b.data, b.unspooled = spool.InMemory(bytes.Clone(data)), true
		}
	}
	if old := s.blocks.swap(name, b); s.attempt != nil {
		s.attempt.blocks = append(s.attempt.blocks, priorBlock{name, old})
	} else {
		old.release()
	}
}

// priorBlock is a block that an attempt has replaced. It is nil if there was none.
type priorBlock struct {
	name string
	*block
}

// endAttempt releases the blocks that an attempt has replaced or, unless the attempt is kept, puts them back.
func (bs *blockSet) endAttempt(replaced []priorBlock, kept bool) {
	for _, prior := range slices.Backward(replaced) {
		if !kept {
			prior.block = bs.swap(prior.name, prior.block)
		}
		prior.release()
	}
}

// BlockNames iterates over the names of the blocks that start with prefix, in order. Blocks may be deleted meanwhile. The caller must
// hold the read lock.
func (s *Store) BlockNames(prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for b := s.blocks.from(prefix); b != nil && strings.HasPrefix(b.name, prefix) && yield(b.name); {
			b = s.blocks.from(b.name + "\x00")
		}
	}
}

// Block returns the data of a block, or nil if it does not exist. It may read the disk. The data must not be modified. The caller
// must hold the read lock.
func (s *Store) Block(name string) ([]byte, error) {
	if b := s.blocks.from(name); b != nil && b.name == name {
		return b.read()
	}
	return nil, nil
}

// BlockBytes returns the size of all blocks. The caller must hold the read lock.
func (s *Store) BlockBytes() int64 { return s.blocks.bytes }
