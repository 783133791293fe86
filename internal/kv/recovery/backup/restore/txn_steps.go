package restore

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/catalog"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/commands/twophase"
	"github.com/ringkv/ringkv/internal/kv/recovery/backup"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// stepKind is the role of a logged command in two-phase commit; see package command.
type stepKind uint32

const (
	stepLock    stepKind = iota + 1 // detail: the primary partition
	stepDecide                      // DECIDE or COMMIT; detail: the number of other participants
	stepFinish                      // a FINISH that executes commands
	stepRelease                     // a FINISH that only unlocks
	stepSplit                       // not part of a transaction; detail: the new partition
	stepFreeze                      // not part of a transaction
	stepAbsorb                      // not part of a transaction; detail: the merged child
)

// step is a command of a cross-partition transaction in the archived log.
type step struct {
	txn       uint64
	index     uint64 // of the log entry
	term      uint64 // of the log part
	time      cluster.Millis
	partition uint32
	position  uint32 // within the entry
	kind      stepKind
	detail    uint32
	key       uint32 // checksum of the first key, which identifies the participant
	object    uint32 // the number of the archive object
}

const stepSize = 4*8 + 6*4

func (s *step) appendTo(b []byte) []byte {
	for _, n := range [...]uint64{s.txn, s.index, s.term, uint64(s.time)} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	for _, n := range [...]uint32{s.partition, s.position, uint32(s.kind), s.detail, s.key, s.object} {
		b = binary.LittleEndian.AppendUint32(b, n)
	}
	return b
}

func decodeStep(b []byte) step {
	long, short := binary.LittleEndian.Uint64, binary.LittleEndian.Uint32
	return step{
		txn: long(b), index: long(b[8:]), term: long(b[16:]), time: cluster.Millis(long(b[24:])),
		partition: short(b[32:]), position: short(b[36:]), kind: stepKind(short(b[40:])),
		detail: short(b[44:]), key: short(b[48:]), object: short(b[52:]),
	}
}

// eachStep calls visit for the steps in a compressed log part. batch and args are valid only during the call.
func eachStep(p backup.LogPart, compressed io.Reader, visit func(s step, b []byte, args [][]byte)) error {
	if p.Size == 0 {
		return nil
	}
	var args [][]byte
	return backup.EachEntry(compressed, func(index uint64, payload []byte) (bool, error) {
		b, err := batch.Decode(payload)
		if err != nil {
			return false, err
		}
		s := step{index: index, term: p.Term, time: cluster.Millis(b.Now), partition: p.Partition}
		if into, ok := command.SplitChild(b); ok {
			s.kind, s.detail = stepSplit, into
			visit(s, payload, nil)
			return true, nil
		}
		m := command.MergeOf(b)
		if m != nil {
			if m.Step != command.MergeDecline {
				if s.kind, s.detail = stepFreeze, m.Child; m.Step == command.MergeAbsorb {
					s.kind = stepAbsorb
				}
				visit(s, payload, nil)
			}
			return true, nil
		}
		for ; ; s.position++ {
			next, ok := b.Next(args)
			if !ok {
				return true, nil
			}
			if args = next; s.parse(args) {
				visit(s, payload, args)
			}
		}
	})
}

// parse fills in what a command contributes to a transaction, and reports whether it is a step.
func (s *step) parse(args [][]byte) bool {
	if len(args) < 4 || len(args[1]) != 8 { // the primary of an epoch need not have keys
		return false
	}
	spec := catalog.Commands.Lookup(args[0])
	if spec == nil {
		return false
	}
	switch spec.Step {
	case command.StepLock:
		lock, ok := command.ParseLock(slices.Concat(args[1], args[2]))
		if !ok {
			return false
		}
		s.kind, s.detail = stepLock, lock.Primary
	case command.StepDecide, command.StepCommit:
		s.kind, s.detail = stepDecide, uint32(len(finishCommands(args)))
	case command.StepFinish:
		s.kind, s.detail = stepRelease, 0
		if program, ok := spec.Program(args); ok {
			if _, executes := program.Next(nil); executes {
				s.kind = stepFinish
			}
		}
	case command.NoStep, command.StepResolve:
		return false
	}
	s.txn, s.key = binary.LittleEndian.Uint64(args[1]), firstKeySum(args)
	return true
}

// finishCommands returns the FINISH commands that a DECIDE or COMMIT carries for the other participants.
func finishCommands(decide [][]byte) [][][]byte {
	return (&twophase.CommitRecord{Secondaries: decide[2]}).SecondaryCommands()
}

func firstKeySum(args [][]byte) uint32 {
	if len(args) < 5 {
		return 0
	}
	return crc32.Checksum(args[4], castagnoli)
}

const (
	spoolShards = 256
	spoolBlock  = 256 * stepSize
)

// stepSpool groups steps by transaction. A busy cluster logs millions of them, so they are kept in a file, sharded by
// transaction ID, and only one shard is in memory at a time.
type stepSpool struct {
	file   *scratchFile
	shards [spoolShards]struct {
		blocks []int64 // offsets of full blocks
		rest   []byte
	}
}

func (ss *stepSpool) add(s *step) error {
	shard := &ss.shards[(s.txn*0x9e3779b97f4a7c15)>>56%spoolShards]
	if shard.rest = s.appendTo(shard.rest); len(shard.rest) < spoolBlock {
		return nil
	}
	offset, err := ss.file.append(shard.rest)
	shard.blocks, shard.rest = append(shard.blocks, offset), shard.rest[:0]
	return err
}

// each calls visit with the steps of each transaction, leaving out those that keep rejects.
func (ss *stepSpool) each(keep func(*step) bool, visit func([]step)) error {
	block := make([]byte, spoolBlock)
	for i := range ss.shards {
		byTxn := map[uint64][]step{}
		take := func(b []byte) {
			for record := range slices.Chunk(b, stepSize) {
				if s := decodeStep(record); keep(&s) {
					byTxn[s.txn] = append(byTxn[s.txn], s)
				}
			}
		}
		for _, offset := range ss.shards[i].blocks {
			if _, err := io.ReadFull(ss.file.section(offset, spoolBlock), block); err != nil {
				return err
			}
			take(block)
		}
		take(ss.shards[i].rest)
		for _, steps := range byTxn {
			visit(steps)
		}
	}
	return nil
}
