package standby

import (
	"bytes"
	"errors"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/commands/standbysteps"
	"github.com/ringkv/ringkv/internal/kv/storage/spool"
)

// entryQueue holds the entries of one partition in a spool, encoded as the data of standbysteps.Stage. It is not safe for concurrent
// use, and must not be used after an error.
type entryQueue struct {
	spool  *spool.Spool
	blocks []spooledBlock
	open   block // follows blocks
}

// block is consecutive entries, with the indexes of the first and the last.
type block struct {
	first, last uint64
	data        []byte
}

type spooledBlock struct {
	first, last uint64
	data        spool.Blob
}

// push appends an entry. The other methods see it after the next flush at the latest.
func (q *entryQueue) push(index uint64, batch []byte) error {
	if len(q.open.data) == 0 {
		q.open.first = index
	}
	if q.open.last, q.open.data = index, standbysteps.AppendEntry(q.open.data, index, batch); len(q.open.data) >= standbysteps.BlockBytes {
		return q.flush()
	}
	return nil
}

func (q *entryQueue) flush() error {
	if len(q.open.data) == 0 {
		return nil
	}
	data, err := q.spool.Put(q.open.data)
	q.blocks, q.open = append(q.blocks, spooledBlock{q.open.first, q.open.last, data}), block{}
	return err
}

// has reports whether there is an entry up to an index.
func (q *entryQueue) has(through uint64) bool {
	return len(q.blocks) > 0 && q.blocks[0].first <= through
}

// bytesThrough estimates the size of the entries up to an index.
func (q *entryQueue) bytesThrough(index uint64) (size int) {
	for _, b := range q.blocks {
		if b.first > index {
			break
		}
		size += int(uint64(b.data.Len()) * (min(index, b.last) - b.first + 1) / (b.last - b.first + 1))
	}
	return size
}

// nextBytes returns how much take would read from the spool.
func (q *entryQueue) nextBytes(through uint64) (size int) {
	for _, b := range q.blocks {
		if size >= standbysteps.BlockBytes || b.first > through {
			break
		}
		size += b.data.Len()
	}
	return size
}

// take removes and returns about standbysteps.BlockBytes of the entries up to an index.
func (q *entryQueue) take(through uint64) (taken block, err error) {
	for len(taken.data) < standbysteps.BlockBytes && q.has(through) {
		head := &q.blocks[0]
		rest, err := head.data.Bytes()
		if err != nil {
			return block{}, err
		}
		head.data.Release()
		data := rest
		for len(rest) > 0 {
			index, _, after, ok := standbysteps.NextEntry(rest)
			if !ok {
				return block{}, errors.New("the temporary file with the primary's log is corrupt")
			}
			if head.first = index; index > through {
				break
			}
			taken.last, rest = index, after
		}
		if due := data[:len(data)-len(rest)]; taken.data == nil {
			taken.data = slices.Clip(due) // a large entry is not copied
		} else {
			taken.data = append(taken.data, due...)
		}
		if len(rest) == 0 {
			q.blocks = q.blocks[1:]
		} else if head.data, err = q.spool.Put(bytes.Clone(rest)); err != nil {
			return block{}, err
		}
	}
	return taken, nil
}
