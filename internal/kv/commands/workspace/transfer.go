package workspace

import (
	"bytes"

	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

const (
	// DefaultBlockBytes is the default of Transaction.BlockBytes. A partition applies such a block in a few milliseconds.
	DefaultBlockBytes = 256 << 10
	// stagedStringCopies is how often a staged string is in a replica's memory: in a buffer, in that buffer's predecessors as it grows,
	// and in its record.
	stagedStringCopies = 3
)

// Transfer is a value that must be staged in its partition before the transaction commits. The elements that the calls have not
// visited are not in the workspace. They are read from the keys that they came from, which are locked by then.
type Transfer struct {
	Partition uint32
	Key       []byte

	number     uint32
	value      *store.Outgoing
	blockBytes int
	// The key that the pieces with an Owner belong to.
	sourcePartition uint32
	sourceVersion   uint64
}

// Send implements Sender.
func (t *Transfer) Send(s Stager) error {
	var block []byte
	pieces := t.value.Pieces
	for i, p := range pieces {
		part := store.StagedPart{Value: t.number, Kind: t.value.Kind, Tree: p.Tree}
		for more := true; more; {
			if p.Owner == nil {
				block = p.AppendTo(block)
			} else {
				r := s.Read(twophase.FetchRange(t.sourcePartition, t.sourceVersion, p, t.blockBytes-len(block)))
				elements, n, ok := twophase.ParseRange(t.value.Kind, r.Reply)
				if !ok || n > p.Count {
					return &Failure{r}
				}
				block, p.Rank, p.Count = append(block, elements...), p.Rank+n, p.Count-n
			}
			more = p.Count > 0
			if endsTree := !more && (i+1 == len(pieces) || pieces[i+1].Tree != p.Tree); endsTree || len(block) >= t.blockBytes {
				if err := s.Stage(Block{t.Partition, t.Key, part, block}); err != nil {
					return err
				}
				block = block[:0]
			}
		}
	}
	return nil
}

// recordValue records the value of a key, or its deletion.
func (x *execution) recordValue(key, events []byte) {
	size := int64(0)
	if it, exists := x.store.Get(key); exists {
		t := &Transfer{Partition: x.partitionOf(key), Key: bytes.Clone(key), blockBytes: x.BlockBytes}
		var unit int64
		if v := x.omittedString(key); v != nil {
			size = x.describeString(t, v.owner, it.ExpireAt)
		} else {
			t.value = x.store.Outgoing(key, x.BlockBytes)
			size, unit = x.measure(t)
		}
		if x.misordered[string(key)] = it.DependsOnSeed(); len(t.value.Pieces) > 0 && size > int64(x.BlockBytes) {
			x.log.blockBytes = max(x.log.blockBytes, int64(x.BlockBytes)+unit)
			x.reserveGrowing(0, size)
			x.store.Pin()
			t.number = uint32(len(x.log.entries))
			x.log.add(t.Partition, twophase.AppendCommand(nil, twophase.Unstage(key, t.number, t.value, events)), size)
			x.log.entries[t.number].transfer = t
			return
		}
	}
	x.reserveGrowing(logCopies*size, size)
	_, args := twophase.Store(key, x.store.Export([][]byte{key}), events)
	x.log.add(x.partitionOf(key), twophase.AppendCommand(nil, args), size)
}

// describeString makes t transfer the string that was omitted from the record of owner, and returns its size.
func (x *execution) describeString(t *Transfer, owner []byte, expireAt int64) (size int64) {
	source := x.Cache.records[string(owner)]
	t.value, t.sourcePartition, t.sourceVersion = store.OutgoingString(owner, source.Length, expireAt), x.partitionOf(owner), source.Version
	size, copies := int64(len(t.Key)+source.Length), int64(stagedStringCopies)
	if _, kept := x.store.Get(owner); kept {
		copies++ // the new record stays, and takes memory that the budget has borrowed
	}
	x.log.stringBytes = max(x.log.stringBytes, copies*size)
	return size
}

// measure finds the source of a transfer. It returns the approximate size of the value, and of the parts that cannot be divided.
func (x *execution) measure(t *Transfer) (size, unit int64) {
	var owner []byte
	remote := int64(0) // elements
	for _, p := range t.value.Pieces {
		if size, unit = size+int64(p.Size()), max(unit, int64(p.Size())); p.Owner != nil {
			owner, remote = p.Owner, remote+int64(p.Count)
		}
	}
	if size += int64(len(t.Key) + len(t.value.Header)); owner == nil {
		return size, unit
	}
	source := x.Cache.records[string(owner)]
	t.sourcePartition, t.sourceVersion = x.partitionOf(owner), source.Version
	r := x.Cluster.Read(twophase.FetchSize(t.sourcePartition, owner, source.Version))[0]
	total, _, ok := command.ReplyHeader(r.Reply, ':')
	x.requireCurrent(owner, r, ok)
	trees := source.Collection().Trees
	average := float64(total) / (float64(trees[0].Count) + float64(trees[1].Count))
	return size + int64(average*float64(remote)), max(unit, int64(average))
}

// reorder rebuilds a value that came from another partition as its own partition will, because the order of its elements depends on the
// seed. That loads the whole value, so it is put off until a command needs the elements.
func (x *execution) reorder(key []byte) {
	if !x.misordered[string(key)] {
		return
	}
	it, _ := x.store.Get(key)
	if !it.DependsOnSeed() {
		return
	}
	x.reserve(2 * x.store.ExactSizeOf(key, it))
	if err := x.store.Import(x.store.Export([][]byte{key})); err != nil {
		x.fail(twophase.Refusal("ERR " + err.Error()))
	}
	x.misordered[string(key)] = false
}
