package workspace

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/routing"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// Block is a part of a value that is to be staged for a locked key.
type Block struct {
	Partition uint32
	Key       []byte
	Part      store.StagedPart
	Data      []byte
}

// Stager sends the requests of a Transfer or a Swap.
type Stager interface {
	// Read returns the result of a request.
	Read(twophase.Request) twophase.Result
	// Stage stages blocks, which are for different partitions. It does not retain them.
	Stage(...Block) error
}

// Swap exchanges the keys of two databases, a page at a time. The databases must be locked in all their partitions.
type Swap struct {
	twophase.SwapKeys
	Router *routing.Router
	Stager Stager
	// Partitions are the partitions that take part. Keys that belong in any other are dropped.
	Partitions []uint32
	BlockBytes int
	// KeepsVersions adds the versions of large values to their steps, for a change of layout.
	KeepsVersions bool
	// Extra holds a further step for some partitions.
	Extra map[uint32][]byte
	// Commit returns the command that puts a partition's staged steps in place.
	Commit func(partition, steps uint32) [][]byte

	steps  map[uint32]uint32 // staged so far, by partition
	values uint32
}

// Stage stages the new contents of the databases, and returns the commands that put them in place, as in Result.Writes.
func (s *Swap) Stage() (writes map[uint32][]byte, err error) {
	s.steps, writes = map[uint32]uint32{}, map[uint32][]byte{}
	for _, p := range s.Partitions {
		for cursor, more := uint64(0), true; more; more = cursor != 0 {
			if cursor, err = s.stagePage(p, cursor); err != nil {
				return nil, err
			}
		}
	}
	for _, p := range s.Partitions {
		if step := s.Extra[p]; step != nil {
			if err := s.Stager.Stage(s.step(p, step)); err != nil {
				return nil, err
			}
		}
		writes[p] = twophase.AppendCommand(nil, s.Commit(p, s.steps[p]))
	}
	return writes, nil
}

// swapped returns the name of a key in the other database.
func (s *Swap) swapped(key []byte) []byte {
	database, name := ring.ParseStoredKey(key)
	return s.Router.Databases.AppendStoredKey(nil, s.First+s.Second-database, name)
}

func (s *Swap) step(partition uint32, step []byte) Block {
	s.steps[partition]++
	return Block{partition, s.Router.PartitionLockKey(partition), store.StagedPart{Value: s.steps[partition] - 1}, step}
}

func (s *Swap) stagePage(partition uint32, cursor uint64) (next uint64, err error) {
	r := s.Stager.Read(twophase.FetchSwapPage(partition, s.Router.PartitionLockKey(partition), s.SwapKeys, cursor, s.BlockBytes))
	page, ok := twophase.ParseSwapPage(r.Reply)
	if !ok {
		return 0, &Failure{r}
	}
	var keys, moved [][]byte
	renamed := store.New(0)
	if _, err := store.DistributeAs(bytes.NewReader(page.Exported), func(key []byte) (*store.Store, []byte) {
		if keys = append(keys, s.swapped(key)); !s.Regrouping.IsZero() {
			moved = append(moved, bytes.Clone(key))
		}
		return renamed, keys[len(keys)-1]
	}, 0); err != nil {
		return 0, &Failure{twophase.Refusal("ERR " + err.Error())}
	}
	renamed.StartAtRevision(store.PartialRevision)
	partitions, groups := ByPartition(s.Router, keys)
	blocks := make([]Block, 0, len(partitions))
	for _, p := range partitions {
		if slices.Contains(s.Partitions, p) {
			blocks = append(blocks, s.step(p, twophase.SwapPut(renamed.Export(groups[p]))))
		}
	}
	err = s.Stager.Stage(blocks...)
	if moved = append(moved, page.Large...); err == nil && !s.Regrouping.IsZero() && len(moved) > 0 {
		err = s.Stager.Stage(s.step(partition, twophase.RemoveStep(moved)))
	}
	for i := 0; i < len(page.Large) && err == nil; i++ {
		err = s.stageLarge(partition, page.Large[i])
	}
	return page.Next, err
}

func (s *Swap) stageLarge(partition uint32, key []byte) error {
	to := s.swapped(key)
	destination := s.Router.Partition(s.Router.Slot(to))
	if !slices.Contains(s.Partitions, destination) {
		return nil
	}
	r := s.Stager.Read(twophase.Fetch(partition, [][]byte{key}, s.BlockBytes))
	records, ok := twophase.ParseRecords(r.Reply)
	if !ok || !records[0].Exists() {
		return &Failure{r} // only if the lock is gone
	}
	source := &records[0]
	t := &Transfer{
		Partition: destination, number: twophase.FirstSwappedValue + s.values, blockBytes: s.BlockBytes,
		value: store.OutgoingOf(key, source.Item, s.BlockBytes), sourcePartition: partition, sourceVersion: source.Version,
	}
	if source.IsOmitted() {
		t.value = store.OutgoingString(key, source.Length, source.ExpireAt)
	}
	t.Key, s.values = s.Router.PartitionLockKey(t.Partition), s.values+1
	if err := t.Send(s.Stager); err != nil {
		return err
	}
	var step []byte
	if s.KeepsVersions {
		step = twophase.VersionStep(source.Version)
	}
	return s.Stager.Stage(s.step(t.Partition, batch.AppendCommand(step, twophase.Unstage(to, t.number, t.value, nil))))
}
