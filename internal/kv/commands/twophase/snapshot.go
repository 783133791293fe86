package twophase

import (
	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// sinceSpec runs a participant's part of a read, and tells whether its keys may have changed since a stamp:
//
//	RINGKV.SINCE stamp program [key ...]
//
// The reply is an array of two elements: a string with the verdict and the current stamp, and the program's replies. It is a null array if
// a watched key has changed.
var sinceSpec = &command.Spec{
	Name: "ringkv.since", Arity: -3, Format: formats.StampedReads, Flags: command.ReadOnly | command.Internal | command.Nestable,
	Scope: command.Key, KeySpecs: []command.KeySpec{{Flags: command.KeyRO, Begin: 3, Last: -1, Step: 1}}, Run: runSince,
	Program:             func(args [][]byte) (batch.Batch, bool) { return command.ProgramCommands(args[1:]) },
	CrossPartitionHooks: command.CrossPartitionHooks{AwaitsReservations: true},
}

// Stamp is a state of a partition that its leader has reported. Every key has changed since the zero Stamp.
type Stamp struct {
	store.Stamp
	Time int64 // in Unix milliseconds
}

// maxStampBytes is the longest encoding of a Stamp.
const maxStampBytes = 40

func (s Stamp) append(b []byte) []byte {
	return appendNumbers(b, s.Store, s.Revision, s.Removals, uint64(s.Time))
}

func (d *decoder) stamp() Stamp {
	return Stamp{store.Stamp{Store: d.number(), Revision: d.number(), Removals: d.number()}, int64(d.number())}
}

// Snapshot is a participant's answer to ReadSince or Confirm.
//
// A node notes the latest stamp of all participants before it sends any request. If no key has changed since, each had its value from
// before that moment until after it, so the values are one snapshot. That needs neither locks nor clocks that agree.
//
// Otherwise it asks them to confirm that nothing has changed since their replies, which puts the snapshot between the two rounds. If only
// one has reported a change, that one need not confirm. The others have then had their values since before it was read.
type Snapshot struct {
	Stamp      Stamp
	HasChanged bool
	// Replies is the argument for Plan.SetReads.
	Replies Result
}

// ReadSince returns the request that runs a participant's share of a read-only call. Pass its result to ParseSnapshot.
func (p *Plan) ReadSince(at *Participant, since Stamp) Request {
	return p.since(at, since, p.reads.Commands(at.Partition))
}

// Confirm is like ReadSince, but reads no values.
func (p *Plan) Confirm(at *Participant, since Stamp) Request { return p.since(at, since, nil) }

func (p *Plan) since(at *Participant, since Stamp, commands []byte) Request {
	stamp := since.append(make([]byte, 0, maxStampBytes))
	return request(at.Partition, sinceSpec, at.Keys, stamp, command.EncodeProgram(at.watched, commands))
}

// ParseSnapshot decodes the result of ReadSince or Confirm, and returns false if that has failed.
func ParseSnapshot(r Result) (s Snapshot, ok bool) {
	n, rest, _ := command.ReplyHeader(r.Reply, '*')
	size, ok := command.ReplySize(rest)
	if r.Status != OK || n != 2 || !ok {
		return s, false
	}
	header, ok := command.Text(rest[:size])
	d := decoder{rest: header, failed: !ok}
	s.HasChanged, s.Stamp, s.Replies = d.number() != 0, d.stamp(), Result{Status: OK, Reply: rest[size:]}
	return s, !d.failed
}

func runSince(c *command.Context, args [][]byte, r *command.Reply) {
	keys, d := args[3:], decoder{rest: args[1]}
	since := d.stamp()
	program, ok := command.ParseProgram(args[1:])
	switch {
	case !ok || d.failed:
		r.Error(command.ErrMalformedTxn)
		return
	case c.ShouldOffload(len(keys)):
		return
	case !program.Unchanged(c):
		r.NullArray()
		return
	}
	var header [1 + maxStampBytes]byte
	for _, key := range keys {
		if c.ChangedSince(key, since.Stamp, since.Time) {
			header[0] = 1
			break
		}
	}
	r.Array(2)
	r.Bulk(Stamp{c.Store.Stamps.Now(), c.Now}.append(header[:1]))
	program.Run(c, r)
}
