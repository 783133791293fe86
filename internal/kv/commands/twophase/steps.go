package twophase

import (
	"bytes"
	"slices"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// stepSpecs holds the commands for each step, without and with DenyOOM.
var stepSpecs = map[command.Step][2]*command.Spec{
	command.StepLock: {
		stepSpec("ringkv.lock", command.StepLock, 0, runLock),
		stepSpec("ringkv.lockmore", command.StepLock, command.DenyOOM, runLock),
	},
	command.StepDecide: {
		stepSpec("ringkv.decide", command.StepDecide, 0, runCommit),
		stepSpec("ringkv.decidemore", command.StepDecide, command.DenyOOM, runCommit),
	},
	command.StepCommit: {
		stepSpec("ringkv.commit", command.StepCommit, command.Priority, runCommit),
		stepSpec("ringkv.commitmore", command.StepCommit, command.Priority|command.DenyOOM, runCommit),
	},
	command.StepFinish: {stepSpec("ringkv.finish", command.StepFinish, command.Priority, runFinish)},
}

// tryDecideSpecs are like the specs of StepDecide, but do not wait for locks.
var tryDecideSpecs = [2]*command.Spec{tryDecideSpec("ringkv.trydecide", 0), tryDecideSpec("ringkv.trydecidemore", command.DenyOOM)}

func tryDecideSpec(name string, flags command.Flags) *command.Spec {
	spec := stepSpec(name, command.StepDecide, flags, runCommit)
	spec.Format, spec.NoWait = formats.Workspaces, true
	return spec
}

func stepSpec(name string, step command.Step, flags command.Flags, run func(*command.Context, [][]byte, *command.Reply)) *command.Spec {
	key := command.KeyRW
	if step == command.StepLock {
		key = command.KeyRO
	}
	return &command.Spec{
		Name: name, Arity: -4, Format: formats.Transactions,
		Flags: flags | command.Write | command.Internal | command.Nestable, Scope: command.Key,
		CrossPartitionHooks: command.CrossPartitionHooks{Step: step},
		KeySpecs:            []command.KeySpec{{Flags: key, Begin: 4, Last: -1, Step: 1}}, Run: run,
		Program: func(args [][]byte) (batch.Batch, bool) { return command.ProgramCommands(args[2:]) },
	}
}

var resolveSpec = &command.Spec{
	Name: "ringkv.settle", Arity: 2, Format: formats.Transactions,
	Flags: command.Write | command.Internal | command.Priority, Scope: command.OnePartition,
	CrossPartitionHooks: command.CrossPartitionHooks{Step: command.StepResolve}, Run: runResolve,
}

var deleteRecordsSpec = &command.Spec{
	Name: "ringkv.forget", Arity: -3, Format: formats.Transactions,
	Flags: command.Write | command.Internal | command.Priority, Scope: command.OnePartition,
	Run: runDeleteRecords,
}

// Commands lists the internal commands of cross-partition transactions.
var Commands = []*command.Spec{
	stepSpecs[command.StepLock][0], stepSpecs[command.StepLock][1], stepSpecs[command.StepDecide][0], stepSpecs[command.StepDecide][1],
	stepSpecs[command.StepCommit][0], stepSpecs[command.StepCommit][1], stepSpecs[command.StepFinish][0],
	resolveSpec, deleteRecordsSpec, putSpec,
	tryDecideSpecs[0], tryDecideSpecs[1], fetchSpec, nodesSpec, unchangedSpec, checkSpec, clockSpec, storeSpec, replaySpec,
	rangeSpec, stageSpec, unstageSpec, swapPageSpec, swapUnstageSpec, layoutSizeSpec, layoutSpec, regroupSpec, listSpec, countSpec,
	sourcesSpec, keySetSpec, sinceSpec, readBatchSpec, epochLockSpecs[0], epochLockSpecs[1], epochCommitSpec, epochFinishSpec,
	receiptsSpec,
}

// Resolve returns the request that asks the primary for a transaction's outcome, and aborts it if it has not committed.
func Resolve(primary uint32, id []byte) Request { return request(primary, resolveSpec, nil, id) }

// Release returns the request that unlocks keys without writing.
func Release(partition uint32, id []byte, keys [][]byte) Request {
	return request(partition, stepSpecs[command.StepFinish][0], keys, id, nil, command.EncodeProgram(nil, nil))
}

// DeleteRecords returns the request that deletes or compacts commit records. mode is DropRecord, KeepStatus or KeepReply.
func DeleteRecords(primary uint32, mode []byte, ids [][]byte) Request {
	return request(primary, deleteRecordsSpec, ids, mode)
}

// encodeRequests returns CommitRecord.Secondaries.
func encodeRequests(finishes []Request) (encoded []byte) {
	size := 0
	for _, r := range finishes {
		size += batch.CommandSize(r.Args)
	}
	encoded = slices.Grow(encoded, size)
	for _, r := range finishes {
		encoded = batch.AppendCommand(encoded, r.Args)
	}
	return encoded
}

// Commits reports whether a command is a step that executes the writes of a transaction.
func Commits(spec *command.Spec) bool {
	return spec.Step == command.StepDecide || spec.Step == command.StepCommit || spec.Step == command.StepFinish
}

// CanFinish reports whether this version can execute the commands that a step commits on behalf of the other participants. It is
// true for a command that commits nothing.
func CanFinish(spec *command.Spec, args [][]byte) bool {
	if spec.Step != command.StepDecide && spec.Step != command.StepCommit {
		return true
	}
	return !slices.ContainsFunc(batch.DecodeCommands(args[2]), func(finish [][]byte) bool { return spec.Table().Executable(finish) == nil })
}

// CommitsWrites reports whether a StepCommit has commands for any participant. A transaction that only reads commits none.
func CommitsWrites(args [][]byte) bool {
	hasCommands := func(step [][]byte) bool {
		if len(step) < 4 {
			return true
		}
		program, valid := command.ProgramCommands(step[2:])
		_, found := program.Next(nil)
		return found || !valid
	}
	return hasCommands(args) || slices.ContainsFunc(batch.DecodeCommands(args[2]), hasCommands)
}

func runLock(c *command.Context, args [][]byte, r *command.Reply) {
	c.TxnProgressed = true
	p, ok := command.ParseProgram(args[2:])
	id, keys := args[1], args[4:]
	encoded := append(bytes.Clone(id), args[2]...)
	lock, isLock := command.ParseLock(encoded)
	if !ok || len(id) != 8 || !isLock {
		r.Error(command.ErrMalformedTxn)
		return
	}
	if c.Store.Metadata(store.CommitRecords, string(id)) != nil {
		r.Error(command.ErrAborted)
		return
	}
	for _, key := range keys {
		if lock.Databases != 0 && command.HoldsLock(c.Store, id, key) {
			continue // see LockSet.Stage
		}
		if command.IsLocked(c.Store, key, id) || ring.IsWholePartitionKey(key) && c.Store.MetadataCount(store.Transactions) > 0 {
			r.Error(command.ErrLocked) // the leader normally prevents this by holding the request back
			return
		}
	}
	if !p.Unchanged(c) {
		r.NullArray()
		return
	}
	for _, key := range keys {
		c.Store.KeepMetadata(store.Transactions, command.LockName(key), encoded)
	}
	r.AllowOverdraft(lock.Overdraws)
	// The reads under key locks are not the client's, as for LMOVE, or repeat an optimistic attempt.
	counts := c.CountsLookups
	c.CountsLookups = counts && slices.ContainsFunc(keys, ring.IsWholePartitionKey)
	p.Run(c, r)
	c.CountsLookups = counts
	r.AllowOverdraft(false)
}

// unlock releases the locks that transaction id holds on keys.
func unlock(c *command.Context, id []byte, keys [][]byte) {
	c.Unlocked = slices.Grow(c.Unlocked, len(keys))
	for _, key := range keys {
		if command.HoldsLock(c.Store, id, key) {
			if c.Store.PutMetadata(store.Transactions, command.LockName(key), nil); c.Store.Staging.InUse() {
				c.Store.Staging.Drop([]byte(command.LockName(key)))
			}
			c.Unlocked = append(c.Unlocked, key)
		}
	}
}

func runCommit(c *command.Context, args [][]byte, r *command.Reply) {
	c.TxnProgressed = true
	p, ok := command.ParseProgram(args[2:])
	id, keys := args[1], args[4:]
	switch {
	case !ok || len(id) != 8:
		r.Error(command.ErrMalformedTxn)
		return
	case c.Store.Metadata(store.CommitRecords, string(id)) != nil:
		r.Error(command.ErrAborted)
		return
	case !p.Unchanged(c):
		r.NullArray()
		return
	}
	from := len(r.Buf)
	p.Run(c, r)
	unlock(c, id, keys)
	d := CommitRecord{Status: TxnCommitted, Time: c.Now, Reply: r.Buf[from:], Secondaries: args[2]}
	if !r.IsComplete() {
		d.Reply = nil // replicas may have omitted different parts of a long reply
	}
	c.Store.KeepMetadata(store.CommitRecords, string(id), d.encode())
}

func runFinish(c *command.Context, args [][]byte, r *command.Reply) {
	c.TxnProgressed = true
	p, ok := command.ParseProgram(args[2:])
	id, keys := args[1], args[4:]
	if !ok || len(id) != 8 {
		r.Error(command.ErrMalformedTxn)
		return
	}
	if len(keys) == 0 || !command.HoldsLock(c.Store, id, keys[0]) {
		r.NullArray()
		return
	}
	p.Run(c, r)
	unlock(c, id, keys)
}

func runResolve(c *command.Context, args [][]byte, r *command.Reply) {
	d, found := ParseCommitRecord(c.Store.Metadata(store.CommitRecords, string(args[1])))
	switch {
	case !found:
		d = CommitRecord{Status: TxnAborted, Time: c.Now}
		c.Store.PutMetadata(store.CommitRecords, string(args[1]), d.encode())
		r.Int(0)
	case d.Status == TxnAborted:
		r.Int(0)
	case len(d.Reply) == 0:
		r.Int(1)
	default:
		r.Buf = append(r.Buf, d.Reply...)
	}
}

func runDeleteRecords(c *command.Context, args [][]byte, r *command.Reply) {
	for _, id := range args[2:] {
		d, found := ParseCommitRecord(c.Store.Metadata(store.CommitRecords, string(id)))
		switch {
		case !found:
		case string(args[1]) == string(KeepReply):
			d = CommitRecord{Status: TxnFinished, Time: d.Time, Reply: d.Reply}
			c.Store.PutMetadata(store.CommitRecords, string(id), d.encode())
		case string(args[1]) == string(KeepStatus):
			d = CommitRecord{Status: TxnFinished, Time: d.Time}
			c.Store.PutMetadata(store.CommitRecords, string(id), d.encode())
		default:
			c.Store.PutMetadata(store.CommitRecords, string(id), nil)
		}
	}
	r.OK()
}

// The modes of RINGKV.FORGET. DropRecord deletes a commit record. KeepStatus keeps only the fact that the transaction
// committed, for a coordinator that may still ask. KeepReply keeps the reply too, and needs formats.Epochs.
var (
	DropRecord = []byte("drop")
	KeepStatus = []byte("keep")
	KeepReply  = []byte("keepreply")
)
