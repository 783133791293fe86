package twophase

import (
	"bytes"
	"math/bits"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// An Epoch takes the same steps as any other transaction, with the same arguments and the same recovery. These are the differences:
//
//	RINGKV.EPOCH.LOCK    locks the keys that are free, and replies with a string that has its time and a vote for each key
//	RINGKV.EPOCH.COMMIT  begins its program with RINGKV.RECEIPTS, and fails if one of these submissions has been settled
//	RINGKV.EPOCH.FINISH  needs a lock on only one of its keys. Unless its second argument is empty, it stores its reply; see replyID
//
//	RINGKV.RECEIPTS [id receipt ...]   stores a commit record for each submission, whose reply is the Receipt
var (
	epochLockSpecs = [2]*command.Spec{
		epochSpec("ringkv.epoch.lock", command.StepLock, 0, runEpochLock),
		epochSpec("ringkv.epoch.lockmore", command.StepLock, command.DenyOOM, runEpochLock),
	}
	epochCommitSpec = epochSpec("ringkv.epoch.commit", command.StepCommit, command.Priority, runEpochCommit)
	epochFinishSpec = epochSpec(epochFinishName, command.StepFinish, command.Priority, runEpochFinish)
	receiptsSpec    = &command.Spec{
		Name: "ringkv.receipts", Arity: -1, Format: formats.Epochs, Flags: command.Write | command.Internal | command.Nestable,
		Scope: command.OnePartition, Run: runReceipts,
	}
)

const epochFinishName = "ringkv.epoch.finish"

func epochSpec(name string, step command.Step, flags command.Flags, run func(*command.Context, [][]byte, *command.Reply)) *command.Spec {
	spec := stepSpec(name, step, flags, run)
	spec.Format, spec.LocksFreeKeys = formats.Epochs, step == command.StepLock
	return spec
}

// IsEpoch reports whether the record is for an epoch that may not have finished.
func (r *CommitRecord) IsEpoch() bool {
	return bytes.Contains(r.Secondaries[:min(len(r.Secondaries), 8+len(epochFinishName))], []byte(epochFinishName))
}

// vote is a participant's answer for one key. It is 0 if another transaction has the key. Otherwise the key is locked, and if
// command.Lock.ReportsSizes is set, its value is smaller than maxSize.
type vote byte

func (v vote) maxSize() int64 { return 1 << min(v-1, 40) }

func runEpochLock(c *command.Context, args [][]byte, r *command.Reply) {
	c.TxnProgressed = true
	id, keys := args[1], args[4:]
	lock, ok := command.RequestedLock(args)
	if !ok {
		r.Error(command.ErrMalformedTxn)
		return
	}
	encoded, reply := slices.Concat(id, args[2]), appendNumbers(make([]byte, 0, 8+len(keys)), uint64(c.Now))
	for _, key := range keys {
		var v vote
		if !command.IsLocked(c.Store, key, id) {
			c.Store.KeepMetadata(store.Transactions, command.LockName(key), encoded)
			if v = 1; lock.ReportsSizes {
				it, _ := c.Store.Head(key)
				v += vote(bits.Len64(uint64(c.Store.SizeOf(key, it))))
			}
		}
		reply = append(reply, byte(v))
	}
	r.Bulk(reply)
}

func runEpochCommit(c *command.Context, args [][]byte, r *command.Reply) {
	program, _ := command.ProgramCommands(args[2:])
	first, _ := program.Next(nil)
	for i := 2; i < len(first); i += 2 { // after the protocol version and the name
		if c.Store.Metadata(store.CommitRecords, string(first[i])) != nil {
			r.Error(command.ErrAborted)
			return
		}
	}
	runCommit(c, args, r)
}

func runReceipts(c *command.Context, args [][]byte, r *command.Reply) {
	for i := 1; i+1 < len(args); i += 2 {
		var receipt command.Reply
		receipt.Bulk(args[i+1])
		keepReply(c, args[i], receipt.Buf)
	}
	r.OK()
}

// replyID returns the name of the record in which a participant other than the primary stores its reply. It differs from the epoch's ID,
// because the record would otherwise replace the commit record if the participant were merged into the primary.
func replyID(epoch []byte, partition uint32) []byte {
	return appendNumbers(slices.Clone(epoch), uint64(partition))
}

func keepReply(c *command.Context, id, reply []byte) {
	record := CommitRecord{Status: TxnFinished, Time: c.Now, Reply: reply}
	c.Store.KeepMetadata(store.CommitRecords, string(id), record.encode())
}

func runEpochFinish(c *command.Context, args [][]byte, r *command.Reply) {
	c.TxnProgressed = true
	p, ok := command.ParseProgram(args[2:])
	id, suffix, keys := args[1], args[2], args[4:]
	switch {
	case !ok || len(id) != 8:
		r.Error(command.ErrMalformedTxn)
		return
	case !slices.ContainsFunc(keys, func(key []byte) bool { return command.HoldsLock(c.Store, id, key) }):
		r.NullArray()
		return
	}
	from := len(r.Buf)
	p.Run(c, r)
	unlock(c, id, keys)
	switch {
	case len(suffix) == 0:
	case r.IsComplete():
		keepReply(c, slices.Concat(id, suffix), r.Buf[from:])
	default:
		keepReply(c, slices.Concat(id, suffix), nil) // replicas may have omitted different parts
	}
}
