package indexes

import (
	"errors"
	"fmt"
	"strings"

	"github.com/ringkv/ringkv/internal/kv/cluster/ring"
	"github.com/ringkv/ringkv/internal/kv/search/execute"
	"github.com/ringkv/ringkv/internal/kv/search/wire"
)

// searchRequest is the name of the peer request RINGKV.SEARCH header [argument ...]. Its reply is an outcome.
const searchRequest = "RINGKV.SEARCH"

// request asks a node to run a job in the partitions that it leads. The header has the fields before args, in the encoding of package wire.
type request struct {
	kind       execute.Kind
	definition []byte
	// tag identifies the catalog with the definition. Unless isConfirmed is set, that may be out of date.
	tag         []byte
	isConfirmed bool
	onStandby   bool
	// wantsStatistics asks for Job.Statistics instead of Job.Run, which gets statistics and loading.
	wantsStatistics bool
	statistics      []byte
	loading         execute.Loading
	// The layout, the number of its changes and the slots of each partition are what the sender has assumed.
	layout        ring.Layout
	layoutChanges int
	partitions    []share
	args          [][]byte
}

type share struct {
	partition uint32
	slots     ring.Range
}

func (q *request) encode() [][]byte {
	w := wire.Writer{Buf: make([]byte, 0, 64+len(q.definition)+len(q.statistics))}
	w.Int(int(q.kind))
	w.Bytes(q.definition)
	w.Bytes(q.tag)
	w.Bool(q.isConfirmed)
	w.Bool(q.onStandby)
	w.Bool(q.wantsStatistics)
	w.Bytes(q.statistics)
	w.Int(q.loading.MaxBytes)
	w.List(q.loading.Keys)
	w.String(string(q.layout))
	w.Int(q.layoutChanges)
	w.Int(len(q.partitions))
	for _, s := range q.partitions {
		w.Int(int(s.partition))
		w.Int(s.slots.First)
		w.Int(s.slots.End)
	}
	return append([][]byte{[]byte(searchRequest), w.Buf}, q.args...)
}

func decodeRequest(args [][]byte) (*request, bool) {
	if len(args) < 2 {
		return nil, false
	}
	r := wire.NewReader(args[1])
	q := &request{
		kind: execute.Kind(r.Int()), definition: r.Bytes(), tag: r.Bytes(), isConfirmed: r.Bool(), onStandby: r.Bool(),
		wantsStatistics: r.Bool(), statistics: r.Bytes(), loading: execute.Loading{MaxBytes: r.Int(), Keys: r.List()},
		layout: ring.Layout(r.Bytes()), layoutChanges: r.Int(), args: args[2:],
	}
	for range r.Count() {
		q.partitions = append(q.partitions, share{uint32(r.Int()), ring.Range{First: r.Int(), End: r.Int()}})
	}
	return q, r.IsDone()
}

// errStaleCatalog means that a partition has another catalog than a request that is not confirmed.
var errStaleCatalog = errors.New("the catalog of indexes has changed")

// An outcome is one of these statuses, and a list: the parts of a result, or the text of an error.
const (
	succeeded = iota
	failed
	mustRetry
	hasStaleCatalog
)

func encodeOutcome(parts [][]byte, err error) []byte {
	size := 16
	for _, part := range parts {
		size += 8 + len(part)
	}
	w := wire.Writer{Buf: make([]byte, 0, size)}
	switch {
	case err == nil:
		w.Int(succeeded)
	case errors.Is(err, errRetry):
		w.Int(mustRetry)
	case errors.Is(err, errStaleCatalog):
		w.Int(hasStaleCatalog)
	default:
		w.Int(failed)
		parts = [][]byte{[]byte(err.Error())}
	}
	w.List(parts)
	return w.Buf
}

func decodeOutcome(outcome []byte) (parts [][]byte, err error) {
	r := wire.NewReader(outcome)
	switch status, parts := r.Int(), r.List(); {
	case !r.IsDone():
	case status == succeeded:
		return parts, nil
	case status == mustRetry:
		return nil, errRetry
	case status == hasStaleCatalog:
		return nil, errStaleCatalog
	case status == failed && len(parts) == 1:
		if detail, ok := strings.CutPrefix(string(parts[0]), errTimeout.Error()); ok {
			return nil, fmt.Errorf("%w%s", errTimeout, detail)
		}
		return nil, errors.New(string(parts[0]))
	}
	return nil, errors.New("the reply of another node to a search is malformed")
}
