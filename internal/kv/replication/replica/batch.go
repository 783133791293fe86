package replica

import (
	"errors"
	"slices"
	"sync"

	"github.com/ringkv/ringkv/internal/kv/cluster/formats"
	"github.com/ringkv/ringkv/internal/kv/commands/batch"
	"github.com/ringkv/ringkv/internal/kv/commands/command"
	"github.com/ringkv/ringkv/internal/kv/replication/state"
	"github.com/ringkv/ringkv/internal/kv/storage/store"
)

// This file encodes the writes of a proposal as a log entry.

// payloads pools the buffers in which entries are built; replicate copies them.
var payloads = sync.Pool{New: func() any { return new([]byte) }}

// propose encodes calls as the next batch and replicates it.
func (r *Replica) propose(calls []*Request) error {
	r.identifyOwnWrites(calls)
	ids, err := r.proposals.encodeRequestIDs(calls)
	if err != nil {
		return err
	}
	// Set this before reading the clock, so that a read that does not see it started before the batch's time.
	r.reads.inFlightSince.CompareAndSwap(0, max(r.time.latest.Load(), 1))
	buf := payloads.Get().(*[]byte)
	now, allowed := r.batchTime(), r.proposals.format()
	payload := batch.AppendHeader((*buf)[:0], r.id, r.proposals.sequence+1, now)
	scripts := countScripts(calls)
	if scripts > 0 {
		payload = batch.AppendScriptTime(payload, now, r.time.reserveMicros(now, scripts))
	}
	if len(ids) > 0 {
		payload = batch.AppendRequestIDs(payload, ids)
	}
	if r.limits.growth.Bytes > 0 {
		payload = r.limits.growth.AppendTo(payload)
	}
	format := allowed
	for _, req := range calls {
		payload = batch.AppendCommand(payload, r.proposals.shortened(req, r.State()))
		format = max(format, req.Call.Spec.LoggedFormat(req.Call.Args, allowed))
	}
	batch.SetFormat(payload, format)
	if slices.ContainsFunc(calls, isTxnStep) {
		payload = batch.Compress(payload)
	}
	err = r.replicate(payload)
	if cap(payload) <= 2*maxBatchBytes { // a full batch ends after maxBatchBytes
		*buf = payload
		payloads.Put(buf)
	}
	return err
}

// batchTime returns the timestamp for a batch of calls. A standby's own timestamps affect no key; see time_reset.go.
func (r *Replica) batchTime() int64 {
	now := r.time.nextUnlessAhead()
	if now < r.time.latest.Load() && !r.isFollowing() {
		return r.time.next()
	}
	return now
}

// format returns the format of a new batch, even if its commands need less. A format also corrects the behavior of older commands (see
// command.Context.Allows), and that must not depend on the other commands of their batch.
func (ps *proposals) format() int { return min(max(ps.host.Format(), formats.Minimum), formats.Latest) }

func countScripts(calls []*Request) (n int) {
	for _, req := range calls {
		n += req.Call.Spec.CountScripts(req.Call.Args)
	}
	return n
}

func isTxnStep(req *Request) bool { return req.Call.Spec.Step != command.NoStep }

// shortened returns the arguments to log for req, omitting data that the state already has. Nothing is omitted while an
// in-flight batch may remove that data.
func (ps *proposals) shortened(req *Request, applied *state.Store) [][]byte {
	args := req.logArgs()
	if req.Call.Spec.Shorten == nil {
		return args
	}
	var short [][]byte
	invalidates := false
	applied.View(func(st *store.Store) { short, invalidates = req.Call.Spec.Shorten(st, args) })
	if !invalidates && (ps.invalidatedBy <= ps.lastApplied || &short[0] == &args[0]) {
		return short
	}
	ps.invalidatedBy = ps.sequence + 1
	return args
}

// errOtherTerm means that a write was sent for another term than this one.
var errOtherTerm = errors.New("the write was sent to the leader of another term")

// encodeRequestIDs encodes the IDs of the forwarded writes in calls, which their senders may retry.
func (ps *proposals) encodeRequestIDs(calls []*Request) ([]byte, error) {
	ids := ps.requestIDs[:0]
	for i, req := range calls {
		if req.Forwarding == nil {
			continue
		}
		if req.Forwarding.Term != ps.raftTerm {
			return nil, errOtherTerm
		}
		ids = batch.AppendRequestID(ids, i, req.Forwarding.ID, req.Call.Out.Proto)
	}
	ps.requestIDs = ids
	return ids, nil
}
